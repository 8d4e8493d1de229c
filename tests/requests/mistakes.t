#!/usr/bin/env bash
# Misspelled requests, restores during a rollout, and who may see a validator's output.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/rules/rollouts.sh
. "$GOV_SRC/tests/rules/rollouts.sh"
need_mounts
need jq python3 setfattr setpriv
patient_up 1
await_rollouts
app=$(on 1 app)
umask 000
mkdir "$app"
echo 1 > "$app/a"
echo 2 > "$app/a"

# refused KEY FIELDS: the request fails, and its error names the key
refused() {
	like "$(jq -cn "{$2}" | PYTHONPATH=$GOV_SRC/tests/requests python3 -Sc '
import control, json, sys
print(control.Control(sys.argv[1]).call(**json.load(sys.stdin)).get("text"))
' "$(state 1)/control")" "*\"$1\"*" "refused: $2"
}
a='path: "config/app/a"'
quiet gov put --confirm 1h "$app/timed" <<< 1
before=$(rev 1)
refused dryrun "request: \"put\", $a, content: \"3\", dryrun: true"
refused dry_run "request: \"put\", $a, content: \"3\", dry_run: \"true\""
refused if_rev "request: \"put\", $a, content: \"3\", if_rev: \"1\""
refused ifrev "request: \"delete\", $a, ifrev: 1"
refused dryrun "request: \"apply\", changes: [{$a, content: \"3\"}], dryrun: true"
refused too "request: \"restore\", $a, too: 1"
refused if_rev "request: \"restore\", paths: [{$a, if_rev: 1}]"
refused dry_run 'request: "review", id: 1, verdict: "approve", dry_run: true'
refused udno "request: \"confirm\", rev: $before, udno: true"
refused undo "request: \"confirm\", rev: $before, undo: \"true\""
refused until 'request: "freeze", path: "locks", why: "test", until: 1'
refused fencing_token "request: \"break\", $a, fencing_token: \"1\""
refused revision 'request: "tag", name: "v1", revision: 1'
refused readonly 'request: "token-create", name: "ci", readonly: true'
refused path "request: \"account-put\", account: \"ci\", create: true, uid: 1, gid: 1, $a"
refused allow 'request: "allow", host: "h1", allow: "config"'
refused observer 'request: "invite", observer: true'
refused dir 'request: "quota", dir: "config", files: 1000'
refused dry_run 'request: "checkpoint", dry_run: true'
sync_host "$(host 1)"
is "$(rev 1)" "$before" "none of these requests wrote anything"
ok "the timed change can still be rolled back" quiet gov confirm --undo "$app/timed"
python3 -Sc '
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.stdin.buffer.read())
s.makefile().readline()
' "$(state 1)/control" <<< '{"request": "tag", "name": "old", "rev": '"$before"', "job": "cron"}'
ok "a request in the released form may still have extra keys" test -e "$(host 1)/.gov/rev/old"

echo 2 > "$app/a"
setfattr -n gov.approve -v 1 "$app"
before=$(rev 1)
quiet as_user 7001 5000 gov rollout "$app/a" - --rings all --manual --detach <<< 3
ok "an approval starts a rollout" quiet gov approve --mount "$(host 1)" 1
ok "--manual pauses even if the only ring is all" wait_for 10 state_is 1 app paused
setfattr -x gov.approve "$app"
for path in app app/a; do
	nok "a restore of $path fails during the rollout" \
	    quiet gov restore --to "$before" "$(on 1 $path)"
	said '*rollout --abort*' "and gives the next step"
done
refused ring "request: \"rollout-promote\", id: $(field 1 app .id), ring: 5"
ok "the rollout is aborted" quiet gov rollout --abort "$app"
is "$(gov proposals --mount "$(host 1)" --all --json | jq -c '[.state, .rev]')" \
    '["rolled_back",null]' "its proposal does not count as applied"
ok "a restore works again" quiet gov restore --to "$before" "$app"
mkdir "$tmp/new"
echo 1 > "$tmp/new/b"
cp -rT "$app" "$tmp/new"
quiet gov rollout "$app" "$tmp/new" --rings all --manual --detach
said "*create new files with 'gov put'*" "a rollout of a new file gives the next step"

setfattr -n gov.check -v json "$app"
nok "a validator rejects a write" quiet as_user 7001 5000 tee "$app/a" <<< '{'
for reader in 'gov why' 'getfattr -n gov.error'; do
	read -ra words <<< "$reader"
	for uid in 0 7001; do
		quiet as_user $uid 5000 "${words[@]}" "$app/a"
		said '*rejected by validator json*' "$reader shows the output to uid $uid"
	done
	quiet as_user 7002 5000 "${words[@]}" "$app/a"
	said '*only that user and root*' "$reader hides it from other users"
done
done_testing
