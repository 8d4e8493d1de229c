# shellcheck shell=bash disable=SC2154
# Shared by the tests that mix etcd requests with file operations.
. "$GOV_SRC/tests/etcd/helpers.sh"

quiet() { "$@" > /dev/null; }
revision() { etcdctl get -w json / | jq .header.revision; }
# Every key with its value, revisions, version and lease.
everything() { etcdctl get --prefix '' -w fields | sed -n '/^"Key"/,$p'; }
settled() { sync_host "$(host 1)"; }
refused() { like "$("${@:3}" 2>&1)" "*$2*" "$1"; } # DESCRIPTION TEXT COMMAND...

# events_after REVISION: the events up to now on one line, read by a watch
events_after() {
	local end=/end-$RANDOM watcher
	put "$end" end
	: > "$tmp/events"
	etcdctl watch --prefix / --rev $(($1 + 1)) > "$tmp/events" 2>&1 &
	watcher=$!
	wait_for 5 grep -q -e "^$end$" -e compacted "$tmp/events"
	kill "$watcher" 2> /dev/null
	sed "\\|^$end$|,\$d" "$tmp/events" | xargs | sed 's/ \?PUT$//'
	quiet etcdctl del "$end"
}
