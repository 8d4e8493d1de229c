# minimal_root.sh: new Debian 12 systems that have only what a test installs.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154

minimal=${GOV_DEBIANS:-/var/cache/govfs-debian}/untouched

need_minimal_root() {
	need_mounts
	make_tmp
	GOV_DEBIANS=$minimal "$GOV_SRC/tests/debian" 12 -c find /src -mindepth 1 -delete >&2 ||
	    skip_all 'Debian 12 cannot be installed on this machine'
}

# with_minimal_root COMMAND...: while no other test's need_minimal_root changes that system
with_minimal_root() { { flock 9 && "$@"; } 9> "$minimal/12.lock"; }

# new_root NAME: its files are in $tmp/NAME/12.
new_root() { mkdir "$tmp/$1" && with_minimal_root cp -a "$minimal/12" "$tmp/$1"; }

# in_root NAME SCRIPT: runs in a copy of the checkout.  Its processes and mounts end with it.
in_root() {
	GOV_DEBIANS=$tmp/$1 "$GOV_SRC/tests/debian" 12 -c env DEBIAN_FRONTEND=noninteractive \
	    bash -ec "$2" < /dev/null > "$tmp/$1.log" 2>&1 {tap_out}>&- {tap_err}>&- && return
	diag "$(tail -n 30 "$tmp/$1.log")"
	return 1
}
