#!/usr/bin/env bash
# R5: a step is done on all hosts that it concerns, or withdrawn; and the recipes beside it.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait jq
patient_up 3
servers=()
serve() {
	setsid gov step --serve --state "$(state "$1")" --programs "$DIR/$1/steps" \
	    2>> "$DIR/$1/steps.log" {tap_out}>&- {tap_err}>&- &
	servers[$1]=$!
}
step() { gov step --state "$(state 1)" "$@"; }
did() { cat "$DIR"/[123]/did 2> /dev/null | xargs; }
is_on() { [ "$(step --json "$1" | jq -r ".hosts.$2 | .is + (.then // \"\")")" = "$3" ]; }
for i in 1 2 3; do
	mkdir "$DIR/$i/steps"
	cat > "$DIR/$i/steps/drop" <<-END
	#!/bin/sh
	while [ -e $DIR/$i/hold ]; do sleep 0.05; done
	[ "\$1" != fail$i ] || { echo "no room" >&2; exit 3; }
	echo "$i:\$1" >> $DIR/$i/did
	END
	printf '#!/bin/sh\nrm -f %s\n' "$DIR/$i/did" > "$DIR/$i/steps/drop.undo"
	chmod 755 "$DIR/$i/steps"/*
	serve $i
done
sed -i 's/^\[host\]/&\nlabels = db/' "$(cluster conf 2)"
cluster restart 2
wait_for 5 grep -q db "$(host 1)/nodes/h2/labels"

ok "a step is run" step one --hosts db,host=h3 -- drop 'a b' > /dev/null
is "$(did)" "2:a b 3:a b" "R5: on the hosts that it concerns"
ok "the same again" step one --hosts db,host=h3 -- drop 'a b' > /dev/null
is "$(did)" "2:a b 3:a b" "is done already"
exits 4 "another can't have its name" step one --hosts all -- drop c 2> /dev/null
exits 2 "a path is no program" step x --hosts all -- /bin/true 2> /dev/null
nok "R5: nor is what a host's root hasn't put there" step two --hosts db -- true > "$tmp/said"
like "$(cat "$tmp/said")" "two: withdrawn: h2 has failed: there is no program*" "which is said"

rm "$DIR"/[23]/did
touch "$DIR/2/hold"
step three --hosts all -- drop fail2 > "$tmp/said" &
waiting=$!
wait_for 5 is_on three h1 'done' && wait_for 5 is_on three h3 'done'
rm "$DIR/2/hold"
nok "where one fails" wait $waiting
like "$(cat "$tmp/said")" "*h2 has failed: exit 3: no room*" "its words are kept"
ok "R5: and the others undo it" wait_for 5 is_on three h1 doneundone
wait_for 5 is_on three h3 doneundone
is "$(did)" "" "all of them"

# ---- over restarts of anybody ----

touch "$DIR/3/hold"
gov step --state "$(state 1)" four --hosts all -- drop d > /dev/null &
waiting=$!
wait_for 5 is_on four h3 running
program=$(pgrep -P "${servers[3]}")
{ kill -KILL $waiting "${servers[3]}" "$program"; wait $waiting "${servers[3]}"; } 2> /dev/null
for i in $(cluster leader) 3; do cluster kill "$i"; cluster start "$i"; done
rm "$DIR/3/hold"
serve 3
ok "R5: it is finished though its maker, a host and the leader were killed" \
    gov step --state "$(state 2)" --wait four > /dev/null
like "$(did)" "1:d*2:d*3:d" "everywhere"

rm "$DIR"/[123]/did
kill "${servers[3]}"
nok "a host is missing" step five --within 2s --hosts all -- drop e > "$tmp/said" 2> /dev/null
like "$(cat "$tmp/said")" "*not done in time by h3*h3 *missing" "and is named"
serve 3
step six --hosts host=h3 -- drop f > /dev/null
wait_for 5 is_on five h1 doneundone && wait_for 5 is_on five h2 doneundone
is "$(did)" 3:f "R5: it doesn't do later what was withdrawn"
is "$(step | cut -d : -f 1,2 | xargs)" "five: withdrawn four: finished one: finished six: finished \
three: withdrawn two: withdrawn" "all are listed"
kill "${servers[@]}"

# ---- recipes ----

barrier() { "$GOV_SRC/examples/barrier" "$(host "$1")/config/gate" 3 && echo "$1" >> "$tmp/through"; }
barrier 1 &
one=$!
barrier 2 &
two=$!
are_waiting() { [ "$(find "$(host 3)/config/gate" -type f | wc -l)" = 2 ]; }
wait_for 5 are_waiting
nok "two wait at a barrier for three" test -e "$tmp/through"
barrier 3
wait $one $two
is "$(sort "$tmp/through" | xargs)" "1 2 3" "then all go on"

queue() { "$GOV_SRC/examples/queue" "$(host "$1")/config/jobs" "${@:2}"; }
for n in $(seq 12); do queue $((n % 3 + 1)) put <<< "$n"; done
nok "a job that fails" queue 1 take false
work() { for _ in 1 2 3 4; do queue "$1" take tee -a "$tmp/taken.$1" > /dev/null; done; }
work 1 &
one=$!
work 2 &
two=$!
work 3
wait $one $two
is "$(sort -n "$tmp"/taken.* | xargs)" "$(seq 12 | xargs)" "stays; each is taken from a queue once"
ok "in their order" sort -n -c "$tmp/taken.3"
done_testing
