#!/usr/bin/env bash
# -o strict: who looks waits for the leader, and finds what was there when he asked.
# Without a majority that takes long, so whoever is killed then must be gone at once:
# also behind others who look up names in the same directory.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3 -o strict
config=$(host 1)/config

# What a call has made on one host is opened on another at once, however it was made.
found() { # WAY
	python3 - "$1" "$config/$1" "$(host 2)/config/$1" <<'PY'
import os, sys, time
way, here, there = sys.argv[1:]
os.mkdir(here)
end = time.time() + 10
while not os.path.isdir(there):
    assert time.time() < end
    time.sleep(0.01)
def put(path, text='x'):
    with open(path, 'w') as f: f.write(text)
ways = {
    'written': (lambda p: put(p), ''),
    'renamed': (lambda p: (put(here + '/new'), os.rename(here + '/new', p)), ''),
    'linked': (lambda p: os.symlink('../written', p), ''),
    'listed': (lambda p: os.mkdir(p), ''),
    'below': (lambda p: (os.mkdir(p), os.mkdir(p + '/d'), put(p + '/d/f')), '/d/f'),
    'moved': (lambda p: (os.mkdir(here + '/d'), put(here + '/d/f'), os.rename(here + '/d', p)), '/f'),
    'made-again': (lambda p: (put(p), os.unlink(p), put(p)), ''),
}
make, rest = ways[way]
missed = []
for i in range(60):
    make('%s/%d' % (here, i))
    try: os.close(os.open('%s/%d%s' % (there, i, rest), os.O_RDONLY))
    except OSError as e: missed.append((i, e.strerror))
if missed: sys.exit('# %d of 60 were not found: %s' % (len(missed), missed[0]))
PY
}
for way in written renamed linked listed below moved made-again; do
	ok "O4: what was closed on one host is opened on another: $way" found $way
done

# The append stays uncommitted for up to a second, so most rounds read while it is.
ok "O4: a process with an uncommitted append reads other hosts' appends" \
    python3 - "$config/log" "$(host 2)/config/log" <<'PY'
import sys
here, there = sys.argv[1:]
with open(here, 'w') as f: f.write('first\n')
with open(here, 'ab', buffering=0) as own:
    for i in range(20):
        own.write(b'own%d\n' % i)
        with open(there, 'a') as f: f.write('other%d\n' % i)
        with open(here) as f: lines = f.read().split()
        assert len(lines) == len(set(lines)) == 2 * i + 3, lines
PY

asleep() {
	local pid
	for pid; do
		grep -q 'request_wait\|fuse_lock' "/proc/$pid/stack" || return 1
	done
}
gone() { ! kill -0 "$1"; }

cluster kill 2
cluster kill 3
pids=()
for i in 1 2 3; do
	stat "$config/missing$i" > /dev/null 2>&1 &
	pids+=($!)
done
ls "$config" > /dev/null 2>&1 &
pids+=($!)
wait_for 5 asleep "${pids[@]}" || diag "not all were seen waiting"
for i in 2 1 0 3; do # the last first: it may wait behind the others
	kill -KILL "${pids[i]}"
	ok "O7: one of four who look is killed, and gone at once" \
	    soon 1000 gone "${pids[i]}"
done
done_testing
