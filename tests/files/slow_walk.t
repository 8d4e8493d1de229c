#!/usr/bin/env bash
# O3: a path walk that has passed a link before its replacement is replayed is repeated, however
# late its OPEN arrives.  Host 3's stopped daemon holds the walk, as a busy scheduler does.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
A=$(host 1)/config B=$(host 2)/config C=$(host 3)/config
leader=$(cluster leader)
[ "$leader" != 3 ] || diag "host 3 leads; it is stopped only after all commits"

read_after_flip() { # DIRECTORY SECONDS-AFTER-THE-REPLAY WAIT-FOR-A-LATER-CHANGE
	python3 - "$A/$1" "$B/$1" "$C/$1" "$(cluster pid 3)" "$2" "$3" "$(state 1)" <<-'PY'
	import multiprocessing, os, signal, subprocess, sys, time
	from mounts import is_waiting_on, lagging, sync

	multiprocessing.set_start_method('fork')  # not the default since Python 3.14
	a, b, c, pid, pause, later, state = sys.argv[1:]
	def status(process):
	    with open(f'/proc/{process.pid}/status') as f:
	        return [line for line in f if line.startswith(('State', 'voluntary_ctxt'))]
	def is_held_up(process):
	    """It has ended, waits for the replay, or sleeps on while host 1 answers a request."""
	    before = status(process)
	    return is_waiting_on(state) or ('running' not in before[0] and status(process) == before)
	for name in 'one', 'two':
	    os.makedirs(f'{b}/{name}')
	    with open(f'{b}/{name}/f', 'w') as f:
	        f.write(name)
	os.symlink(f'{a}/one', f'{b}/back')
	os.symlink(f'{c}/back', f'{b}/link')
	for host in a, c:
	    sync(os.path.dirname(host))
	told = os.open(f'{a}/told', os.O_WRONLY | os.O_CREAT)  # a change by path would wait (F14)
	os.stat(f'{a}/one/f'), os.readlink(f'{a}/link')
	walking = multiprocessing.Event()
	with lagging(state, until=lambda _: walking.is_set(), paced=True):
	    os.symlink('two', f'{b}/next')
	    os.rename(f'{b}/next', f'{b}/link')
	    if later == 'yes':
	        time.sleep(0.4)
	        os.mkdir(f'{b}/later')
	    os.write(told, b'x'), os.fsync(told)
	    os.kill(int(pid), signal.SIGSTOP)
	    reader = subprocess.Popen(['cat', f'{a}/link/f'])
	    while not is_held_up(reader):
	        pass
	    walking.set()
	    while os.readlink(f'{a}/link') != 'two':
	        time.sleep(0.001)
	    time.sleep(float(pause))
	    os.kill(int(pid), signal.SIGCONT)
	    reader.wait()
	PY
}
is "$(read_after_flip w 0.003 no)" two "O3: the OPEN arrives 3 ms after the replay"
is "$(read_after_flip x 0.003 yes)" two "O3: ... and then waits for a later change"
is "$(read_after_flip y 0.05 no)" two "O3: the OPEN arrives 50 ms after the replay"
done_testing
