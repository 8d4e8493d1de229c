#!/usr/bin/env bash
# The event loop reads no file of /proc that can wait for an execve(2) (src/fs/caller/caller.c).
# The trace shows such a read on any kernel.  The deadlocks need Linux 6.1.187: see tests/platform.
# shellcheck disable=SC2016 # other programs expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock perl python3 strace
patient_up 3
leader=$(cluster leader)
me=$((leader % 3 + 1))
A=$(host "$leader") B=$(host $me) daemon=$(cluster pid $me)

# must_start NAME DESCRIPTION: a deadlocked host has to be killed
must_start() {
	ok "$2" wait_for 2 test -e "$tmp/$1"
	[ -e "$tmp/$1" ] || { cluster kill $me; bail_out 'the host hangs'; }
}
# hide NAME: the other host makes that directory, and this host's kernel still has it as absent
hide() {
	sync_host "$B"
	test ! -e "$B/config/race/$1" && fault $me replay_hold 1 && mkdir "$A/config/race/$1"
	wait_for 10 same "$leader" $me
}
is_parked() { [ "$(metric $me govfs_parked)" -gt 0 ]; }

mkdir "$B"/config/{app,race,queue}
echo old > "$B/config/log"
# Without -f, only the loop's thread is traced.  -y names the files that were opened earlier.
strace -y -s 0 -o "$tmp/trace" -p "$daemon" \
    -e trace=%file,%fstat,read,pread64,getdents64,kcmp,pidfd_getfd,process_vm_readv 2> "$tmp/strace" &
tracer=$!
wait_for 10 grep -q attached "$tmp/strace"

flock -F "$B/locks/unrelated" sleep 3000 &
wait_for 10 grep -q ^held "$B/.gov/locks/locks/unrelated"

# The held disk makes the child's error arrive while the parent's exec waits for its commit.
mkfifo "$tmp/mkdir" "$tmp/exec"
perl -e 'my ($config, $tmp) = @ARGV;
    my $child = fork or do { open(GO, "$tmp/mkdir"); mkdir "$config/race/beside"; exit };
    open(F, ">", "$config/log") or die; syswrite F, "new\n"; syswrite STDOUT, $child;
    open(GO, "$tmp/exec"); exec "touch", "$tmp/beside"' "$B/config" "$tmp" > "$tmp/child" &
wait_for 10 test -s "$tmp/child"
hide beside
fault $me wal_sync_hold 1
: > "$tmp/mkdir"
wait_for 10 grep -q request_wait_answer "/proc/$(< "$tmp/child")/wchan"
: > "$tmp/exec"
wait_for 10 grep -q new "$A/config/log"
fault $me wal_sync_hold 0
must_start beside 'an exec closes a file while its child loses a race for a name'
fault $me replay_hold 0

fault $me parking_hold 1
hide awaited
sh -c '! mkdir "$0" 2> /dev/null && test -d "$0"' "$B/config/race/awaited" &
wait_for 10 is_parked
fault $me replay_hold 0
ok "F6: after a child's EEXIST, the shell that waited for it finds the name" wait $!
hide busy
perl -e 'pipe(R, W); my $parent = $$;
    fork or do { 1 until `cat /proc/$parent/wchan` =~ /pipe/; mkdir $ARGV[0]; exit };
    close W; <R>; stat $ARGV[0]; mkdir $ARGV[1]' "$B/config/race/busy" "$tmp/busy" &
ok 'a parent that was in another call does not wait for the replay' wait_for 5 test -e "$tmp/busy"
fault $me replay_hold 0
fault $me parking_hold 0

# For a second after a directory's attributes change, a change by path waits for the replay.  So
# the validator is set after the races above.
gov attr "$B/config/app" gov.check json
perl -e 'open(F, ">", $ARGV[0]) or die; print F "{}\n"; exec "touch", $ARGV[1]' \
    "$B/config/app/a.json" "$tmp/validated" &
must_start validated 'an exec closes a validated file while another program holds a lock'
ok 'and the file is saved' wait_for 10 grep -q '{}' "$A/config/app/a.json"

# After its main thread has exited, a process can still call exec.
python3 - "$B/locks/threads" "$B/config/log" <<'PY'
import ctypes, fcntl, os, sys, threading
def write_under_lock():
    while 'State:\tZ' not in open('/proc/self/status').read():
        os.sched_yield()
    lock = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
    fcntl.flock(lock, fcntl.LOCK_EX)
    os.write(os.open(sys.argv[2], os.O_WRONLY | os.O_APPEND), b'thread\n')
    fcntl.flock(lock, fcntl.LOCK_UN)
    os.execlp('true', 'true')
threading.Thread(target=write_under_lock).start()
ctypes.CDLL(None).pthread_exit(None)
PY
ok 'a process without its main thread saves under a lock' wait_for 10 grep -q thread "$A/config/log"
python3 - "$B/locks/threads" "$B/config/log" <<'PY' &
import fcntl, os, signal, sys, threading
for _ in range(8):
    threading.Thread(target=signal.pause).start()
print(*os.listdir('/proc/self/task'), sep='\n', file=open(sys.argv[1] + '.ids', 'w'))
fcntl.flock(os.open(sys.argv[1], os.O_RDWR), fcntl.LOCK_EX)
os.write(os.open(sys.argv[2], os.O_WRONLY | os.O_TRUNC), b'partial\n')
os.abort()
PY
wait $! 2> /dev/null
omits partial 0 'one that crashes with many threads saves nothing' \
    flock "$A/locks/threads" cat "$A/config/log"

# The other reasons to inspect a caller: a moved file, a promise, a fence, a rejection and a user.
echo job > "$B/config/queue/new" && cat "$B/config/queue/new" > /dev/null && sync_host "$A"
fault $me replay_hold 1
mv "$A"/config/queue/{new,taken} && wait_for 10 same "$leader" $me
cat "$B/config/queue/taken" > /dev/null
fault $me replay_hold 0
gov lock "$B/locks/job" -- gov put "$B/config/f" <<< 1
nok 'L9: a former holder is fenced' flock "$B/locks/job" sh -c 'gov lock --break "$0/locks/job"
    echo 2 > "$0/config/f"; gov sync "$1"; rm "$1/config/f"' "$A" "$B" &> /dev/null
nok 'invalid content is rejected' cp /etc/passwd "$B/config/app/a.json" 2> /dev/null
install -d -g 4242 -m 770 "$B/config/team"
ok 'a member of a group saves' setpriv --reuid 4243 --regid 4243 --groups 4242 \
    cp /etc/passwd "$B/config/team"

kill $tracer && wait $tracer
grep -oE '/proc/[0-9]+/[^">]*' "$tmp/trace" | grep -v "^/proc/$daemon/" | sort -u > "$tmp/files"
for file in status comm fd stat syscall; do
	ok "the trace has reads of $file" grep -q "/$file\$" "$tmp/files"
done
allowed='status|comm|loginuid|[ug]id_map|mountinfo|fd|task|task/[0-9]+/children|pagemap|syscall|stat'
is "$(matching -vE "^/proc/[0-9]+/($allowed)( \(deleted\))?\$" "$tmp/files")" '' \
    'the loop uses only the listed files of other processes'
is "$(grep '/stat$' "$tmp/files" | matching -vwFf "$B/locks/threads.ids")" '' \
    'it reads stat only of the process that was exiting'
is "$(matching -E '^(open.*/pagemap"|readlinkat\([0-9]+</proc|kcmp|pidfd_getfd|process_vm)' \
    "$tmp/trace")" '' 'and makes no other call that takes the lock of an exec'
done_testing
