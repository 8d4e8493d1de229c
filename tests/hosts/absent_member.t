#!/usr/bin/env bash
# A new cluster from a static member list has all features, although one host has never started.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setfacl
make_tmp
DIR=$tmp/c

GOVFSD=/bin/true cluster up 3 2> /dev/null # creates the hosts, and starts none
cluster start 1 &
cluster start 2
wait $!
cluster ready 60 || bail_out 'two of three hosts accept no writes'
file=$(host 1)/config/app.conf

is "$(gov status --json --state "$(state 1)" | jq .feature_level)" "$(newest_level)" \
    'its first session is at the newest level'
echo good > "$file" && echo bad > "$file"
ok 'an overwrite can be undone' gov restore "$file" >&2
is "$(cat "$file")" good 'and the content returns'
ok 'ACLs work' setfacl -m u:4242:r "$file"

remedy() { gov health --state "$(state 1)" | grep -A 1 '^host-down: h3'; }
wait_for 5 remedy > /dev/null
for change in 'remove h3' 'drain h2'; do
	# shellcheck disable=SC2086
	like "$(gov member $change --state "$(state 1)" 2>&1; echo "exit $?")" \
	    '*h3 has not registered its key*exit 1' "'gov member $change' would have no effect"
done
like "$(remedy)" '*never started cannot be removed*' 'the alarm does not suggest that removal'

rm -r "$(state 3)"
ok 'another machine takes its name and address' \
    gov init -c "$DIR/3/govfs.conf" --state "$(state 3)" >&2
cluster start 3
sync_host "$(host 3)"
is "$(cat "$(host 3)/config/app.conf")" good 'the late host catches up'
is_sealed() { gov status --json --state "$(state 1)" | jq -e .sealed > /dev/null; }
wait_for 10 is_sealed
cluster kill 3
wait_for 5 remedy > /dev/null
like "$(remedy)" "*run 'gov member remove h3'*" 'the alarm suggests removing a host that has started'
done_testing
