#!/usr/bin/env bash
# gov rollout with govfsd 0.4.0 and 0.5.0, and while a cluster is upgraded from 0.5.0.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setpriv
need_release cd94baa1
previous=$release
need_release 80862e6f
make_tmp
new=$GOVFSD GOVFSD=$tmp/govfsd
install "$release/govfsd" "$GOVFSD"
reloaders_up 2
wait_for 10 uses_newest_level 1 "$release"
umask 022
cd "$tmp" || exit
app=$(on 1 app)
mkdir work "$app" && echo 0 | tee work/f > "$app/f" && chown 5002 "$app/f"
roll() { quiet gov rollout "$app" work --rings host=h2,all --manual --detach "$@"; }

echo 1 > work/f
ok '0.4.0 takes --delete for a change of content' roll --delete
echo 2 > work/f
roll --replace
like "$?: $(cat out)" '1: *--replace*needs govfs 0.5.0*' 'its refusal of --replace names the option'
quiet gov rollout --abort --own "$app"
echo 0 > work/f && touch work/new
for option in --dry-run --message=new; do
	roll --delete $option
	like "$?: $(cat out)" '1: *--delete*needs govfs 0.5.0*' "and so for a new file, with $option"
done

install "$previous/govfsd" "$GOVFSD"
for i in 1 2; do cluster restart $i; done
wait_for 10 uses_newest_level 1 "$previous"
spawn become 5002 5000 gov reload --name app "$app" -- true
await_states app h1:loaded
roll --delete
ok '0.5.0 replaces a repeated rollout' roll --delete --replace
said '*rolled back*' 'as before'

is_required() { [ "$(field 1 app '.reloaders[].required')" = "$1" ]; }
install "$new" "$GOVFSD"
cluster restart 1
ok "R10: in a mixed cluster, a file's siblings do not count" wait_for 5 is_required false
roll --delete --replace
said '*continuing*' 'the new govfsd continues the rollout'
ok 'both hosts have one digest' wait_for 5 same 1 2
cluster restart 2
ok 'R10: they count after the upgrade' wait_for 10 is_required true
ok 'R11: and the open rollout frees the other names of its directory' touch "$(on 2 app/other)"
wait_for 10 state_is 1 app paused
quiet gov rollout --finish "$app"
is "$(cd "$app" && echo *)" 'f new other' 'it finishes beside them'
reloaders_done
