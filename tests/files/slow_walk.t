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
	import os, signal, subprocess, sys, threading, time
	from mounts import sync
	a, b, c, pid, pause, later, state = sys.argv[1:]
	def delay(ms):
	    subprocess.run(['gov', 'debug', 'fault', '--state', state, 'replay_delay_ms', ms], check=True)
	for name in 'one', 'two':
	    os.makedirs(f'{b}/{name}')
	    with open(f'{b}/{name}/f', 'w') as f:
	        f.write(name)
	os.symlink(f'{a}/one', f'{b}/back')
	os.symlink(f'{c}/back', f'{b}/link')
	for host in a, c:
	    sync(os.path.dirname(host))
	os.stat(f'{a}/one/f'), os.readlink(f'{a}/link')
	delay('1000')
	os.symlink('two', f'{b}/next')
	os.rename(f'{b}/next', f'{b}/link')
	if later == 'yes':
	    time.sleep(0.4)
	    os.mkdir(f'{b}/later')
	os.mkdir(f'{a}/told')
	os.kill(int(pid), signal.SIGSTOP)
	def resume():
	    while os.readlink(f'{a}/link') != 'two':
	        time.sleep(0.001)
	    time.sleep(float(pause))
	    os.kill(int(pid), signal.SIGCONT)
	threading.Thread(target=resume).start()
	print(open(f'{a}/link/f').read())
	delay('0')
	PY
}
is "$(read_after_flip w 0.003 no)" two "O3: the OPEN arrives 3 ms after the replay"
is "$(read_after_flip x 0.003 yes)" two "O3: ... and then waits for a later change"
is "$(read_after_flip y 0.05 no)" two "O3: the OPEN arrives 50 ms after the replay"
done_testing
