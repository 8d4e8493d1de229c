#!/usr/bin/env bash
# A ring that is a share of one label, and the warning about a later ring without a reloader.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setpriv
reloaders_up 4
wait_for 10 uses_newest_level 1
label 2 web && label 3 ring=web && label 4 web
cluster ready
cd "$tmp" || exit
app=$(on 1 app)
mkdir "$app" && echo old > "$app/f" && echo new > new
roll() { quiet gov rollout "$app/f" new --manual --rings "$@"; }

while read -r rings want; do
	roll "$rings" --detach
	is "$(field 1 app/f '.hosts[].ring_index' | xargs)" "$want" "the hosts of $rings"
	quiet gov rollout --abort "$app/f"
done << 'END'
10%,all 0 1 1 1
web:10%,all 1 0 1 1
web:33%,web:34%,web:100%,all 3 0 1 2
host=h4,ring=web:1%,all:50% 2 2 1 0
END
for rings in db:10% web:0% web:101% :10% web:10; do
	exits 2 "$rings has no host" roll "$rings,all" --detach
done

for i in 2 3 4; do
	sync_host "$(host $i)"
	spawn gov reload --name app "$(on $i app)" -- true
done
await_states app 'h2:loaded h3:loaded h4:loaded'
roll host=h4,10%,all --dry-run
said '*warning: the ring 10% does not test*' 'the preview names a later ring without a reloader'
ok 'a share of the label has one' roll host=h4,web:10%,all --dry-run
nok 'and gets no warning' grep -q warning out

roll web:50%,all --detach
wait_for 10 state_is 1 app/f paused
is "$(versions app/f 1 2 3 4)" 'old new new old' 'only the share gets the new version'
ok 'the rollout finishes' quiet gov rollout --finish "$app/f"
ok 'all hosts have one digest' wait_for 5 same 1 2 3 4
reloaders_done
