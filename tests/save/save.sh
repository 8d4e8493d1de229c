# shellcheck shell=bash
# Shared setup of the save matrix; matrix.py describes it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 inotifywait prlimit setfattr vim git
/usr/bin/python3 -c 'import watchdog' 2> /dev/null || skip_all 'python3-watchdog is not installed'

# Three voters and an observer.  A small max_file keeps the files that exceed it small.
matrix_up() {
	CLUSTER_CONF="session_ttl_ms = 30000
write_timeout_ms = 30000
max_file = 256K" cluster_up 3
	observer=$(cluster add observer) || bail_out "the observer does not join"
}

run_matrix() { run_actors save/matrix.py "$(host "$observer")"; }
