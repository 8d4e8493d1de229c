#!/usr/bin/env bash
# The log names whom a host can't reach, where, and who is of another cluster; a
# full disk is named before the majority that is missing for it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

port_of() { sed -n "s/^h$1 = .*:\([0-9]*\)$/\1/p" "$(cluster conf 1)"; }
logged() { grep -q "$2" "$DIR/$1/log"; }

cluster_up 3
cluster kill 3
ok "who can't be reached is named with its port" wait_for 20 logged 1 \
    "h3 has been unreachable at 127.0.0.1 port $(port_of 3) for 10 s"

# ---- a host of another cluster under the same address ----

other=$(printf '%032d' 7)
ours=$(sed -n 's/^cluster = //p' "$(state 1)/identity")
mv "$(state 3)" "$tmp/state"
mkdir "$(state 3)"
sed "s/^cluster = .*/cluster = $other/" "$tmp/state/identity" \
    > "$(state 3)/identity"
cp "$(cluster conf 3)" "$tmp/conf"
sed -i "s/^id = .*/id = $other/" "$(cluster conf 3)"
cluster start 3 2> /dev/null &
ok "another cluster's id is told by those who meet it" wait_for 10 logged 1 \
    "it belongs to cluster $other, but this host belongs to $ours"
ok "and by itself" wait_for 10 logged 3 \
    "it belongs to cluster $ours, but this host belongs to $other"
cluster kill 3
rm -rf "$(state 3)"
mv "$tmp/state" "$(state 3)"
cp "$tmp/conf" "$(cluster conf 3)"
cluster start 3
ok "back in its own it is reached again" wait_for 20 logged 1 "h3 is reachable"
cluster ready 60

# ---- two full disks of three ----

a=$(cluster leader)
b=$((a % 3 + 1))
c=$((b % 3 + 1))
fault "$b" wal_write_enospc 1
fault "$c" wal_write_enospc 1
refused() {
	! head -c 900000 /dev/urandom |
	    timeout 20 "$GOV" put "$(host "$a")/config/big" 2> /dev/null &&
	    [ "$(head -n 1 "$(host "$a")/.gov/health")" = readonly ]
}
ok "without room on a majority's disks changes are refused" wait_for 60 refused
like "$(gov why "$(host "$a")/config/big" 2>&1)" "*their disks are full*" \
    "gov why names the disks"
like "$(gov status "$(host "$a")" 2>&1)" "*h[123], h[123]: their disks are full*" \
    "and gov status"
like "$(cat "$(host "$a")/.gov/health")" "*stale=h[123], h[123]: *" "and health"
fault "$b" wal_write_enospc 0
fault "$c" wal_write_enospc 0
ok "with room again all take changes" cluster ready 60
done_testing
