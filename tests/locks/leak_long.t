#!/usr/bin/env bash
# A user who leaks record locks, even on every host, leaves locks for the others.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3 setpriv
patient_up 3
chmod 755 "$tmp"
install -d -m 777 "$(host 1)/config/db"
gov sync --all "$(host 1)" > /dev/null
as_user() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }

# Each shared lock inside the exclusive one adds two locks.
cat > "$tmp/leak.py" << 'END'
import errno, fcntl, signal, sys, threading
held, files, errors = [], [], set()
def leak(thread):
    try:
        for n in range(1000):
            files.append(file := open(f'{sys.argv[1]}.{thread}.{n}', 'w+'))
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            held.append(1)
            for record in range(32):
                fcntl.lockf(file, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 2 * record + 1)
                held.append(2)
    except OSError as e:
        errors.add(errno.errorcode[e.errno])
threads = [threading.Thread(target=leak, args=(i,)) for i in range(32)]
[t.start() for t in threads], [t.join() for t in threads]
fcntl.lockf(files[0], fcntl.LOCK_UN, 1, 1)
print(round(sum(held) / 1024), *errors, flush=True)
signal.pause()
END
leakers=()
leak() { # HOST UID: sets `result' to the locks held, in units of 1,024, and the error
	setpriv --reuid "$2" --regid "$2" --clear-groups python3 "$tmp/leak.py" \
	    "$(host "$1")/config/db/$1" > "$tmp/leak.$1" &
	leakers+=($!)
	wait_for 60 test -s "$tmp/leak.$1"
	result=$(< "$tmp/leak.$1")
}
locks() { as_user "$2" flock "$(host "$1")/config/db/user.$2" true; } # HOST UID
has_alarm() { gov health "$(host 3)" | grep -q ^lock-limit; }
lacks_alarm() { ! has_alarm; }

leak 1 4001
is "$result" '32 ENOLCK' "one user gets half of the locks, and can still unlock"
ok "another user of that host gets a lock" locks 1 4002
ok "which raises an alarm" wait_for 6 has_alarm
leak 2 4001
is "$result" '16 ENOLCK' "on a second host, that user gets half of the rest"
leak 3 0
is "$result" '8 ENOLCK' "and so does root on a third"
nok "the first user gets no further lock" locks 1 4001 2> /dev/null
like "$(gov why "$(host 1)/config/db/user.4001")" '*uid 4001 has 32* locks on this host*' \
    "gov why names the cause"
cluster restart 1
nok "nor after a reload" locks 1 4001 2> /dev/null
for i in 1 2 3; do ok "others still lock on host $i" locks $i 4002; done
kill "${leakers[0]}"
ok "the end of the leak readmits its user" wait_for 10 locks 1 4001 2> /dev/null
ok "and ends the alarm" wait_for 10 lacks_alarm
kill "${leakers[@]:1}"
done_testing
