#!/usr/bin/env bash
# W1, W4: a rename over a file ends the file's watch with IN_DELETE_SELF.  Only a kernel before 5.16
# needs govfsd's help for that: run `tests/platform kernel 11 events/replaced_file.t`.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3 strace
patient_up 2

# follows WRITTEN WATCHED DESCRIPTION
follows() {
	echo 0 > "$1" && sync_host "$(host 2)"
	is "$(python3 "$GOV_SRC/tests/events/replaced_file.py" "$1" "$2")" 123 "$3"
}
# fetches COMMAND...: sets n_fetches to how often host 2's helpers opened a replaced file
fetches() {
	local pid tracer options=()
	for pid in $(pgrep -P "$(cluster pid 2)"); do options+=(-p "$pid"); done
	: > "$tmp/attached"
	strace -e trace=open_by_handle_at -o "$tmp/calls" "${options[@]}" 2> "$tmp/attached" &
	tracer=$!
	wait_for 5 is_attached $((${#options[@]} / 2))
	"$@"
	kernel_needs_help && wait_for 5 has_fetched 6
	kill $tracer
	wait $tracer
	n_fetches=$(count_fetches)
}
is_attached() { [ "$(grep -c attached "$tmp/attached")" -ge "$1" ]; }
count_fetches() { matching 'open_by_handle_at(' "$tmp/calls" | matching -vc O_DIRECTORY; }
has_fetched() { [ "$(count_fetches)" -ge "$1" ]; }
kernel_needs_help() { grep -q 'without optional features:.* fuse-rename-links' "$DIR/2/log"; }
follows_on_both() { # NAME
	follows "$(host 2)/config/$1" "$(host 2)/config/$1" "W4: a watcher follows local saves ($1)"
	follows "$(host 1)/config/$1" "$(host 2)/config/$1" "W1: and another host's saves ($1)"
}

follows "$tmp/file" "$tmp/file" 'a watcher follows saves by rename on a disk'
fetches follows_on_both native
if kernel_needs_help; then
	is "$n_fetches" 6 'on this old kernel, each rename costs one call'
	done_testing
fi
is "$n_fetches" 0 'on this kernel, that costs no call'

cluster kill 2
GOV_KERNEL_MASK=5.14 cluster start 2
cluster ready 60
fetches follows_on_both masked
is "$n_fetches" 6 'on a kernel that seems old, each rename costs one call'
done_testing
