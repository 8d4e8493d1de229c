#!/usr/bin/env bash
# A partition's paths, by its own URL and by the root's URL.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need curl jq
patient_up 1
root_url=$(cluster web 1 | cut -d/ -f1-3)
cluster partitions
partition create team --hosts all --timeout 5m > /dev/null || bail_out 'there is no partition'
team_url=$(partition_web team | cut -d/ -f1-3)
A=$(host 1)
root_token=$(gov token create ci --mount "$A")
team_token=$(gov token create ci --mount "$A/team")
by_root() { GOV_URL=$root_url GOV_API_TOKEN=$root_token gov "$@"; }
by_team() { GOV_URL=$team_url GOV_API_TOKEN=$team_token gov "$@"; }
visible_to() { # TOKEN-NAME PATH
	curl -q -s -H "Authorization: Bearer $(gov token create "$1" --path "$2" --mount "$A")" \
	    "$root_url/api/v1/whoami" | jq -c '[.paths, .partitions]'
}

ok "the partition's URL takes the path of its link" by_team put /gov/team/config/x <<< text
for path in /gov/team/config/x "$(mount_of 1 team)/config/x" config/x; do
	is "$(by_team cat "$path")" text "${path#"$DIR"} names that file"
done
ok 'gov sync takes the link itself' by_team sync --all /gov/team > /dev/null
for path in /gov/config/x /gov/teams/config/x /gov/team/../config/x; do
	like "$(by_team cat $path 2>&1)" '*leads out of*' "$path is outside"
done

for option in '' --all --loaded; do
	for path in "$A/team/config/x" team config/../team/config; do
		like "$(by_root sync ${option:+"$option"} "$path" 2>&1; echo "exit $?")" \
		    '*in the partition team*exit 1' "the root's URL refuses sync $option ${path#"$DIR"}"
	done
done
ln -s ../team/config "$A/config/link"
like "$(by_root sync config/link 2>&1; echo "exit $?")" '*in the partition team*exit 1' \
    'also through a symbolic link'
ln -sr "$A/team/config" "$A/config/relative"
ln -s "$(mount_of 1 team)/config" "$A/config/absolute"
ln -s "$(dirname "$(mount_of 1 team)")" "$A/config/mounts"
ln -s "$(mount_of 1 team)/config" "$tmp/local" && ln -s "$tmp/local" "$A/config/local"
for option in '' --all --loaded; do
	for path in config/{relative,absolute,local,mounts/team/config}/x; do
		like "$(by_root sync ${option:+"$option"} "$path" 2>&1; echo "exit $?")" \
		    "gov: $path: *leads out of*exit 1" "sync $option refuses $path, which leaves the tree"
	done
done
ln -s missing "$A/config/dangling"
ok 'a link to a missing file of this tree is synced' by_root sync config/dangling > /dev/null
ln -s "$A/team/config" "$A/team/current"
ok "the partition's own URL syncs an absolute link" by_team sync current/x > /dev/null
ln -s "$A/config" "$A/team/root"
like "$(by_team sync root/x 2>&1)" '*leads out of*' 'but none into the root cluster'
hidden_token=$(gov token create hidden --path config --mount "$A")
for option in '' --all --loaded; do
	like "$(root_token=$hidden_token by_root sync ${option:+"$option"} team/config 2>&1
	    echo "exit $?")" '*in the partition team*exit 1' \
	    "sync $option is refused even if the token's paths exclude the partition"
done
ln -s ../team/config "$A/status/link"
for path in status/link status/x; do
	like "$(root_token=$hidden_token by_root sync $path 2>&1; echo "exit $?")" \
	    '*cannot tell whether*omit the path*exit 1' "S2: so is $path, which it may not look up"
done
narrow_token=$(gov token create app --path config/app --mount "$A")
for path in "$A" config config/app/new; do
	root_token=$narrow_token ok "a token may sync on the way to its paths: ${path#"$DIR"}" \
	    by_root sync "$path" > /dev/null
done
for path in "$A" teams config/team; do
	ok "but not ${path#"$DIR"}" by_root sync --all "$path" > /dev/null
done
for command in status:1 health:3; do
	like "$(by_root "${command%:*}" "$A/team" 2>&1; echo "exit $?")" \
	    "gov: *partition team*root cluster*exit ${command#*:}" "${command%:*} refuses a partition"
	ok '... but no other path' wait_for 30 by_root "${command%:*}" config > /dev/null
done
ok 'gov log still shows the history of the link' by_root log team > /dev/null
is "$(visible_to narrow config)" '[["config"],null]' 'a token sees no partition outside its paths'
is "$(visible_to inner team/config)" '[["team/config"],["team"]]' 'it sees one that they lead into'
show_agents
like "$(GOV_URL='' gov access show "$(host 1)" 2>&1)" '*omits the partition team*' \
    'a report of access names the partitions'
GOV_URL='' gov account add leaver --uid 7001 --no-password --state "$(state 1)"
like "$(GOV_URL='' gov account remove leaver --state "$(state 1)" 2>&1)" '*partition team*' \
    'and so does the removal of an account'
done_testing
