#!/usr/bin/env bash
# F2: root gives a file to a group while it overwrites it, and its child reads it as a member.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr taskset
taskset -cp "$(python3 -c 'import os; print(min(os.sched_getaffinity(0)))')" $$ > /dev/null
patient_up 1
mkdir "$(host 1)/config/d"
wait_for 5 setfattr -n gov.check -v json "$(host 1)/config/d"

# first_error ROUNDS STEP: that step of tests/compare follows the chown
first_error() {
	python3 - "$(host 1)/config" "$@" <<-'PY'
	import sys
	from compare.processes import Processes
	from compare.sequences import parse
	top, rounds, step = sys.argv[1:]
	processes = Processes(top, top, '000')
	steps = parse('a save f wct 99 -; a chown f 0 0; a open 0 f wt; a write 0 11; '
	              f'a chown 0 - 9; {step}; a+2 cat f; a close 0')
	results = map(processes.do, steps * int(rounds))
	print(next((result for result in results if result.startswith('E')), ''))
	processes.do('a exit')
	PY
}

known_fault 110 "$(first_error 500 'c cat f')" EACCES '' 'the new group may read the file'
is "$(first_error 30 'a fsync 0; c cat f')" '' 'after an fsync, it always may'
done_testing
