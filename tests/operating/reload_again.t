#!/usr/bin/env bash
# When gov reload repeats its work: --every, and the notes of a failing command.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setpriv
reloaders_up 1
cd "$tmp" || exit
app=$(on 1 app)
echo 1 > "$app"
set_to() { echo "$2" > next && mv next "$1"; }
has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
await_two_more() { wait_for 10 has_lines "$1" $(($(wc -l < "$1") + 2)); }

set_to address one
spawn gov reload --name app --every 1s --render 'echo >> renderings; cat address' --output output \
    "$app" -- sh -c 'cat output >> loads; ! grep -q bad output'
await_states app h1:loaded
await_two_more renderings
is "$(xargs < loads)" one 'a timed rendering with the same output runs no command'
set_to address two
ok 'another output is loaded without a change in the tree' wait_for 10 grep -q two loads
await_two_more renderings
echo 2 | gov put "$app"
loaded app
is "$(xargs < loads)" 'one two two' 'a changed source always runs the command'
set_to address bad
ok 'a refused timed output is reported' await_states app h1:failed
ok 'and undone' wait_for 10 holds output two
set_to address two
ok 'the report recovers' await_states app h1:loaded
stop $!
for options in '--every 1s' '--every 0s --render : --output o' '--every 1s --render : --output o --once'; do
	# shellcheck disable=SC2086
	exits 2 "$options is refused" quiet gov reload --name app $options "$app" -- true
done

set_to note starting
: > seen
start() {
	spawn gov reload --name app "$app" -- sh -c \
	    'echo "[$(cat "$GOV_RELOAD_NOTES")]" >> seen; cat note > "$GOV_RELOAD_NOTES"; exit 113'
}
start
await_two_more seen
ok 'a service that is starting has not failed' await_states app h1:pending
set_to note tried
ok 'a service that stays stopped has' await_states app h1:failed
ok 'a retry sees the notes' wait_for 10 grep -qxF '[tried]' seen
: > seen
echo 3 | gov put "$app"
ok 'a change clears them' wait_for 10 grep -qxF '[]' seen
stop $!
: > seen
start
wait_for 10 test -s seen
is "$(head -n 1 seen)" '[]' 'and so does a restart of the reloader'

exits 1 '--once waits for a partition only until its timeout' \
    quiet gov reload --name app --once --timeout 1s "$DIR/1/gov.d/team/config" -- true
said '*waiting for this host to mount the partition*' 'and says so'
reloaders_done
