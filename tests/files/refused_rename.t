#!/usr/bin/env bash
# F11: a child's rename or link is refused, and govfsd puts the old file back.  The shell that has
# waited for that child finds the file at once, even if the replay is slow.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3 setfattr
patient_up 2
mkdir "$(host 1)/config/app" && cd "$(host 1)/config/app" || exit
wait_for 5 setfattr -n gov.check -v 'f: json' .

# run_script COMMAND CONTENT: prints what the shell finds after COMMAND has replaced f by new.
run_script() {
	rm -f f f~ new && echo '[1]' > f && echo "$2" > new && sync_host "$(host 1)"
	lag 1
	racing 1 bash -c "$1"' 2> /dev/null || echo refused
	    if [ -e f ]; then cat f; else echo missing; fi' | xargs
}
while read -r command; do
	is "$(run_script "$command" '[')" 'refused [1]' "the shell finds the old file: $command"
	is "$(run_script "$command" '[2]')" '[2]' 'and the new file if that is valid'
done <<'END'
mv -b new f
cp -l --remove-destination new f
python3 -c 'import os; os.rename("f", "f~"); os.rename("new", "f")'
END
is "$(run_script '{ timeout 999 mv -b new f || { gov sync . > /dev/null; false; }; }' '[')" \
    'refused [1]' 'a shell that is not the parent finds the old file after gov sync'
done_testing
