#!/usr/bin/env bash
# L9: a shell that has lost its lock cannot overwrite its successor's files, and can do all else.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock pgrep python3 rsync
patient_up 2
OLD=$(host 1) NEW=$(host 2)
D=$OLD/config/app
mkdir -p "$D/dir" "$tmp/source" "$OLD/config/live"
gov attr "$OLD/config/live" gov.lifetime ttl=1h
for name in f appended early late before shared dir/f; do echo first > "$D/$name"; done
flock -s "$D/shared" true
ln -s first "$D/link"
echo former > "$tmp/source/f"
# shellcheck disable=SC2034 # the former holder reads it
before=$(rev 1)

# The former holder runs each line that it is sent, and answers with the exit status.
coproc HOLDER {
	cd "$D" && exec 9> "$OLD/locks/job" && flock 9 || exit
	while read -r line; do
		eval "$line" < /dev/null &>> "$tmp/errors"
		echo $?
	done
}
exec {to}>&"${HOLDER[1]}" {from}<&"${HOLDER[0]}"
former() { local status; echo "$1" >&$to && read -r status <&$from && return "$status"; }
successor() {
	(cd "$NEW/config/app" && sync_host "$NEW" && flock "$NEW/locks/job" sh -ec "$1")
	sync_host "$OLD"
}
shows() { sync_host "$NEW" && cat "$NEW/config/app/$1"; }
# A child writes before the loss, and closes when it is told to.
mkfifo "$tmp/close"
cat > "$tmp/late.py" <<'PY'
import os, sys
data = os.open('late', os.O_WRONLY | os.O_TRUNC)
os.write(data, b'former\n')
open(sys.argv[1] + '/written', 'w').close()
open(sys.argv[1] + '/close').read()
os.close(data)
PY
former 'python3 $tmp/late.py $tmp & late=$!; exec 8<> early; echo 1 > ../live/beat; echo 1 > own'
wait_for 10 test -e "$tmp/written"
sync_host "$NEW" && echo other > "$NEW/config/app/before"
echo moved > "$NEW/config/app/staged" && sync_host "$OLD"

gov lock --break "$NEW/locks/job"
successor 'for name in f appended early late shared dir/f new; do echo successor > $name; done
    ln -sfn successor link; mv staged moved; echo pid > ../../locks/job'

ways=('echo former > f' ': > f' 'echo former 1<> f' 'cp $tmp/source/f f' 'install $tmp/source/f f'
    'sed -i s/s/S/ f' 'echo former > t && mv t f' 'mv f g' 'rm f' 'truncate -s 2 f'
    'ln -sf other f' 'dd if=$tmp/source/f of=f conv=notrunc' 'rsync -I $tmp/source/f f'
    'tar -C $tmp/source -c f | tar -x' 'python3 -c "import os; os.truncate(\"f\", 1)"'
    'gov put f < $tmp/source/f' 'gov put --state $(state 1) /config/app/f < $tmp/source/f'
    'gov apply $tmp/source $D' 'gov restore --to $before f' 'gov restore --to $before $D')
for way in "${ways[@]}"; do
	former "$way"
	is "$(($? != 0)) $(shows f)" '1 successor' "L9: refused: $way"
done
like "$(gov why "$D/f")" '*lock on /locks/job*take the lock again*' 'gov why names the lock'
is "$(grep -c 'lost its lock on /locks/job.*takes the lock again' "$DIR/1/log")" 1 'so does the log'
nok 'L9: a descriptor from before the loss is fenced' former 'echo former >&8'
nok 'L9: so is a write from before the loss' former ': > $tmp/close; wait $late'
is "$(shows early) $(shows late)" 'successor successor' 'L9: and both files are intact'
for way in ': > shared' 'false > shared' 'truncate -s 0 shared'; do
	former "$way"
	is "$(shows shared)" successor "L9: a data file that was once locked survives '$way'"
done
successor 'flock ../../locks/second sh -c "echo pid > ../../locks/second"'
ok 'the lock file of another job can be emptied' former '(exec 7> $OLD/locks/second && flock 7)'
successor 'flock job.lock sh -c "echo h2, pid 4242 > job.lock"; touch unused.lock'
ok 'also outside /locks, whatever it holds' former '(exec 7> job.lock && flock 7 && echo h1 >&7)'
is "$(shows job.lock)" h1 'and the job writes to it'
ok 'and before its first lock' former '(exec 7> unused.lock && flock 7)'
successor 'flock count sh -c "echo 42 > count"; cd ../../locks; flock data sh -c "echo 42 > data"'
cat > "$tmp/job.py" <<'PY'
import contextlib, fcntl, sys
with open(sys.argv[1], 'w') as file, contextlib.suppress(BlockingIOError):
    fcntl.flock(file, getattr(fcntl, sys.argv[2]) | fcntl.LOCK_NB)
PY
for file in count ../../locks/data; do
	former ": > $file; truncate -s 0 $file; gov put $file"
	nok "L9: emptying $file fails" former "cp /dev/null $file"
	ok 'a job can take a shared lock on it' \
	    former "(exec 7> $file && flock -s 7) && python3 \$tmp/job.py $file LOCK_SH"
	exec 6< "$NEW/config/app/$file" && flock 6
	ok 'or find it locked' \
	    former "(exec 7> $file && ! flock -n 7) && python3 \$tmp/job.py $file LOCK_EX"
	exec 6<&-
	is "$(shows $file)" 42 'L9: and its content is intact'
done
former 'exec 7> raced 6> raced.lock'
successor 'echo successor > raced; flock raced.lock sh -c "echo h2 > raced.lock"'
former 'exec 7>&-'
is "$(shows raced)" successor 'L9: a file that the successor has created since the open survives'
ok 'and can be locked' former 'flock -s 6 && exec 6>&-'
is "$(shows raced.lock)" h2 'L9: which does not empty it either'
nok "L9: a directory with the successor's files stays" former 'mv dir old'
nok "L9: so does the successor's link" former 'ln -sfn former link'
nok 'L9: a file that it has created' former 'rm new'
nok 'L9: and one that it has only renamed' former 'rm moved'
ok 'a log can be appended to' former 'echo former | dd of=appended oflag=append conv=notrunc,fsync'
nok "L9: which does not make it the former holder's file" former 'echo former > appended'

ok 'heartbeats go on' former 'echo 2 > ../live/beat && sync ../live/beat'
ok 'own files can be rewritten' former 'echo 2 > own && sync own && echo 3 > own && sync own'
ok 'so can a file that was changed before the loss' former 'echo former > before && sync before'
ok 'the clean-up works' former 'echo x > t && mv t failed && rm own failed'
ok 'another program on that host can write' gov put "$D/new" <<< bystander
flock "$OLD/locks/job" sh -c "echo neighbor > $D/local; echo neighbor >> $D/local.log"
nok 'L9: a successor on the same host is protected too' former 'echo former > local'
nok 'L9: also if it only appends' former 'rm local.log'
former 'exec 7> gone; echo 1 >&7; sync gone'
rm "$D/gone"
nok 'L9: a write to a deleted file fails' \
    former 'python3 -c "import os; os.write(7, bytes(1)); os.fsync(7)"'
former 'exec 7>&-'
ok 'but not for a program that has lost no lock' \
    python3 -c 'import os, sys, tempfile
with tempfile.TemporaryFile(dir=sys.argv[1]) as f: os.write(f.fileno(), b"x"); os.fsync(f)' "$D"
ok 'a job under a new lock can write' former 'flock $OLD/locks/other gov put dir/f < $tmp/source/f'

former 'exec 5> raced.pid'
successor 'echo successor > raced.pid'
ok 'after an exclusive lock, the job can write such a file' \
    former 'flock 5 && flock -u 5 && flock 5 && echo h1 >&5 && exec 5>&- && sync raced.pid'
is "$(shows raced.pid)" h1 'F1: and replaces its whole content'
former 'exec 5> raced.log'
successor 'echo successor > raced.log'
former 'flock 5 && echo h1 >> raced.log && exec 5>&-'
is "$(shows raced.log)" h1 'F1: also through another descriptor'
former 'exec 5> raced.two 6<> raced.two'
successor 'echo successor > raced.two'
former 'flock 5 && echo h1 >&6 && exec 5>&- 6>&-'
is "$(shows raced.two)" h1 'F1: or through one that was open before the lock'
mkdir "$D/json" && gov attr "$D/json" gov.check json
former 'exec 5> json/raced'
successor 'echo 99999999 > json/raced'
nok 'below a validator, the descriptor stays refused' former 'flock 5 && printf 1 >&5'
is "$(shows json/raced)" 99999999 'F1: so it mixes no contents'
former 'exec 5> json/raced && flock 5 && printf 1 >&5 && exec 5>&-'
is "$(shows json/raced)" 1 'until the file is opened again'
former 'exec 5> json/log 6>> json/log'
successor 'printf 7 > json/log'
former 'flock 5 && printf 1 >&6; exec 5>&- 6>&-'
is "$(shows json/log)" 71 "F3: there, a second descriptor's append erases nothing"
former 'exec 5> raced.unused'
successor 'echo successor > raced.unused'
former 'flock -s 5'
successor 'echo later > raced.unused'
former 'flock 5 && exec 5>&-'
is "$(shows raced.unused)" later 'L9: its truncation yields to a write after the first lock request'

former 'rm raced.pid; exec 5> raced.pid'
successor 'echo successor > raced.pid'
former 'flock -s 5 && exec 6> job.lock && flock 6 && exec 6>&-'
successor 'echo later | tee f > moved'

ok 'a file is written before a reload' former 'echo 1 > kept && sync kept'
reload() { cluster restart 1 {to}>&- {from}<&- && cluster ready 60; }
reload
nok 'L9: the fence survives a reload' former 'rm f'
nok 'F1: a descriptor whose truncation was dropped cannot resize the file' \
    former 'python3 -c "import os; os.ftruncate(5, 20)"'
nok 'F1: or write to it' former 'echo h1 >&5'
is "$(shows raced.pid)" successor 'so it mixes no contents'
former 'python3 -c "import os; os.ftruncate(5, 0); os.fsync(5)"; echo h1 >&5; exec 5>&-'
is "$(shows raced.pid)" h1 'until it truncates the file again'
ok "and still knows this host's files" former 'rm kept'
printf '[host]\nfence_lost_locks = off\n' >> "$(cluster conf 1)" && reload
ok 'fence_lost_locks = off lifts it' former 'rm moved'
sed -i 's/^fence_lost_locks = off/fence_lost_locks = on/' "$(cluster conf 1)" && reload
nok 'and on brings it back' former 'rm f'

ok 'the lock can be taken again, although a child has the old descriptor' \
    former 'sleep 3000 & child=$!; exec 9> $OLD/locks/job && flock 9'
ok 'L9: which ends the fence' former 'echo again > f && sync f'
former 'kill $child; exec 9>&- 8>&-'

former 'exec 9> $OLD/locks/deleted && flock 9'
sync_host "$NEW" && rm "$NEW/locks/deleted" && successor 'echo second > f'
ok 'a deletion of the lock file alone fences nothing' former 'echo only > f && sync f'
flock -sn "$OLD/locks/deleted" true && successor 'echo second > f'
ok 'nor does a probe on this host' former 'echo only > f && sync f'
successor 'flock ../../locks/deleted sh -c "echo second > f"; rm ../../locks/deleted'
nok 'L9: a lock on a new file of that name does' former 'rm f'
former 'sleep 3000 & child=$!; exec 9>&-; exec 9> $OLD/locks/deleted && flock 9'
successor 'echo third > f'
ok 'L9: until the holder locks such a file itself' former 'echo again > f && sync f'
former 'kill $child; rm $OLD/locks/deleted'
successor 'flock ../../locks/deleted sh -c "echo second > new"'
ok 'a holder that deletes its own lock file is not fenced' former 'echo own > new && sync new'
former 'exec 9>&-'

# The holder locks run/a/lock, which the given command deletes.  A successor locks a new file.
relock_after() {
	former 'exec 9>&-; mkdir -p run/a && exec 9> run/a/lock && flock 9' && sync_host "$NEW"
	"$@" > /dev/null && sync_host "$NEW"
	successor "mkdir -p run/a run/b; flock run/b/lock sh -c 'echo other $((++n)) > f'"
	former 'echo only > f && sync f' || return 2 # nobody has locked that name yet
	successor 'flock -n run/a/lock sh -c "echo successor > f"'
	former 'echo former > f && sync f'
}
for way in 'rm $D/run/a/lock' 'rm -r $D/run' 'rm -r $NEW/config/app/run' \
    'gov apply --delete $tmp/source $D/run'; do
	relock_after eval "$way"
	is "$? $(shows f)" '1 successor' "L9: fenced after another program's $way"
done
ok 'L9: until the holder locks the new file' \
    former 'sleep 3000 & child=$!; exec 9> run/a/lock && flock -n 9 && echo again > f && sync f'
former 'kill $child'
for way in 'rm -r run' 'gov apply --delete $tmp/source $D/run'; do
	ok "not fenced after the holder's own $way" relock_after former "$way"
done
former 'exec 9>&-'

former 'exec 9> $OLD/locks/pid && flock 9'
successor 'echo 1 > ../../locks/pid'
former 'exec 9>&-; exec 9> $OLD/locks/pid && flock 9' # the truncation stays uncommitted
gov lock --break "$NEW/locks/pid"
successor 'flock ../../locks/pid sh -c "echo 2 > ../../locks/pid"'
ok 'a lock file that the holder had only truncated can be locked again' \
    former 'exec 9> $OLD/locks/pid && flock 9 && echo 3 >&9 && sync $OLD/locks/pid'
is "$(shows ../../locks/pid)" 3 'and written'
former 'exec 9>&-'

former 'exec 9> job.lock && flock 9'
gov lock --break "$NEW/config/app/job.lock"
successor 'flock job.lock sh -c "echo h2, pid 4242 > job.lock"'
ok 'a lock file with any text can be reopened, locked and written' \
    former 'exec 9> job.lock && flock 9 && echo h1 >&9 && sync job.lock'
is "$(shows job.lock)" h1 'and has only the new text'
former 'exec 9>&-'

# A data file is its own lock file.  Reopening it closes the lost lock, and so ends the fence.
for way in 'exec 9> self' 'exec 9> self; flock -n 9' 'exec 9> self; echo former >&9' \
    'exec 7> self; flock -u 9; echo former >&7' 'exec 7> self; exec 9>&-'; do
	former 'touch self && exec 9< self && flock 9'
	sync_host "$NEW" && gov lock --break "$NEW/config/app/self"
	exec 6< "$NEW/config/app/self" && flock 6 && successor "echo successor $((++n)) > self"
	former "$way; exec 7>&- 9>&-"
	exec 6<&-
	is "$(shows self)" "successor $n" "L9: no truncation without a new grant: $way"
done
former 'echo first > self && exec 9> self && flock 9'
sync_host "$NEW" && gov lock --break "$NEW/config/app/self"
successor 'flock self sh -c "echo successor > self"'
former 'exec 7> self; exec 9>&-'
reload
nok 'L9: nor after a reload' former 'echo former >&7'
former 'exec 7>&-; exec 9> self && flock 9'
sync_host "$NEW" && gov lock --break "$NEW/config/app/self"
successor 'flock self sh -c "echo second successor > self"'
former 'exec 9> self'
reload
ok 'a grant after the reload permits it' former 'flock 9 && echo h1 >&9 && exec 9>&-'
is "$(shows self)" h1 'and the file has only the new text'

former 'echo first > data && exec 9< data && flock 9 && exec 8> app.lock && flock 8'
successor 'rm data app.lock; flock data sh -c "echo 42 > data"; flock app.lock true'
nok "L9: the successor's data file stays, although the deleted lock file had its name" \
    former 'rm data'
former 'exec 9<&-'
reload
ok 'an empty lock file can be deleted again, also after a reload' former 'rm app.lock'
former 'exec 8>&-'

# The validator holds the former holder's save until the successor has written.
mkdir -p "$DIR"/{1,2}/checks "$OLD/config/checked"
printf '#!/bin/sh\n' > "$DIR/2/checks/slow"
cat > "$DIR/1/checks/slow" <<'SH'
#!/bin/sh
while [ -e "${0%/*}/hold" ]; do sleep 0.05; done
SH
chmod 755 "$DIR"/{1,2}/checks/slow
gov attr "$OLD/config/checked" gov.check slow
gov put "$OLD/config/checked/f" <<< first
is_validating() { pgrep -P "$(cluster pid 1)" govfs-check > /dev/null; }
has_applied() { [ "$(digest 1)" = "$(digest 2)" ]; }
overtake() {
	local job
	touch "$DIR/1/checks/hold"
	"$@" < "$tmp/source/f" 2> /dev/null {to}>&- {from}<&- &
	job=$!
	wait_for 10 is_validating
	sync_host "$NEW" && gov lock --break "$NEW/locks/job" 2> /dev/null
	flock "$NEW/locks/job" gov put "$NEW/config/checked/f" <<< "successor $job"
	wait_for 10 has_applied # the waiting save can delay the replay
	rm "$DIR/1/checks/hold"
	wait $job
	flock "$OLD/config/checked/f" true # follows the save
	is "$(shows ../checked/f)" "successor $job" "L9: a save in validation is fenced: ${*//$OLD}"
}
overtake flock "$OLD/locks/job" cp /dev/stdin "$OLD/config/checked/f"
overtake flock "$OLD/locks/job" gov put "$OLD/config/checked/f"
overtake gov lock "$OLD/locks/job" -- cp /dev/stdin "$OLD/config/checked/f"

# An unlock ends the fence, but not for what was written under the lost lock.
is "$(python3 - "$OLD" "$NEW" <<'PY'
import fcntl, os, subprocess, sys
old, new = sys.argv[1:]
def run(*args, **more): subprocess.run(args, check=True, stdout=subprocess.DEVNULL, **more)
def attempt(call, *args):
    try: call(*args)
    except OSError: return 'refused'
    return 'done'
lock = os.open(old + '/locks/range', os.O_RDWR | os.O_CREAT)
fcntl.lockf(lock, fcntl.LOCK_EX, 1, 0)
fcntl.lockf(lock, fcntl.LOCK_EX, 1, 5)
fcntl.lockf(lock, fcntl.LOCK_UN, 1, 5)
data = os.open(old + '/config/app/f', os.O_WRONLY | os.O_TRUNC)
os.write(data, b'former\n')
run('gov', 'lock', '--break', new + '/locks/range')
for name in 'f', 'new': run('gov', 'put', f'{new}/config/app/{name}', input=b'successor\n')
run('gov', 'sync', old)
print(attempt(os.unlink, old + '/config/app/new'), end=' ')
attempt(fcntl.lockf, lock, fcntl.LOCK_UN)
print(attempt(os.close, data), attempt(os.unlink, old + '/config/app/new'))
PY
) $(shows f)" 'refused refused done successor' 'L9: a byte range is fenced until its unlock'
exec {to}>&- {from}<&-
kill "$HOLDER_PID"
done_testing
