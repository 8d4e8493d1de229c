# shellcheck shell=bash disable=SC2154,SC2034
# The "copy", "undo" and "reapply" parts of tests/bench/run.  The last two note the CPU time of gov
# and its govfsd.

# command_cpu COLUMN FIGURE REPETITIONS COMMAND...: in milliseconds for one run
command_cpu() {
	local TIMEFORMAT='%U %S' pid ticks i
	is_needed "$2" "$1" || return 0
	pid=$(cluster pid 1)
	ticks=$(cpu_ticks "$pid")
	{ time for ((i = 0; i < $3; i++)); do "${@:4}" > "$tmp/out" 2>&1 || break; done; } 2> "$tmp/time"
	((i == $3)) || die "${*:4}: $(tail -n 1 "$tmp/out")"
	awk -v ticks=$(($(cpu_ticks "$pid") - ticks)) -v hz="$(getconf CLK_TCK)" -v n="$3" \
	    '{ print "cpu", 1000 * ($1 + $2 + ticks / hz) / n }' "$tmp/time" | note "$2" "$1"
}

# deploy NAME FILES: fills $tmp/NAME and config/NAME, 4,000 files in each commit
deploy() {
	local i
	mkdir "$tmp/$1"
	for ((i = 1; i <= $2; i++)); do
		printf '%255d\n' "$i" > "$tmp/$1/$i"
		((i % 4000 != 0 && i != $2)) ||
		    "$GOV" apply --delete "$tmp/$1" "$(host 1)/config/$1" > /dev/null ||
		    die "cannot deploy $1"
	done
}

# After plain saves, the undo of a directory refuses, and lists revisions.
preview_undo() {
	"$GOV" restore --dry-run "$(host 1)/config/$1" || grep -q 'choose a revision' "$tmp/out"
}

# The saves alternate between two hosts, so that each is a separate change without a pause.
undo_round() { # ROUND
	local name i
	if [ "$1" = 1 ]; then
		for name in unsaved saved; do
			deploy $name 4000
			echo mistake > "$(host 1)/config/$name/7"
		done
		"$GOV" sync --all --within 60s "$(host 1)" > /dev/null
		for i in {1..240}; do
			"$GOV" sync "$(host $((2 + i % 2)))" > /dev/null
			sed -i s/absent// "$(host $((2 + i % 2)))/config/saved/1" || die 'sed failed'
		done
	fi
	in_any_order 'command_cpu raw undo 3 preview_undo unsaved' \
	    'command_cpu govfs undo 3 preview_undo saved'
}

apply_one_change() { # SOURCE TARGET [OPTION]
	echo "$EPOCHREALTIME" > "$tmp/$1/7"
	"$GOV" apply "${@:3}" "$tmp/$1" "$(host 1)/config/$2"
}

reapply_round() { # ROUND
	if [ "$1" = 1 ]; then
		deploy few 10
		deploy usual 4000
		deploy large "${APPLY_FILES:-40000}"
	fi
	in_any_order 'command_cpu govfs reapply 3 apply_one_change usual usual' \
	    'command_cpu raw reapply 3 apply_one_change usual usual --delete' \
	    'command_cpu govfs reapply_large 1 apply_one_change large large' \
	    'command_cpu raw reapply_large 1 apply_one_change large large --delete' \
	    'command_cpu govfs reapply_few 30 apply_one_change few large' \
	    'command_cpu raw reapply_few 30 apply_one_change few few'
}

as_user() {
	setpriv --reuid=65534 --regid=65534 --clear-groups env -C "$tmp/copy" HOME="$tmp/copy" "$@"
}

# Files of 256 bytes in 20 directories, and a repository of them.  The user gets a copy of gov,
# because the build directory may be private.
create_copy_source() {
	local git=(as_user git --git-dir="$tmp/copy/git" --work-tree="$tmp/copy/tree") i
	mkdir -p "$tmp"/copy/tree/{0..19}
	for ((i = 0; i < n_copied; i++)); do
		printf '%255d\n' "$i" > "$tmp/copy/tree/$((i % 20))/$i" || return
	done
	cp "$GOV" "$tmp/copy/gov" && chown -R 65534:65534 "$tmp/copy" &&
	    as_user git init -q --bare git && "${git[@]}" add "$tmp/copy/tree" &&
	    "${git[@]}" -c user.name=bench -c user.email=bench@invalid commit -qm files
}

copy_with() { # TOOL TARGET
	local began=${EPOCHREALTIME/./} i
	case $1 in
	cp) as_user cp -r "$tmp/copy/tree/." "$2" ;;
	git) as_user git clone -q --no-local "$tmp/copy/git" "$2" ;;
	rsync) as_user rsync -a "$tmp/copy/tree/" "$2" ;;
	apply) as_user "$tmp/copy/gov" apply "$tmp/copy/tree" "$2" > /dev/null ;;
	esac || return
	echo "created $((n_copied * 1000000 / (${EPOCHREALTIME/./} - began)))"
	for i in 1 2 3; do "$GOV" sync "$(host "$i")" > /dev/null || return; done
}

copy_load() { # TOOL ROUND
	local server_pids leads target
	leads=$(cluster leader) || die 'govfs has no leader'
	target=$(host $((leads % 3 + 1)))/config/copy-$1.$2
	install -d -o 65534 -g 65534 "$target" || die "cannot create $target"
	server_pids=$(govfs_pids)
	cpu_per_item govfs "copy_$1" "$n_copied" copy_with "$1" "$target"
}

copy_round() { # ROUND
	local n_copied=1000
	[ -z "${QUICK:-}" ] || n_copied=40
	[ "$1" != 1 ] || create_copy_source || die 'cannot create the files to copy'
	in_any_order "copy_load "{cp,git,rsync,apply}" $1"
}
