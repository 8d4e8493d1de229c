#!/usr/bin/env bash
# With a URL, a token gets no more than its account, its paths and its read-only flag allow:
# through each route of gov's transport (access.py), and through each command.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need jq setfacl
patient_up 1
URL=$(cluster web 1 | cut -d/ -f1-3)
M=$(host 1) OUT=$(host 1)/config/out IN=$(host 1)/config/team/in
export GOV_STATE=$DIR/1/state
cd "$tmp" || exit

# Everything that only root may know contains the word SECRET.
mkdir -m 700 "$OUT" "$M/status/hidden"
mkdir -p "$OUT/gated" "$OUT/many" "$IN/gated" copy empty
touch empty/file
for name in file roll timed SECRETgone; do echo SECRET1 > "$OUT/$name"; done
for n in {1..300}; do echo "$n" > "copy/SECRET$n"; done
gov apply copy "$OUT/many" > /dev/null
chmod 600 "$OUT/many/SECRET1"
setfacl -m g:78:rx "$OUT"
OLD=$(rev 1)
echo SECRET2 | gov put -m SECRETmessage "$OUT/file"
CHANGE=$(rev 1)
gov rm "$OUT/SECRETgone"
gov attr "$OUT/file" user.SECRET 1
gov attr "$OUT" gov.check 'SECRET*.json: json'
gov attr "$OUT/gated" gov.approve 2
gov attr "$M/config/team" gov.check '*.json: json'
PROPOSAL=$(echo SECRET | gov put --json "$OUT/gated/SECRETnew" 2> /dev/null | jq .proposal)
TRIAL=$(echo SECRET2 | gov put --print-rev --confirm 1h "$OUT/timed" 2> /dev/null)
echo SECRET2 | gov rollout --rings all --manual --detach "$OUT/roll" - > /dev/null
ROLLOUT=$(gov rollout --json | jq '.rollouts[0].id')
gov ttl "$M/status/hidden" 1h
echo SECRET > "$M/status/hidden/one"
gov reload --name SECRETreloader "$OUT/file" -- true 2> /dev/null &
gov sync --loaded --timeout 2m "$OUT/file" > /dev/null
ln -s ../../out "$IN/link"

add_account ci 3001 --path "$IN"
add_account stranger 3002
chown -R 3001 "$IN"
gov attr "$IN/gated" gov.approve 1
declare -A tokens=(
	[root]=$(gov token create root)
	[scoped]=$(gov token create scoped --path "$IN")
	[read_only]=$(gov token create reader --read-only)
	[stranger]=$(gov token create stranger --account stranger)
	[ci]=$(gov token create ci --account ci)
	[ci_read_only]=$(gov token create ci-reader --account ci --read-only)
	[metrics]=$(gov token create metrics --metrics)
	[revoked]=$(gov token create revoked)
)
gov token revoke revoked
export URL M IN OUT OLD CHANGE PROPOSAL TRIAL ROLLOUT
# as NAME COMMAND: this shell is root on the host, which must not help the token.
as() { GOV_URL=$URL GOV_API_TOKEN=${tokens[$1]} timeout 120 bash -o pipefail -c "$2" 2>&1; }

# ---- Each command, outside of what the token allows ----

# Each line shows a secret to root.
cat > reads <<'END'
gov cat $OUT/file
gov cat $IN/link/file
gov cat $IN/../../out/file
gov ls $OUT/many
gov access show $M/config
gov access grant -n @77 read $OUT
gov ls -r $M/config
gov attr $OUT/file
gov watch --since $OLD --count 1 $M/config
gov log $OUT
gov log
gov show $CHANGE
gov diff $OLD $OUT
gov diff $OLD
gov blame $OUT/file
gov restore -n --to $OLD $OUT/file
gov apply -n --delete empty $OUT/many
VISUAL=cat gov edit $OUT/file
gov proposals $PROPOSAL
gov rollout --status $OUT/roll
gov services hidden
gov sync --loaded --json --timeout 1s $OUT/file
END
cat > writes <<'END'
echo x | gov put $OUT/file
echo x | gov put $IN/link/file
echo x | gov put $OUT/gated/new
VISUAL='sed -i s/2/3/' gov edit $OUT/file
gov apply copy $OUT/gated
gov mkdir $OUT/new
gov access grant @77 read $OUT
gov access revoke @78 $OUT
gov rm $OUT/file
gov attr $OUT/file user.note x
gov attr --mode 777 $OUT
gov restore --to $OLD $OUT/file
gov undelete $OUT/SECRETgone
gov proposals --comment x $PROPOSAL
gov approve $PROPOSAL
gov reject -m no $PROPOSAL
gov confirm --rev $TRIAL
gov confirm --undo --rev $TRIAL
echo x | gov rollout --rings all --wait 1s $OUT/file -
gov rollout --health-check true $OUT/roll
gov rollout --promote $OUT/roll
gov rollout --abort $OUT/roll
gov services hidden --disable one
END
describe_state() {
	rev 1
	gov rollout --json | jq -c '.rollouts[] | [.state, .checker]'
	gov proposals --json "$PROPOSAL"
	gov status --json | jq -c '[.trials[].rev]'
}
before=$(describe_state)
while IFS= read -r line <&3; do
	like "$(as read_only "$line")" '*SECRET*' "root's read-only token sees it: $line"
	is "$(for who in scoped ci stranger; do as "$who" "$line"; done | matching SECRET)" '' \
	    "other tokens do not: $line"
done 3< reads
while IFS= read -r line <&3; do
	is "$(for who in scoped read_only stranger; do as "$who" "$line" > out; echo $?; done |
	    xargs)" '1 1 1' "each token is refused: $line"
done 3< writes
for line in 'gov status' 'gov health' 'gov sync --all' 'gov log members' 'gov watch $OUT' \
    'gov rules $OUT/file' 'gov diff $OLD'; do
	like "$(as scoped "$line")" '*allowed paths*' "a token with paths is refused: $line"
done
is "$(as read_only 'gov log members')" "$(gov log members)" "root's token reads the members' log"
like "$(as stranger 'gov log members')" '*only root*' 'an account cannot act as root'
like "$(as revoked 'gov cat $IN/none')" '*unknown, expired or revoked*' 'a revoked token is refused'
is "$(describe_state)" "$before" 'none of these changed anything'

# ---- Inside of it ----

while IFS=' ' read -r want line <&3; do
	as ci "$line" > out
	is $? "$want" "an account with one path can run: $line"
	! grep 'allowed paths' out >&2 || result 1 "without a complaint: $line"
done 3<<'END'
0 gov mkdir -p $IN/a/b
0 echo 1 | gov put config/team/in/a/f
0 VISUAL='sed -i s/1/2/' gov edit $IN/a/f
0 mkdir -p new && echo 3 > new/f && gov apply --delete new $IN/a
0 gov cat $IN/a/f | grep -x 3
0 gov ls -r $IN | grep -x a/f
0 gov attr $IN/a/f user.note x
0 gov log --since 1h --json | jq -se 'map(.user) | index("ci")'
0 gov show | grep user.note
0 gov diff $CHANGE $IN | grep -x +3
0 gov blame $IN/a/f | grep ci
0 gov rm $IN/a/f && gov undelete $IN/a/f
0 echo 4 | gov put $IN/a/f && gov restore $IN/a/f && gov cat $IN/a/f | grep -x 3
0 gov rules $IN/gated/f | grep -c 'gov.approve = 1\|of config/team;' | grep -x 2
9 echo 1 | gov put $IN/gated/f
1 gov approve $(gov proposals --json | jq .id)
0 gov reject -m mine $(gov proposals --json | jq .id)
0 gov confirm --rev $(echo 5 | gov put --print-rev --confirm 1h $IN/a/f)
0 gov watch --since $CHANGE --count 1 $IN
0 gov sync
0 gov access grant --public @77 write $IN/a && gov access show $IN | grep @77
0 echo 6 > new/f && gov rollout --rings all --wait 1s --health-check true $IN/a new
0 gov services
END
echo 7 > new/f
as ci_read_only 'gov apply --delete --dry-run --exit-code new $IN/a' > out
like "$?: $(cat out)" '10: *-6*+7*' 'a read-only token can show a diff and detect drift'

gov token create watch --path "$IN" > watcher
gov watch --url "$URL" --api-token-file watcher --state /none "$IN" 2> /dev/null
is $? 2 '--url and --state exclude each other'
gov watch --url "$URL" --api-token-file watcher "$IN" > events 2> errors &
watcher=$!
wait_for 10 grep -q watching errors
mkdir "$OUT/SECRETdirectory" "$IN/seen"
wait_for 10 grep -q seen events
gov token revoke watch
wait "$watcher"
like "$?: $(cat errors)" '1: *revoked*' 'U3: revoking the token ends its watch'
is "$(matching SECRET events)" '' 'the watch saw nothing outside of its paths'

for name in "${!tokens[@]}"; do export "TOKEN_$name=${tokens[$name]}"; done
run_actors remote/access.py
done_testing
