#!/usr/bin/env bash
# Run the commands of docs/tutorial.md and of the README's first session as a reader would.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need inotifywait
make_tmp
cd "$GOV_SRC" || exit

# Evaluate a block in this shell, because later blocks use its variables.
run_block() {
	local failed=''
	trap 'failed+="$BASH_COMMAND; "' ERR
	eval "$2" > "$tmp/out" < /dev/null
	trap - ERR
	is "$failed" '' "$1: every command succeeds"
}

# run_page MARKDOWN: an "sh" block is run, and a "text" block is the exact output of the block
# before it.  A "console" block shows output that varies between runs.
run_page() {
	local lines line section kind block compared=0
	mapfile -t lines <<< "$1"
	for line in "${lines[@]}"; do
		case $line in
		'## '*) section=${line#'## '} ;;
		'**'*'.**') section=${line//[*.]/} ;;
		'```'?*) kind=${line#'```'} block='' ;;
		'```')
			if [ "$kind" = sh ]; then
				run_block "$section" "$block"
				DIR=${demo:-$DIR} # Lets lib.sh stop the cluster if the test ends early.
			elif [ "$kind" = text ]; then
				is "$(cat "$tmp/out")" "${block%$'\n'}" "$section: output as shown"
				compared=$((compared + 1))
			fi
			;;
		*) block+=$line$'\n' ;;
		esac
	done
	ok 'the page shows output' test "$compared" -gt 0
	is "$compared" "$(grep -c '^```text' <<< "$1")" 'every output was compared'
}

# The timeouts of patient_up, for a loaded machine.
TMPDIR=$tmp CLUSTER_CONF=$'session_ttl_ms = 30000\nwrite_timeout_ms = 30000' \
    run_page "$(sed -n '/^## Start a cluster/,$p' docs/tutorial.md)"
ok 'the tutorial removes its cluster' test ! -e "$DIR"

# The session runs as written, except that the programs and the cluster are those of this test.
unset demo
patient_up 3
session=$(sed -n '/^## First session/,/^## /p' README.md | sed '/^PATH=/d')
run_page "${session//\/var\/lib\/govfs-quickstart/$DIR}"
cd "$GOV_SRC" || exit
done_testing
