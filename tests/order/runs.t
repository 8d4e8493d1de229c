#!/bin/bash
# O7: programs that run others, and do several things at once, while they have
# files open.  The kernel holds locks of theirs meanwhile, and whoever asks /proc
# about them waits for these: the daemon must not, since they wait for it.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need python3 perl
cluster_up 1
root=$(host 1) d=$(host 1)/config
export d

# ends TEXT COMMAND...: it succeeds, in time, and the mount answers
# (a habit: the last one goes on for HABIT_SECONDS)
ends() {
	local text=$1
	shift
	ok "O7: $text" timeout -s KILL $((60 + HABIT_SECONDS)) "$@"
	timeout -s KILL 30 stat "$root/config" > /dev/null ||
		bail_out "the mount does not answer"
}

# ---- execve(2) closes what is not inherited, under a lock ----

ends "python runs others, its report open" python3 -c '
import os, subprocess
with open(os.environ["d"] + "/report", "w") as f:
    for i in range(30):
        f.write("step %d\n" % i); f.flush()
        subprocess.run(["true"], close_fds=False)'
is "$(wc -l < "$d/report")" 30 "F2: all of it is there"
ends "perl: system, its log open" perl -e '
open(my $log, ">>", "$ENV{d}/log") or die; $log->autoflush;
for (1 .. 30) { print $log "step $_\n"; system("true") == 0 or die }
close($log) or die'
is "$(wc -l < "$d/log")" 30 "F2: all of it is there"
ends "what is written is all that was open" python3 -c '
import os
for i in range(30):
    if os.fork() == 0:
        f = os.open(os.environ["d"] + "/alone", os.O_WRONLY | os.O_CREAT)
        os.write(f, b"x"); os.dup2(f, 0, inheritable=False)
        os.closerange(1, 1000); os.execvp("true", ["true"])
    assert os.wait()[1] == 0'
ends "a thread runs another program, in place of all" python3 -c '
import os, threading
for i in range(30):
    if os.fork() == 0:
        f = os.open(os.environ["d"] + "/thread", os.O_WRONLY | os.O_CREAT)
        g = os.dup(f); os.write(f, b"x")
        threading.Thread(target=os.execvp, args=("true", ["true"])).start()
        while True: os.write(f, b"y"); os.close(os.dup(f))
    assert os.wait()[1] == 0'
ends "it is killed while it runs others" python3 -c '
import os, signal, subprocess, sys, time
program = """if 1:
    import os, subprocess
    f = open(os.environ["d"] + "/killed", "w"); f.write("x"); f.flush()
    while True: subprocess.run(["true"], close_fds=False)"""
for i in range(10):
    p = subprocess.Popen([sys.executable, "-c", program])
    time.sleep(0.1 + i / 50); p.kill(); p.wait()'
if command -v gcc > /dev/null; then
	echo 'int main(void) { return 0; }' > "$d/a.c"
	ends "gcc -flto" gcc -flto -O1 -o "$d/a" "$d/a.c"
	ok "and what it made runs" "$d/a"
fi
ends "ps looks at those that run others" bash -c '
for i in {1..20}; do
	bash -c "exec 7> \$d/ps; for i in {1..10}; do echo >&7; /bin/true; done" &
	ps aux > /dev/null
done
wait'

# ---- one thread waits for files, another closes some ----

ends "threads poll files of ours while others save" python3 -c '
import os, select, threading, time
d, over = os.environ["d"], time.monotonic() + int(os.environ["HABIT_SECONDS"])
open(d + "/polled", "w").close()
ready = select.epoll()
def poll():     # as the runtime of Go does with all that it opens
    while time.monotonic() < over:
        f = os.open(d + "/polled", os.O_RDONLY)
        ready.register(f, select.EPOLLIN); ready.poll(0)
        ready.unregister(f); os.close(f)
def save():
    while time.monotonic() < over:
        f = os.open(d + "/saved", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        copy = os.dup(f); os.write(f, b"x"); os.close(f); os.close(copy)
threads = [threading.Thread(target=t) for t in (poll, poll, save, save)]
for t in threads: t.start()
for t in threads: t.join()'
done_testing
