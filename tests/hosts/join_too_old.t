#!/usr/bin/env bash
# A host that lacks the cluster's feature level is refused at its join, and keeps its token.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_release
make_tmp
invite() { "$GOV" invite --role "$1" --state "$(state 1)" 2> /dev/null; }
# join PROGRAM NAME TOKEN: nobody listens at the address, because the host never starts.
join() {
	"$1" join "$3" --state "$tmp/$2" --name "$2" --listen "127.0.0.1:$((++port))" 2>&1
	echo "exit $?"
}
is_listed() { "$GOV" members --state "$(state 1)" | grep -qw "$1"; }
port=0

patient_up 1 --no-mount
wait_for 10 uses_newest_level 1
too_old="too old for cluster feature level $(newest_level); install govfs*machine image"
if [ "$(newest_level "$release")" != "$(newest_level)" ]; then
	for role in observer voter; do
		token=$(invite $role)
		like "$(join "$release/gov" "$role" "$token")" "*$too_old*exit 1" \
		    "the last release cannot join as $role"
		nok 'it is no member' is_listed "$role"
		ok 'the member logs the refusal' grep -q "refusing the join of $role" "$DIR/1/log"
		like "$(join "$GOV" "$role" "$token")" '*has joined*exit 0' \
		    'after its upgrade, it joins with the same token'
		ok 'and is a member' is_listed "$role"
	done
fi
token=$(invite observer)
fault 1 level_ahead 1
like "$(join "$GOV" later "$token")" '*too old for cluster feature level*exit 1' \
    'a cluster of the next release refuses this one'
cluster down
rm -r "$DIR"

GOV=$release/gov GOVFSD=$release/govfsd patient_up 1 --no-mount
wait_for 10 uses_newest_level 1 "$release"
like "$(join "$GOV" newer "$(GOV=$release/gov invite observer)")" '*has joined*exit 0' \
    'this release joins a cluster of the last one'
done_testing
