#!/usr/bin/env bash
# A host that comes to observe needs a newer checkpoint than the one that is being made,
# which takes long: nobody else waits for that.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
cluster_up 1
A=$(host 1)
echo 1 > "$A/config/f"
fault 1 checkpoint_delay_ms 600000
made() { # when the log is long enough
	head -c 1M /dev/urandom > "$A/config/big"
	find "$(state 1)/checkpoints" -type f -size +0 | grep -q .
}
ok "one is being made" wait_for 10 made
echo 2 > "$A/config/f" # it lacks that
# shellcheck disable=SC2317 # its thread stays until the fault ends
nicest_is() { [ "$(ps -Lo ni= -p "$(cluster pid 1)" | sort -n | tail -n 1)" -eq "$1" ]; }
ok "with what others leave of the processors" nicest_is 19
cluster add observer > "$tmp/number" &
adding=$!
ok "and with more once a host waits" wait_for 5 nicest_is 5
fault 1 checkpoint_delay_ms 0
ok "others write on" timeout 20 sh -c 'echo 3 > "$0"' "$A/config/f"
ok "and who came has the newer one" wait "$adding"
is "$(cat "$(host "$(cat "$tmp/number")")/config/f")" 3 "with all that was written"
done_testing
