# shellcheck shell=bash disable=SC2154
# Shared by the tests of hosts that fall behind.  Source it after lib.sh.

# No session expires while a loaded machine keeps a host partitioned.
long_sessions_up() { CLUSTER_CONF=$'session_ttl_ms = 300000\nwrite_timeout_ms = 300000' cluster_up "$@"; }

partition() { local i; for i; do fault "$i" net_drop_in -1 && fault "$i" net_drop_out -1; done; }
has_noticed() { gov status --json --state "$(state "$1")" | grep -qE '"health":"(suspended|readonly|lost)"'; }
# TCP loses frames only with its connection.  An observer that kept its connection would not miss
# the dropped entries until the next one came.
reconnect() {
	local i
	for i; do wait_for 5 has_noticed "$i"; done
	for i; do fault "$i" net_drop_in 0 && fault "$i" net_drop_out 0; done
}

n_checkpoints() { grep -c 'installed a checkpoint' "$DIR/$1/log"; }

# discard_entries I...: afterwards these members can send no earlier entry, from log or backlog.
discard_entries() {
	local i n
	head -c 900000 /dev/urandom > "$tmp/blob"
	for n in $(seq 14); do { echo "$n" && cat "$tmp/blob"; } > "$(host "$1")/config/big"; done
	for n in 1 2; do
		for i; do gov checkpoint --state "$(state "$i")" > /dev/null || return; done
		echo "$n" > "$(host "$1")/config/again"
	done
}
