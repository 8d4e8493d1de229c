#!/usr/bin/env bash
# gov partition on three hosts: create, use, list, back up and delete.  partition_faults_long.t has
# the failures, and deploy/partitions_long.t follows the guide under systemd.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
patient_up 3
ok 'the agents start' cluster partitions

partition() { gov partition --state "$(state 1)" "$@"; }
listed() { partition list --json | jq -r "$1"; }
has_alarm() { gov health --json "$(host 1)" | grep -q "\"code\":\"$1\""; }
lacks_alarm() { ! has_alarm "$1"; }
refusal_of() {
	PYTHONPATH+=:$GOV_SRC/tests/requests python3 -c 'import sys, control
more = {"put": {"content": "x"}, "watch": {"since": "now"}}.get(sys.argv[2], {})
print(control.Control(sys.argv[1]).call(sys.argv[2], path=sys.argv[3], **more).get("text"))' \
	    "$(state 1)/control" "$@"
}
# mounts_inside DIR: a govfsd with its mount point in DIR warns about it
mounts_inside() {
	gov init -c "$tmp/inner.conf" --state "$tmp/inner" --listen 127.0.0.1:0 > /dev/null
	"$GOVFSD" -c "$tmp/inner.conf" "$1/inner" 2> "$tmp/inner.log" &
	wait_for 5 grep -q 'is mounted' "$tmp/inner.log"
	kill $!
	wait $!
	grep -q "is inside the govfs mount $1" "$tmp/inner.log"
}

is "$(listed .name)" '' 'a new cluster has no partitions'
nok 'and the agents write nothing to it' test -e "$(host 1)/.partitions"
exits 2 'a name with a slash is refused' partition create a/b --hosts all
exits 2 'create requires --hosts' partition create team
exits 2 'an option of another action is refused' partition delete team --hosts all
exits 1 'labels that match no host are refused' partition create team --hosts nosuch
exits 1 'the name of an existing directory is refused' partition create config --hosts all
exits 1 'the name of a gateway directory is refused' partition create etcd --hosts all
exits 1 'deleting an unknown partition fails' partition delete -y team

ok 'a partition is created' partition create team --hosts host=h1,host=h2 --timeout 5m
ok 'it accepts a write at once' gov put "$(host 2)/team/config/key" <<< 'secret of the team'
is "$(gov cat --strict "$(host 1)/team/config/key")" 'secret of the team' 'its other host reads it'
ln -s ../team/config/linked "$(host 2)/config/link"
gov put "$(host 2)/config/link" <<< text
is "$(cat "$(host 2)/team/config/linked")" text 'gov put follows a dangling link into it'
rm "$(host 2)"/{config/link,team/config/linked}
like "$(gov partition create sub --hosts all --mount "$(host 1)/team" 2>&1)" '*cannot be nested*' \
    'a partition inside a partition is refused'
exits 1 'a duplicate name is refused' partition create team --hosts all
is "$(listed '[.name, .state, (.hosts | map(.host + ":" + .state) | sort[])] | join(" ")')" \
    'team ready h1:up h2:up' 'the list has its hosts'
like "$(gov health "$(host 3)")" '*partition team: *leader h[12]*' 'gov health shows it'
is "$(gov status --json "$(host 1)/team" | jq -r .root)" "$DIR/1/gov.d/team" \
    'the link itself selects the partition'
is "$(gov status --json --mount "$(host 1)/team" | jq -r .root)" "$DIR/1/gov.d/team" \
    'and so does --mount'

mkdir "$DIR/3/gov.d" # as on a host that has another partition
nok 'on another host, a write fails' touch "$(host 3)/team/file"
nok 'so does a write to the link itself' tee "$(host 3)/team" <<< text
nok 'and mkdir -p' mkdir -p "$(host 3)/team/dir"
like "$(gov put "$(host 3)/team/file" 2>&1 <<< text)" '*not mounted on this host*' 'gov says why'
like "$(gov cat "$(host 3)/team/file" 2>&1; echo "exit $?")" '*not mounted on this host*exit 1' \
    'and so does gov cat'
is "$(gov cat --json "$(host 3)/team/file" 2> /dev/null | jq -r .refusal)" not_found \
    'with the code of a missing file'
like "$(gov cat "$(host 1)/team/file" 2>&1)" '*No such file*' 'a host of the partition does not'
echo text | tee "$tmp/local" > "$(host 3)/config/file"
nok 'mv does not replace the link' mv "$(host 3)/config/file" "$(host 3)/team"
nok 'nor does mv from another file system' mv "$tmp/local" "$(host 3)/team"
mkdir -p "$tmp/repo/team"
echo text > "$tmp/repo/team/password"
like "$(gov apply --delete "$tmp/repo" "$(host 1)" 2>&1; echo "exit $?")" '*partition*exit 1' \
    'nor does gov apply --delete'
for path in .partitions{,/team,/team/record}; do
	nok "$path cannot be moved" mv "$(host 1)/$path" "$(host 1)/config"
done
nok 'nor can the record be removed' rm "$(host 1)/.partitions/team/record"
for request in watch events get put; do
	like "$(refusal_of $request team/config/key)" '*is in the partition team*' \
	    "the root refuses $request inside the partition, and says why"
done
is "$(readlink "$(host 3)/team")" ../gov.d/team/ 'the link is intact'
mkdir "$DIR/3/gov.d/team" # as by a container's bind mount
ok 'an empty directory at its target is removed' wait_for 5 test ! -e "$DIR/3/gov.d/team"
is "$(ls -A "$DIR/3/gov.d")" '' 'nothing went to its local disk'
exits 1 'that host stores none of the data' grep -rq 'secret of the team' "$DIR"/3/state*
like "$(gov log --all "$(host 3)/.partitions")" '*tokens/h[12]*' 'a token passed through the root'
exits 1 'but not as plain text' grep -rqaE ':[0-9]+/[0-9a-f]{32}/[0-9a-f]{32}' "$DIR"/3/state*

like "$(gov backup --mount "$(host 1)" "$tmp/root.tar" 2>&1)" '*not contain the partition team*' \
    'a backup of the root names the partition that it lacks'
ok 'and health warns about that' wait_for 5 has_alarm partition-no-backup
omits 'not contain' 0 'the partition is backed up' \
    gov backup --mount "$(host 2)/team" "$tmp/team.tar"
ok 'the alarm clears' wait_for 5 lacks_alarm partition-no-backup

exits 1 'set asks before it shrinks a partition' partition set team --hosts host=h1 <<< no
exits 1 'and refuses a selector that matches no host' partition set -y team --hosts nosuch
exits 1 'delete asks first' partition delete team <<< no
run_actors hosts/partition_refusals.py "$(state 1)"
ok 'the partition is deleted' partition delete -y team --timeout 5m
is "$(find "$DIR"/[12]/{state.d,gov.d} -mindepth 1)" '' 'its hosts keep no data and no mount point'
nok 'the link is gone' test -L "$(host 1)/team"
is "$(listed .name)" '' 'the list is empty'

ok 'govfsd warns about a mount point inside another govfs' mounts_inside "$(host 1)"
done_testing
