#!/usr/bin/env bash
# gov recover and gov join replace a state directory in unusual surroundings, or refuse in time.
# shellcheck disable=SC2016,SC2119,SC2120,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq flock setpriv strace
CLUSTER_CONF='write_timeout_ms = 1000' cluster_up 2 --no-mount
state=$(state 1) conf=$DIR/1/govfs.conf
wait_for 5 sh -c 'echo kept | gov put --state "$0" config/file' "$state" > /dev/null
cluster down
cp -a "$DIR/1" "$tmp/saved"
as=()

reports() { gov status --state "$state" --json 2> /dev/null | jq -e "$1" > /dev/null; }
start() {
	"${as[@]}" "$GOVFSD" -c "$conf" --no-mount &>> "$DIR/1/log" {tap_out}>&- {tap_err}>&- &
	daemon=$!
	wait_for 5 reports .id
}
stop() { kill -KILL "$daemon"; wait "$daemon"; } 2> /dev/null
reset() { rm -rf "$DIR/1" && cp -a "$tmp/saved" "$DIR/1"; }
recover() { "${as[@]}" "$GOV" recover --from-this-host --yes --state "${1:-$state}" &> "$tmp/out"; }
is_recovered() {
	start
	wait_for 5 reports '.writable and .voters == 1' &&
	    [ "$(gov cat --state "$state" config/file)" = kept ]
}
# bound SOURCE TARGET COMMAND...: the command sees a read-only bind mount
bound() { unshare -m sh -c 'mount --bind -o ro "$0" "$1" && shift && exec "$@"' "$@"; }
recover_bound() { bound "$1" "$1" gov recover --from-this-host --yes --state "$state" &> "$tmp/out"; }

# ---- refusals, and foreign entries ----

mkdir "$state/foreign" "$state/.new"
touch "$state/notes" "$state/.new/founding"
start
nok 'govfsd deletes an abandoned stage' test -e "$state/.new"
nok 'gov recover refuses if the log cannot be moved' recover_bound "$state/wal"
like "$(cat "$tmp/out")" "*$state/wal cannot be moved*nothing was changed*" 'and names it'
nok 'and if govfs.conf must change, but is read-only' recover_bound "$conf"
like "$(cat "$tmp/out")" "*cannot rewrite $conf*nothing was changed*" 'and names the remedy'
ok 'govfsd still runs' reports .id

mv "$conf" "$DIR/1/real.conf"
chmod 640 "$DIR/1/real.conf"
ln -s real.conf "$conf"
stop
start
mkdir "$state.old-1"
echo leftover > "$state.recover"
ok 'a foreign mount point and the leftovers of an earlier attempt do not prevent it' \
    recover_bound "$state/foreign"
like "$(cat "$tmp/out")" "*cluster *member *state $state?created a new cluster*$state.old-2*" \
    'it prints the new IDs and the place of the old state'
ok 'the entry that cannot be moved stays' test -d "$state/foreign"
ok 'other entries move with the old state' test -e "$state.old-2/notes"
ok 'which is intact' gov fsck "$state.old-2" > /dev/null
is "$(readlink "$conf") $(stat -Lc %a "$conf")" 'real.conf 640' 'govfs.conf keeps its link and mode'
ok 'the host is recovered' is_recovered
stop

# Release 0.6.0 moved the state away before it created the new one.
mv "$state" "$state.old-3"
ok 'gov init --from finishes a recovery that an earlier release began' \
    gov init --state "$state" --from "$state.recover" > /dev/null
ok 'with the data' is_recovered
stop

# ---- without root, and inside the directory ----

reset
cp "$GOV" "$GOVFSD" "$tmp"
chmod 711 "$DIR"
chown -R nobody "$DIR/1"
as=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups)
GOVFSD=$tmp/govfsd start
cd "$state" || bail_out "$state is missing"
GOV=$tmp/gov ok 'gov recover --state . works without root' recover .
cd /
ok 'and puts the old state beside the directory' test -e "$state.old-1/identity"
GOVFSD=$tmp/govfsd ok 'the host is recovered' is_recovered
stop
as=()

# ---- the quorum returns during the recovery ----

reset
start
as=(env ASAN_OPTIONS=detect_leaks=0 strace -fo "$tmp/trace" -P "$state/.new/identity.new"
    -e trace=fsync -e inject=fsync:signal=STOP)
recover &
recovery=$! as=()
wait_for 9 grep -qs 'stopped by SIGSTOP' "$tmp/trace"
nok 'a second command cannot take the lock' flock -n "$state/.lock" true
cluster start 2
wait_for 9 sh -c 'echo late | gov put --state "$0" config/late' "$state" &> /dev/null
kill -CONT "$(awk '/stopped by SIGSTOP/ { print $1; exit }' "$tmp/trace")"
exits 1 'gov recover refuses if the quorum has returned since its backup' wait $recovery
like "$(tail -n 1 "$tmp/out")" '*has quorum*' 'and says so'
is "$(gov cat --state "$state" config/late)" late 'the acknowledged write is kept'

# ---- a removed host joins again ----

gov member remove --state "$state" h2 > /dev/null
wait_for 9 sh -c 'gov status --state "$0" --json | jq -e .removed' "$(state 2)" > /dev/null
mkdir "$tmp/etc"
sed '/^\[members\]/,$d' "$DIR/2/govfs.conf" > "$tmp/etc/govfs.conf"
token=$(wait_for 5 gov invite --state "$state" 2> /dev/null)
nok 'gov join fails with a wrong token' \
    gov join -c "$DIR/2/govfs.conf" "${token%/*}/$(tr 0-9a-f 1-9a-f0 <<< "${token##*/}")" \
    &> "$tmp/out"
is "$(gov status --state "$(state 2)" --json | jq .removed)" true 'and the old govfsd still runs'
ok 'with its configuration' grep -qx '\[members\]' "$DIR/2/govfs.conf"
ok 'gov join needs no change of a read-only govfs.conf, and accepts --state DIR/' \
    bound "$tmp/etc" "$tmp/etc" gov join -c "$tmp/etc/govfs.conf" --state "$(state 2)/" "$token" \
    &> "$tmp/out"
ok 'the old state is beside the directory' test -e "$(state 2).old-1/identity"
stop

# ---- the configuration's file system ----

for refused in /^link:error=EPERM renameat2:error=EINVAL; do
	dir=$(mktemp -d -p "$tmp")
	ASAN_OPTIONS=detect_leaks=0 strace -fo /dev/null -P "$dir/govfs.conf" -e "inject=$refused" \
	    gov init -c "$dir/govfs.conf" --state "$dir/state" --name a &> /dev/null
	ok "gov init writes govfs.conf despite $refused" grep -qx 'name = a' "$dir/govfs.conf"
done
done_testing
