#!/usr/bin/env bash
# R7: a ring advances only when its updated hosts have renewed their sessions after the soak time.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/rules/rollouts.sh"
need_mounts
need jq
# Regular renewals are 200 s apart, so only those at the end of a soak can advance a ring.
CLUSTER_CONF='session_ttl_ms = 600000' cluster_up 3
cluster add observer > /dev/null || bail_out 'no observer joins'
await_rollouts
f=$(on 1 f)
echo one > "$f"
roll() { echo "$1" > "$tmp/new"; quiet timeout 100 gov rollout "$f" "$tmp/new" "${@:2}"; }

ok 'hosts renew when a soak ends' roll two --rings host=h4,all --wait 1s

is_held() { [[ $(field 1 f .text) == "the soak time has ended; waiting until $1 renews"* ]]; }
# The session stays, but no renewal leaves the host.
silence_in_soak() { # VERSION
	roll "$1" --rings host=h4,all --wait 1h --detach
	wait_for 6 state_is 1 f soaking
	fault 4 net_drop_out -1
	pass_an_hour
}
pass_an_hour() {
	fault 1 lived_s 3600
	echo "$RANDOM" > "$(on 1 other)"
}

silence_in_soak three
ok 'R7: a silent updated host holds its ring, and --status says so' \
    wait_for 6 is_held 'each updated host'
is "$(versions f 1 2 3)" 'two two two' 'the next ring keeps the old version'
ok '--promote does not wait' quiet gov rollout --promote "$f"
is "$(versions f 1 2 3)" 'three three three' 'and reaches the next ring'
fault 4 net_drop_out 0
quiet gov rollout --abort "$f"

sed -i 's/^session_ttl_ms.*/session_ttl_ms = 6000/' "$(cluster conf 4)"
cluster kill 4
cluster start 4
wait_for 6 touch "$(on 4 other)"
roll fatal --rings host=h2,host=h4 --wait 1h --detach
wait_for 6 state_is 1 f soaking
quiet gov rollout --promote "$f"
is_last_soak() { [ "$(field 1 f '"\(.ring) \(.state)"')" = 'host=h4 soaking' ]; }
wait_for 6 is_last_soak
cluster kill 4
pass_an_hour
is_closed() { [ "$(field 1 f .open)" = false ]; }
wait_for 6 is_closed
is "$(field 1 f .cause)" host_lost 'a host that dies just before the soak ends rolls the change back'
is "$(versions f 1 2 3)" 'two two two' 'on all hosts'
done_testing
