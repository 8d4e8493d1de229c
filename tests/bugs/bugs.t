#!/usr/bin/env bash
# The simulators find each known bug of the replicated core from random seeds.
#
#   bugs.t [NAME...]     default: every NAME.patch in this directory, and the guards below
#
# A patch puts one bug back.  It changes only .c files, which are compiled and linked in front of
# the libraries.  Its "Seed:" line names a seed that has found the bug.  That is only a shortcut:
# if the seed no longer finds it, the first BUG_SEEDS seeds are tried (0: none).  The seed must pass
# without the patch, so an unrelated failure does not count.  "Options:" are for the simulator.
# With BUG_RENEW=1, a seed that such a search finds replaces the one in the patch.
# A patch may have several "Seed:" lines, each with more options, such as the number of voters.
# A patch named upstream-* is for tests/sim/upstream.c, and one named locks-* for tests/sim/locks.
# One named saves-* is for tests/sim/saves, and has "Script:" lines instead of seeds.
# The others are for tests/sim/group.
# If no seed finds a bug, a line "Test: SCRIPT N" names the check that fails with a patched govfsd.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need make patch
make_tmp
cd "$GOV_BUILD" || exit
declare -A commands
print_commands() { MAKEFLAGS='' make -s --no-print-directory "$1"; }
commands[group]=$(print_commands print-sim-commands) || bail_out 'make has failed'
commands[locks]=$(print_commands print-lock-sim-commands) || bail_out 'make has failed'
commands[saves]=$(print_commands print-save-sim-commands) || bail_out 'make has failed'
commands[upstream]=${commands[group]}
commands[govfsd]=$(print_commands print-govfsd-commands) || bail_out 'make has failed'

build_with() { # PATCH
	local file compile link libraries objects=''
	{ read -r compile && read -r link && read -r libraries; } <<< "${commands[$simulator]}"
	rm -rf "$tmp/src"
	while read -r file; do
		[[ $file == src/*.c ]] && install -D -m 644 "$GOV_SRC/$file" "$tmp/$file" || return
	done < <(sed -n 's|^+++ b/||p' "$1")
	patch --silent --force --fuzz=0 -p1 -d "$tmp" < "$1" || return
	# A patch may leave a function unused.
	while read -r file; do
		eval "$compile -w -O0 -c '$file' -o '$file.o'" || return
		objects+=" '$file.o'"
	done < <(find "$tmp/src" -name '*.c')
	if [ "$simulator" = upstream ]; then
		eval "$compile -o '$tmp/simulator' tests/sim/upstream.o $objects"
		return
	fi
	eval "$link -o '$tmp/simulator' $objects $libraries"
}

first_failure() { # FIRST_SEED COUNT [OPTION...]
	[ "$simulator" = upstream ] || set -- -x "${@:3}" "$1" "$2"
	"$tmp/simulator" "$@" 2> /dev/null | sed -n '/^not ok [0-9]* - seed /{s//seed /p;q}'
}

fails_without_bug() { # FAILURE [OPTION...]
	local seed=${1#seed }
	! "tests/sim/$simulator.t" "${@:2}" "${seed%%:*}" 1 > /dev/null 2>&1
}

# Skips the few seeds that meet a lesser, known fault.
search_seeds() { # [OPTION...]
	local failure seed=0 last=${BUG_SEEDS:-2000}
	while ((seed < last)); do
		failure=$(first_failure $((seed + 1)) $((last - seed)) "$@")
		[ -n "$failure" ] || return 0
		fails_without_bug "$failure" "$@" || { echo "$failure"; return; }
		seed=${failure#seed } seed=${seed%%:*}
	done
}

find_bug() { # NAME SEED [OPTION...]; $patch and $more are test_bug's
	local failure seed options=("${@:3}")
	failure=$(first_failure "$2" 1 "${options[@]}")
	if [ -z "$failure" ]; then
		diag "$1: seed $2 no longer finds the bug; update the patch's Seed: line"
		failure=$(search_seeds "${options[@]}")
	fi
	seed=${failure#seed }
	if [ -z "$failure" ]; then
		result 1 "$1: no seed finds the bug"
	elif fails_without_bug "$failure" "${options[@]}"; then
		result 1 "$1: seed ${seed%%:*} also fails without the bug"
	else
		result 0 "$1: $failure"
		[ "${BUG_RENEW:-0}" = 0 ] || [ "${seed%%:*}" = "$2" ] ||
		    sed -i "s/^Seed: $2${more:+ $more}\$/Seed: ${seed%%:*}${more:+ $more}/" "$patch"
	fi
}

run_directed() { # NAME SCRIPT NUMBER
	local failure
	failure=$(GOVFSD=$tmp/simulator "$GOV_SRC/tests/$2" 2> /dev/null |
	    grep "^not ok $3 \\|# SKIP")
	case $failure in
	'not ok'*) result 0 "$1: $2: ${failure#* - }" ;;
	'') result 1 "$1: check $3 of $2 does not find the bug" ;;
	*) skip "$1: ${failure#*SKIP }" ;;
	esac
}

run_script() { # NAME SCRIPT
	local failure
	failure=$("$tmp/simulator" -r "$2" 2> /dev/null | sed -n 's/^not ok [0-9]* - //p')
	if [ -z "$failure" ]; then
		result 1 "$1: the script does not find the bug: $2"
	elif ! tests/sim/saves.t -r "$2" > /dev/null 2>&1; then
		result 1 "$1: the script also fails without the bug: $2"
	else
		result 0 "$1: $failure"
	fi
}

test_bug() { # NAME
	local patch=$GOV_SRC/tests/bugs/$1.patch seed more options directed script
	local simulator=group
	[[ $1 != upstream-* ]] || simulator=upstream
	[[ $1 != locks-* ]] || simulator=locks
	[[ $1 != saves-* ]] || simulator=saves
	read -ra directed < <(sed -n 's/^Test: //p' "$patch")
	[ ${#directed[@]} = 0 ] || simulator=govfsd
	read -ra options < <(sed -n 's/^Options: //p' "$patch")
	if ! build_with "$patch" > "$tmp/output" 2>&1; then
		result 1 "$1: the patch applies and builds"
		diag "$(cat "$tmp/output")"
		return
	fi
	[ "$simulator" != govfsd ] || run_directed "$1" "${directed[@]}"
	while read -r script; do
		run_script "$1" "$script"
	done < <(sed -n 's/^Script: //p' "$patch")
	while read -r seed more; do
		# shellcheck disable=SC2086
		find_bug "$1${more:+ ($more)}" "$seed" "${options[@]}" $more
	done < <(sed -n 's/^Seed: //p' "$patch")
}

# A bug of libraft 0.15 comes back when its guard is off.  tests/sim/seeds describes these seeds.
test_guard() { # NAME SEED
	local bit failure
	if ! grep -q 'GOVFS_RAFT_VERSION "0\.15\.' config.h; then
		skip "GUARD_$1: the seed is for libraft 0.15"
		return
	fi
	bit=$(sed -n "s/^\tGUARD_$1 = 1 << \([0-9]*\),.*/\1/p" "$GOV_SRC/src/consensus/raft/guard.h")
	failure=$(SIM_OFF=$((1 << bit)) tests/sim/sim.t "$2" 2>&1 | sed -n 's/^# \(seed \)/\1/p')
	[ -n "$bit" ] && [ -n "$failure" ] && tests/sim/sim.t "$2" > /dev/null 2>&1
	result $? "without GUARD_$1: ${failure:-seed $2 finds nothing}"
}

if [ $# = 0 ]; then
	test_guard PREVOTE 422
	test_guard BATCH 1544
	test_guard BLANK 16786801
	set -- "$GOV_SRC"/tests/bugs/*.patch
fi
for name; do
	test_bug "$(basename "$name" .patch)"
done
done_testing
