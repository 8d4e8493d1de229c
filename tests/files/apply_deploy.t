#!/usr/bin/env bash
# gov apply --delete as a deployment: the order of events, submodules, scripts and long pipes.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need git inotifywait setfacl setpriv tar
reloaders_up 1
umask 022
cd "$tmp" || exit
app=$(on 1 app)
deploy() { quiet gov apply --delete "${1:-work}" "$app"; }

# ---- the order of one revision ----
mkdir -p work/{v1,private} && touch work/v1/f work/private/f && ln -s v1 work/current
deploy
spawn sh -c "exec inotifywait -m -e create,delete --format %e:%f $app >> events 2> watching"
wait_for 5 grep -qs established watching
order() { # COMMAND...
	: > events
	quiet "$@"
	gov sync "$app" > /dev/null && mkdir "$app/end" && rmdir "$app/end"
	wait_for 5 grep -q DELETE.*end events
	sed '/:end$/d; s/,ISDIR//; s/CREATE:/+/; s/DELETE:/-/' events | xargs
}
first=$(rev 1)
mv work/v1 work/v2 && ln -sfn v2 work/current
is "$(order deploy)" '+v2 -current +current -v1' \
    'a replaced link comes after the additions, and before the removals'
is "$(order gov restore --to "$first" "$app")" '+v1 -current +current -v2' 'also in a restore'
chmod 700 "$app/private"
deploy
is "$(order gov restore --with-access --to "$first" "$app")" '-current +current +v1 -v2' \
    "a revision that changes a directory's access keeps the commit's order"
deploy
mv work/v2 work/ready
is "$(order deploy)" '-v2 +ready' 'so does one without a replaced link, for watchers of a last file'

# ---- submodules ----
export HOME=$tmp GIT_CONFIG_NOSYSTEM=1
printf '[user]\nname=t\nemail=t\n[protocol "file"]\nallow=always\n' > .gitconfig
commit() { git -C "$1" add -A && git -C "$1" commit -qm change; }
git init -q shared && echo rule > shared/rule && commit shared
git init -q repo && mkdir -p repo/app/conf.d && touch repo/app/{main,conf.d/a}
for path in app/shared vendor/conf.d; do git -C repo submodule -q add "$tmp/shared" $path; done
commit repo && git clone -q repo job && deploy repo/app
exits 1 '--delete refuses a submodule that is not checked out' deploy job/app
said '*app/shared*git submodule update*' 'and names the remedy'
exits 1 'so does a rollout' quiet gov rollout --delete "$app" job/app --rings all --wait 1s
exits 1 'and a git archive' \
    quiet env -C job sh -c "git archive HEAD:app | gov apply --delete - $app"
ok 'its files stay' test -e "$app/shared/rule"
whole=$(on 1 whole)
mkdir "$whole" && quiet gov apply --delete repo "$whole"
git -C repo archive HEAD | quiet gov apply --delete - "$whole"
said '*git submodule update*' "an archive's own .gitmodules counts outside the checkout"
rm repo/app/conf.d/*
ok 'another directory can be emptied, although a submodule has its name' deploy repo/app
is "$(ls "$app/conf.d")" '' 'and is empty'
rmdir job/app/shared
ok 'a submodule can be removed' deploy job/app

# ---- a default ACL ----
rm -r work && mkdir work && touch work/plain && deploy
setfacl -m d:g:5000:rwx "$app"
install /dev/null work/script && install -m 700 /dev/null work/own && deploy
ok 'a default ACL lets a team edit a new script' as_user 5001 5000 sh -c "echo : > $app/script"
ok 'which is executable' as_user 5001 5000 test -x "$app/script"
nok 'a private script stays private' quiet as_user 5001 5000 cat "$app/own"

# ---- long pipes ----
# refuses COMMAND: its output is refused before 100 MB of it have been read
refuses() {
	sh -c "$1" | head -c 100M | quiet gov apply - "$app"
	[ "${PIPESTATUS[*]:1}" = '141 1' ] && grep -q 'limit for one commit' out
}
mkdir large && for i in $(seq 100); do truncate -s 1M "large/$i"; done
ok 'gov apply - stops reading a tar file at the limit of a change' refuses 'tar -cC large .'
ok 'and a patch' refuses "printf -- '--- a/f\n+++ b/f\n@@ -0,0 +1,99999999 @@\n'; yes +line"
exits 1 'endless padding is an error' quiet gov apply - "$app" < <(cat /dev/zero)
for i in 1 2 3 4 5 6; do seq "$i" 140000 | tee "work/big$i" > "$app/big$i"; done
echo changed > work/plain
set -o pipefail
ok 'a tar file that is larger than that limit can make a small change' \
    eval 'tar -b 4096 -cC work . | quiet gov apply --delete - "$app"'
is "$(cat "$app/plain")" changed 'from anywhere in the file'
mv work a && mkdir b && cp -a a/{plain,script,own} b
ok 'so can a patch' \
    eval '{ git diff --no-index --no-prefix a b || :; } | quiet gov apply -p1 - "$app"'
is "$(cd "$app" && echo *)" 'own plain script' 'that deletes large files'
reloaders_done
