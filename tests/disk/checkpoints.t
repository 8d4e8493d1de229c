#!/usr/bin/env bash
# Checkpoints: made beside the daemon's work, and begun with where the store is lost.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq

# of I KEY: what status says of host I's newest checkpoint
of() { gov status --json --state "$(state "$1")" | jq -r ".checkpoint.$2"; }
checkpoint() { gov checkpoint --state "$(state "$1")" "${@:2}"; }
n_kept() { find "$(state "$1")/checkpoints" -type f | wc -l; }
log_begins() { find "$(state "$1")/wal" -name 'wal-*' | sort | head -n 1; }
write_mib() {
	for _ in $(seq "$1"); do
		head -c 1M /dev/urandom > "$(host 1)/config/big" || return 1
	done
}

patient_up 3
for n in $(seq 30); do
	echo "content $n" > "$(host $((n % 3 + 1)))/config/f$n"
done

is "$(of 1 index)" null "a new host has none"
ok "one is made when asked for" checkpoint 1 > "$tmp/out"
like "$(cat "$tmp/out")" "revision *, entry *: 0.0 MiB in *" \
    "its size and time are said"
is "$(of 1 index)" "$(sed 's/.*entry \([0-9]*\).*/\1/' "$tmp/out")" \
    "status knows it"
ok "as JSON, too" sh -c 'gov checkpoint --json --state "$0" |
    jq -e ".index > 0 and .bytes > 0 and .rev > 0"' "$(state 1)" > /dev/null
if command -v setpriv > /dev/null; then
	nok "only root may ask for one" setpriv --reuid 65534 --clear-groups \
	    "$GOV" checkpoint --state "$(state 1)" 2> /dev/null
else
	skip "there is no setpriv"
fi

# ---- by itself, when the log has grown ----
begins=$(log_begins 1)
ok "70 MiB are written" write_mib 70
has_newer() { [ "$(of "$1" bytes)" -gt 1000000 ]; }
ok "a checkpoint follows" wait_for 20 has_newer 1
ok "on each host" wait_for 20 has_newer 3
ok "70 MiB more" write_mib 70
shorter() { [ "$(log_begins 1)" != "$begins" ]; }
ok "and the log gets shorter" wait_for 20 shorter
two_kept() { [ "$(n_kept 1)" = 2 ]; }
ok "two are kept" wait_for 20 two_kept # and one that is being made
# Its own: pages of the store, which has history by now, are the kernel's cache.
own_mib() { awk '/^RssAnon/ { print int($2 / 1024) }' "/proc/$(cluster pid "$1")/status"; }
ok "the memory doesn't follow the log: $(own_mib 1) MiB" [ "$(own_mib 1)" -lt 80 ]
is "$(metric 1 govfs_checkpoint_index)" "$(of 1 index)" "a metric says which"

# ---- the next daemon: programs don't wait until the store is on the disk ----
mounted() { [ "$(grep -c "is mounted" "$DIR/1/log")" -gt "$1" ]; }
starts=$(grep -c "is mounted" "$DIR/1/log")
stamp=$(cksum < "$(state 1)/store/stamp")
kill -HUP "$(cluster pid 1)"
ok "another daemon takes over" wait_for 10 mounted "$starts"
nok "... with the store as it is" grep -q "rebuilding\|rebuilt" "$DIR/1/log"
is "$(cksum < "$(state 1)/store/stamp")" "$stamp" "... for which this boot alone vouches"

# ---- a lost store ----
echo last > "$(host 2)/config/last"
gov sync "$(host 1)" > /dev/null
before=$(cd "$(host 1)/config" && sha256sum ./*)
cluster kill 1
rm "$(state 1)/store/stamp" # as after the power was lost
cluster start 1
ok "a host without its store starts" wait_for 20 test -e "$(host 1)/config/last"
ok "... with its newest checkpoint" grep -q "loaded a checkpoint" \
    "$DIR/1/log"
is "$(cd "$(host 1)/config" && sha256sum ./*)" "$before" "... nothing is missing"
ok "... and has the others' tree" wait_for 20 same 1 2 3
ok "... and writes" sh -c 'echo x > "$0"' "$(host 1)/config/again"

# ---- nowhere to put them ----
rm -r "$(state 3)/checkpoints"
touch "$(state 3)/checkpoints"
nok "where there is no room for one, that is said" checkpoint 3 2> "$tmp/err"
like "$(cat "$tmp/err")" "*ENOTDIR*" "... with the cause"
nok "... each time one asks" checkpoint 3 2> /dev/null
is "$(grep -c "cannot write a checkpoint" "$DIR/3/log")" 1 \
    "... and once in the log"
ok "the host goes on" sh -c 'echo x > "$0"' "$(host 3)/config/on"
rm "$(state 3)/checkpoints"
ok "and makes one when it can" checkpoint 3 > /dev/null
done_testing
