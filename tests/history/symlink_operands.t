#!/usr/bin/env bash
# Every command that takes a path, with a link to a file, to a directory and into a partition.
# shellcheck source=tests/lib.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"
need_mounts
need jq unshare
patient_up 1
cluster partitions
gov partition --state "$(state 1)" create team --hosts all --timeout 5m > /dev/null 2>&1
M=$(host 1)

g() { "$way" gov "$@" 2> "$tmp/err"; }
quiet() { g "$@" > /dev/null; }
now() { gov sync "$T"; }
old() { cat "$root/.gov/rev/$1/${T#"$root"/}/$2" 2> /dev/null || echo erased; }

# check WAY ROOT NAME TARGET: the links are in config/NAME, and lead to ROOT/config/NAME.dir.
check() {
	way=$1 root=$2 L=$M/config/$3 T=$2/config/$3.dir
	local name=$3 first
	mkdir "$L" "$T"
	ln -s "$4/f" "$L/file"
	ln -s "$4" "$L/dir"

	first=$(g put --print-rev "$L/file" <<< hunter2)
	quiet put --confirm 1h "$L/file" <<< new
	ok "$name: confirm finds a change through a link" quiet confirm "$L/file"
	quiet put "$L/dir/g" <<< other
	quiet mkdir -p "$L/dir" "$L/dir/sub"
	quiet attr "$L/file" user.a b
	quiet ttl "$L/dir/sub" 1h
	quiet attr "$L/dir" gov.check '*.json: json'
	quiet quota --files 50 "$L/dir"
	now > /dev/null
	is "$(cat "$T/f" "$T/g" | xargs) $(gov attr "$T/f" user.a) $(gov ttl "$T/sub")" \
	    'new other b ttl=3600s' "$name: put, mkdir, attr and ttl change the target"
	is "$(gov quota --json "$T" | jq -s '.[0].files_limit')" 50 "$name: so does quota"
	is "$(g cat "$L/file") $(g ls "$L/dir" | xargs) $(g blame --json "$L/file" | jq -r .text)" \
	    'new f g sub new' "$name: cat, ls and blame read the target"
	is "$(g rules --json "$L/file" | jq -r .rule)" gov.check "$name: rules are the target's"
	quiet freeze -m test "$L/dir"
	like "$(g why "$L/file")" '*frozen*' "$name: freeze and why mean the target"
	ok "$name: and so does thaw" quiet thaw "$L/dir"
	for command in log diff; do
		quiet "$command" "$L/file"
		like "$(cat "$tmp/err")" "*symbolic link*$name.dir/f" "$name: $command names the target"
	done
	is "$(g log --json "$L/dir/" | jq -s length)" "$(gov log --json "$T" | jq -s length)" \
	    "$name: a trailing slash selects the target"
	exits 1 "$name: rm refuses LINK/" quiet rm -r "$L/dir/"
	exits 2 "$name: apply refuses a link" quiet apply "$tmp/source" "$L/dir"
	VISUAL=true exits 2 "$name: edit refuses a link" quiet edit "$L/file"
	nok "$name: rollout refuses a link" quiet rollout --rings all --wait 1s "$L/file" \
	    "$tmp/source/f"
	like "$(cat "$tmp/err")" '*symbolic link*' "$name: and says so"

	for link in file dir; do
		exits 1 "$name: S2: restore of the unchanged link $link fails" quiet restore \
		    --to "$(if [ "$root" = "$M" ]; then echo "$first"; else rev 1; fi)" "$L/$link"
		like "$(cat "$tmp/err")" "*$name.dir*" "$name: and names the target"
	done
	exits 1 "$name: so does a restore without --to" quiet restore "$L/file"
	ok "$name: restore follows a link on the way" quiet restore --to "$first" "$L/dir/f"
	now > /dev/null
	is "$(cat "$T/f")" hunter2 "$name: and restores the target"

	for link in file dir; do
		first=$(g put --print-rev "$L/file" <<< "secret of $link")
		quiet put "$L/file" <<< new
		ok "$name: forget follows the link $link" quiet forget "$L/$link"
		is "$(old "$first" f)" erased "$name: S4: and erases the target's old content"
	done
	ok "$name: rm removes a link" quiet rm "$L/file"
	ok "$name: undelete brings it back" quiet undelete "$L/file"
	is "$(cat "$T/f")" new "$name: and both leave the target alone"
}

mkdir "$tmp/source"
echo 1 > "$tmp/source/f"
check both "$M" plain ../plain.dir
check socket_only "$M" label '../@{env:label}.dir'
check both "$(realpath "$M/team")" partition "$M/team/config/partition.dir"

way=socket_only
for command in forget put; do
	exits 1 "without a mount, $command fails for a link into a partition" \
	    quiet "$command" "$M/config/partition/file" < /dev/null
	like "$(cat "$tmp/err")" '*partition*separate cluster*' 'and says why'
done

way=both D=$M/config/switch
mkdir -p "$D/v1" "$D/v2"
ln -s v1 "$D/current"
echo good > "$D/v1/f"
before=$(rev 1)
gov backup -m "$M" "$tmp/backup.tar" &> /dev/null
ln -sfn v2 "$D/current"
echo later > "$D/v2/f"
ok 'a link that itself changed is restored' quiet restore "$D/current"
is "$(readlink "$D/current")" v1 'to its old target'
ok 'and a repeated restore succeeds' quiet restore --to "$before" "$D/current"
ok 'as does one from a backup' quiet restore --from "$tmp/backup.tar" "$D/current"
echo bad > "$D/v1/f"
exits 1 'but not if the target differs' quiet restore --from "$tmp/backup.tar" "$D/current"
ok 'a link and its target can be restored together' quiet restore --to "$before" "$D/current" "$D/v1"

first=$(gov put --print-rev "$D/key" <<< hunter2)
ln -sf "$tmp/source/f" "$D/key"
exits 1 'put does not follow a link out of govfs' quiet put "$D/key" <<< 2
ok 'forget accepts a file that became such a link' quiet forget "$D/key"
nok 'S4: and erases it' cat "$M/.gov/rev/$first/config/switch/key" 2> /dev/null
done_testing
