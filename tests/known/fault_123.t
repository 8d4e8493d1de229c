#!/usr/bin/env bash
# A new file is created at its first commit, which needs write access to the directory once more.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setpriv
patient_up 1
A=$(host 1)/config

# save DIRECTORY DURING AFTER: root runs these commands during and after a user's job.
save() {
	install -d -o 4701 "$A/$1" && cd "$A/$1" || return
	coproc setpriv --reuid 4701 --regid 4701 --clear-groups \
	    bash -c '{ echo one; echo began >&3; read -r; echo two; } 3>&1 > f'
	local job=$COPROC_PID
	read -r <&"${COPROC[0]}"
	eval "$2"
	echo >&"${COPROC[1]}"
	wait "$job"
	eval "$3"
	{ gov cat --strict "$PWD/f" 2> /dev/null || echo missing; } | xargs
}
text='the file has its content after'
known_fault 123 "$(save a 'chown 4702 . f' :)" missing 'one two' "$text its directory's chown"
known_fault 123 "$(save b 'chmod 555 .' :)" missing 'one two' "$text its directory's chmod"
is "$(save c 'chown -R 4702 .' :)" 'one two' "$text chown -R, which changes the directory last"
is "$(save d : 'chown 4702 . f')" 'one two' 'the workaround: change the directory after the close'
done_testing
