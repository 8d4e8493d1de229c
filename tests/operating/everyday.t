#!/usr/bin/env bash
# gov explains itself, and the guides' steps for pipelines, environments and access work.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/guide.sh
. "$GOV_SRC/tests/guide.sh"
need_mounts
need flock git script setfacl
patient_up 1
A=$(host 1)
app=$A/config/app
export GOV_STATE=$DIR/1/state
cd "$tmp" || exit
quiet() { "$@" > out 2> err; }
run_on() { bash -ec "$2"; }
placeholders=([/gov/]=$A/)

# ---- Help ----
for pair in get:cat rollback:restore stauts:status aply:apply proposal:proposals; do
	quiet gov "${pair%:*}"
	like "$?: $(cat err)" "2: *did you mean 'gov ${pair#*:}'?" "a suggestion for ${pair%:*}"
done
for word in '' frobnicate "$(printf %0999d 0)"; do
	quiet gov "$word"
	like "$?: $(cat err)" "2: *see 'gov --help'" "no suggestion for '${word:0:10}'"
done
quiet gov apply -m 'release 1' . "$app"
like "$?: $(cat err)" '2: *-m means --merge*--message*' 'apply -m TEXT names the right option'
like "$(gov help rollout)" '*--health-check CMD*-u, --until CMD*same as --health-check*' \
    'help leads with the standard name'
like "$(gov help freeze)" '*--message TEXT*-m, --why TEXT*' 'the older name keeps its letter'

mkdir "$A/config/ruled"
quiet gov attr "$A/config/ruled" gov.aprove 1
like "$?: $(cat err)" '1: *unknown*gov.approve*' 'the error for a mistyped rule lists the rules'
n=0
while read -r line; do
	[[ $line == *--remove* ]] || mkdir "$A/config/$((++n))"
	[[ $line != *--remove* ]] || gov attr "$A/config/$n" gov.approve 1
	line=${line/sre/root}
	ok "the example works: ${line%% #*}" run_on a "${line/DIR/$A/config/$n}"
done < <(gov help attr | grep 'gov attr DIR')
exits 9 'help alone sets up approval' quiet gov put "$A/config/2/file" <<< text

# ---- A pipeline ----
mkdir -p repo/app
echo 1 > repo/app/limit
cd repo || exit
git init -q && git add . && git -c user.name=ci -c user.email=ci@example.org commit -qm first
drift() { quiet gov apply --delete --dry-run --exit-code "$@" app "$app"; }
exits 10 'a missing directory is drift' drift
follow changes.md 'Deploy without a rollout'
echo 2 > "$app/limit"
exits 10 'an edit is drift' drift
exits 10 'also with --json' drift --json
exits 0 'but only with --exit-code' quiet gov apply --dry-run app "$app"
exits 2 'which needs --dry-run' quiet gov apply --exit-code app "$app"
is "$(cat "$app/limit")" 2 'none of these changed the file'
follow changes.md 'Deploy without a rollout'
exits 0 'a deployment repairs the drift' drift
gov attr "$app" gov.check json
echo '{' > app/limit
exits 1 'an invalid file is a failure, not drift' drift
cd "$tmp" || exit

# ---- Progress ----
on_terminal() {
	: > screen
	TERM=xterm script -qec "$1" /dev/null > screen < /dev/null &
}
echo 3 > repo/app/limit
for command in "apply repo/app $app" "restore $app"; do
	quiet gov debug fault wal_sync_hold 1
	on_terminal "gov $command"
	ok "${command%% *} shows progress" wait_for 3 grep -q 'waiting for the commit (' screen
	quiet gov debug fault wal_sync_hold 0
	ok 'and succeeds' wait $!
	ok 'its result replaces the progress line' grep -qF $'\r\e[K'"$app: " screen
done
exec 9> "$A/locks/l"
flock 9
quiet gov lock --timeout 1ms "$A/locks/l" true 9>&-
is "$(wc -l < err)" 1 'a script gets only the error of a lock timeout'
on_terminal "gov lock $A/locks/l true" 9>&-
ok 'a terminal is told who holds the lock' wait_for 3 grep -q 'waiting.*host=h1' screen
flock -u 9
ok 'and the waiter gets the lock' wait $!
exec 9>&-

# ---- Other tasks of the guides ----
follow changes.md 'Configure each environment' 1
is "$(cat "$A/config/shop/current/limits")" max=10 'a host without a label reads staging'
follow changes.md 'Configure each environment' 2
is "$(cat "$A/config/shop/prod/limits")" max=10 'staging is promoted'

gov account add anna --uid 2001 --no-password
install -o 2001 -m 600 /dev/null "$A/config/shop/hers"
setfacl -R -m u:2001:rwX,d:u:2001:rwX "$A/config/shop"
gov attr "$A/config/shop" gov.approve 1
export GOV_MESSAGE='break-glass: anna has left'
for block in 1 2; do follow teams.md "Remove a person's access" $block; done
omits ': ?2001' 0 'she has no file and no ACL entry' getfacl -Rnp "$A/config"
omits anna 0 'and no account' gov account list
done_testing
