#!/usr/bin/env bash
# S1: content that a save has failed to replace gets no new readers on that host, whoever asks.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
SAFETY_HOSTS=2
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3

# after STEPS: prints the result of the last step, and the file's mode.
after() {
	python3 "$GOV_SRC/tests/safety/chmod_after_refusal.py" "$config/$tap_n" \
	    "$(host 2)/config/$tap_n" "$1" "$GOV_SRC/examples/cluster" "$DIR" restart 1
}
refuses() { is "$(after "$1; c chmod f 644")" 'EBUSY 640' "S1: a chmod fails after $2"; }
allows() { is "$(after "$1; c chmod f 644")" 'ok 644' "it succeeds after $2"; }
synced='a open 0 f wt; a write 0 -; a fsync 0'
rejected='a save f wt x -'
begun='a open 0 f wt; a write 0 1'

refuses "$rejected" 'a failed close'
refuses "$synced" 'a failed fsync'
refuses 'a open 0 f wt; a write 0 x; a flock 0 ex; a flock 0 un; a close 0' 'a failed unlock'
refuses 'a open 0 f wta; c save f wa 14 -' 'a refused truncation'
refuses "$synced; reload; a close 0" 'a reload'
refuses "a unlink f; ${synced/wt/wct}; a close 0" 'the file was put back'
refuses 'a save p wc x -; a unlink f; a rename p f' 'a refused rename'
refuses "$rejected; r save f wa 1 -" "another host's append"
refuses 'a open 0 f wt; r save f wa 1 -; a close 0' 'a truncation has yielded to an append'
refuses 'a open 0 f u; a read 0; r save f wa 1 -; a write 0 1; a close 0' 'a conflict with one'
refuses "$begun; a kill" 'a kill'
refuses "$begun; r save f wa 1 -; a kill" 'an append and a kill'
refuses "$begun; a fsync 0; a pwrite 0 x 0; a close 0" "a failure to replace the writer's own save"
refuses "$rejected; c sync f" 'a sync that reports the rejection'
allows "$rejected; c sync f; c sync f" 'a second sync'
allows "$rejected; c save f wt 1 -" 'a new save'
allows "$rejected; r save f wt 99999991 -" "another host's save, even one that extends the content"
allows "$begun; r save f wt 2 -; a kill" 'a kill, if another program has saved meanwhile'
allows 'a open 0 f wt; a write 0 x; c save f wt 2 -; a close 0' 'a rejection in that case'
allows 'a open 0 f u; a read 0; r save f wt 2 -; a ftruncate 0 0; a write 0 1; a close 0' \
    'a conflict with that save'
allows "$rejected; c unlink f; c save f wc 1 -" 'the file was deleted and created again'
is "$(after 'a open 0 f wt; a+ chmod f 644; r save f wa 1 -; a close 0')" 'ESTALE 640' \
    'S1: a truncation with a wider mode does not yield to an append'
is "$(after 'a open 0 f wt; r save f wa 1 -; a+ setfacl f 4')" 'EBUSY 640' \
    'S1: nor does one that a setfacl commits'
is "$(after "a chown f 1 1; $synced; a+ chown f 0 0")" 'ok 640' \
    "a chown to root:root succeeds while its parent's refused save is open"
is "$(after "$rejected; r chmod f 644")" 'ok 644' 'the limit: another host does not know the failure'

# Each user gets as much of the cause as that user may see.
fresh team && mkdir "$d/app" && f=$d/app/f
gov attr "$d/app" gov.check json > /dev/null
install -m 600 -o 4701 -g 4701 /dev/stdin "$f" <<< '"secret"'
quiet as 4701 4701 sh -c 'echo hunter > "$0"' "$f"
nok 'chmod -R fails' quiet chmod -R go+rX "$d"
for path in "$f" "$d/app" "$d"; do
	like "$(gov why "$path" 2>&1)" "*$f *'sync FILE'*rejected by validator json*" \
	    "gov why names the file, the remedy and the validator's message for ${path#"$config"/}"
done
like "$(as 4701 4701 ./gov why "$d" 2>&1)" '*rejected by validator json*' 'also to the writer'
like "$(as 4702 4702 ./gov why "$d" 2>&1)" '*only uid 4701 and root*' 'but not to another user'
ok 'the log has the file and the remedy' grep -q "content of $f .*'sync FILE'" "$DIR/1/log"
nok 'but no content' grep -q hunter "$DIR/1/log"
install -m 4750 -o 4701 -g 4701 /dev/stdin "$d/app/tool" <<< 1
quiet sh -c 'echo bad > "$0"' "$d/app/tool"
ok 'chown -R root:root is not blocked' chown -R 0:0 "$d"
is "$(stat -c '%u:%g' "$f" "$d/app/tool" | xargs)" '0:0 0:0' 'also for a set-user-ID file'
done_testing
