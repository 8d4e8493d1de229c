#!/usr/bin/env bash
# F6: moved files, for callers outside the PID namespace of govfsd, which it cannot inspect.
# The test runs in a new PID namespace, and this process runs the commands that it is sent.
if [ $# = 0 ] && unshare --pid --fork --mount-proc true 2> /dev/null; then
	pipes=$(mktemp -d) && mkfifo "$pipes"/{commands,output}
	{
		unshare --pid --fork --kill-child --mount-proc "$0" "$pipes"
		echo $? > "$pipes/status"
		echo > "$pipes/commands"
	} &
	while read -r command < "$pipes/commands" && [ -n "$command" ]; do
		nsenter --mount --target "$(pgrep -P $!)" sh -c "$command" > "$pipes/output" 2>&1
	done
	status=$(< "$pipes/status")
	rm -r "$pipes"
	exit "$status"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr
[ $# = 1 ] || skip_all 'cannot create a PID namespace'
pipes=$1
outside() { echo "cd $here/config && $1" > "$pipes/commands" && cat "$pipes/output"; }
patient_up 3
choose_hosts

: > "$there/config/queued"
settle && stat "$here/config/queued" > /dev/null
hold_replay
echo job > "$there/config/queued" && mv "$there/config/queued" "$there/config/claimed" && is_pending
fault $me parking_hold 0
is "$(outside 'stat -c %s claimed')" 4 'the new name has the committed size'
is "$(outside 'cat claimed')" job 'F1: and the committed content'
like "$(outside 'LC_ALL=C mkdir claimed')" '*File exists' 'it cannot be created again'
is "$(outside 'echo more >> claimed')" '' 'an append with O_CREAT succeeds'
like "$(outside "python3 -c 'import os; os.rename(\"queued\", \"claimed\")'")" '*FileNotFoundError*' \
    'F6: the job is not claimed again'
is_pending && settle
is "$(xargs < "$there/config/claimed")" 'job more' 'the append has reached the moved file'
is "$(outside 'chmod 600 claimed && stat -c %a claimed')" 600 'after the replay, the name is the file'
done_testing
