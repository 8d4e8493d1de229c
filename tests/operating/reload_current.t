#!/usr/bin/env bash
# A reloader runs its command when the service lacks something, and only then.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setpriv
reloaders_up 1
app=$(on 1 app)
mkdir -p "$app"/{r1,r2} "$tmp/etc"
echo one > "$app/r1/f"
echo two > "$app/r2/f"
ln -s r1 "$app/current"

# start PATH [OPTION...]: the command appends PATH/f to $tmp/loads, and waits while $tmp/busy exists
start() {
	: > "$tmp/loads"
	spawn gov reload --name app "$@" -- sh -c "cat $1/f >> $tmp/loads
	    while [ -e $tmp/busy ]; do sleep 0.05; done"
	pid=$!
	loaded app
}
loads_are() { [ "$(xargs < "$tmp/loads")" = "$1" ]; }
has_loaded() { is "$(loaded app && xargs < "$tmp/loads")" "$@"; }

# ---- links ----

ln -s "$app/current" "$tmp/absolute"
ln -s ../absolute "$tmp/etc/app"
start "$tmp/etc/app"
ln -sfn r2 "$app/current"
has_loaded 'one two' 'R9: a switch behind local links is loaded'
ln -sfn "$app/r1" "$tmp/etc/app"
ok 'so is a switch of a local link' wait_for 15 loads_are 'one two one'
ln -s "$tmp/etc" "$app/r1/outside"
ok 'a link that leaves the tree gets a warning' \
    wait_for 5 grep -q 'link /config/app/r1/outside leads out' "$tmp/jobs.log"
stop $pid
rm "$app/r1/outside"

cp -r "$app/r2" "$app/next"
cp -r "$app/r1" "$app/live"
spawn env -C "$app/live" gov reload --name app . -- cp "$app/live/f" "$tmp/copy"
loaded app
mv "$app/live" "$app/old"
mv "$app/next" "$app/live"
ok 'a relative path keeps its meaning when the directory is replaced' \
    wait_for 5 holds "$tmp/copy" two
stop $!

# ---- what counts as a change ----

dir=$app/r1
start "$dir" --render 'echo same' --output "$tmp/rendered"
echo swap | tee "$dir"/{.f.swp,.f.swx,'#f#'} > /dev/null
ln -s user@host.1 "$dir/.#f"
has_loaded one "editors' files cause no reload"
rm "$dir"/{.f.swp,.f.swx,'#f#','.#f'}
has_loaded one 'nor does their removal'
touch "$tmp/busy" "$dir/.f.disabled"
ok 'a hidden flag does' wait_for 5 loads_are 'one one'
echo swap > "$dir/.f.swp"
rm "$tmp/busy"
has_loaded 'one one' 'a swap file does not disturb a running reload'
echo certificate | gov put "$dir/cert.pem"
has_loaded 'one one one' 'a new certificate is loaded, although the output is the same'
stop $pid

start "$dir" --check "! grep bad $dir/f && touch $tmp/checked &&
    while [ -e $tmp/hold ]; do sleep 0.05; done"
rm "$tmp/checked"
touch "$tmp/hold"
echo good | gov put "$dir/f"
wait_for 5 test -e "$tmp/checked"
echo bad | gov put "$dir/f"
rm "$tmp/hold"
await_states app h1:failed
ok 'a save during the check does not reach the command unchecked' loads_are one
echo one | gov put "$dir/f"
stop $pid

rm -f "$tmp/copy"
spawn gov reload --name app --check "date +%N | gov put $dir/clock" "$dir" -- \
    cp "$dir/f" "$tmp/copy"
ok 'files that change during every check are still loaded' wait_for 30 test -s "$tmp/copy"
stop $!

start "$dir" --min-interval 1h
echo flap | gov put "$dir/f"
nok '--min-interval holds a change back' quiet gov sync --loaded "$dir" --within 1s
echo one | gov put "$dir/f"
has_loaded one 'and a flap within it causes no reload'
stop $pid
start "$dir" --min-interval 1s
echo two | gov put "$dir/f"
has_loaded 'one two' 'a lasting change is loaded after it'
stop $pid

# ---- restarts ----

start "$dir"
cluster restart 1
echo three | gov put "$dir/f"
has_loaded 'two three' 'a restart of govfsd that keeps the mount causes no reload'
cluster kill 1
cluster start 1
ok 'R9: after a new mount, the service loads its files again' \
    wait_for 30 loads_are 'two three three'
cluster ready 60

touch "$tmp/busy"
echo four | gov put "$dir/f"
wait_for 5 grep -q four "$tmp/loads"
kill -USR2 $pid
rm "$tmp/busy"
ok 'SIGUSR2 ends the reloader' wait $pid
like "$(tail -n 1 "$tmp/jobs.log")" '*loaded revision*' 'after its command has finished'
ok 'R10: and keeps its report' await_states app h1:dead
start "$dir"
is "$(states app)" h1:loaded 'which the next process takes over'
stop $pid

cat > "$tmp/remount" <<-END
echo run >> $tmp/runs
for action in kill start; do setsid $GOV_SRC/examples/cluster $DIR \$action 1; done
END
spawn gov reload --name app --timeout 5m "$dir" -- sh "$tmp/remount"
pid=$!
has_run() { [ "$(wc -l < "$tmp/runs")" -ge "$1" ]; }
has_settled() { has_run 3 || states_are app h1:loaded; }
wait_for 30 has_run 2
wait_for 30 has_settled
nok 'a command that remounts the tree is repeated only once' has_run 3
cluster ready 60
stop $pid

count() { gov sync --loaded "$app" --within 1ms --json 2> /dev/null | jq '.reloaders | length'; }
has_16() { [ "$(count)" = 16 ]; }
for i in {1..16}; do spawn become 5001 5000 gov reload --name "r$i" "$dir" -- true; done
wait_for 30 has_16
exits 1 "R9: a user's 17th reloader refuses to start" \
    quiet as_user 5001 5000 timeout 60 gov reload --name r17 "$dir" -- echo running
said '*too many reloaders*' 'and says why'
omits running 0 'before it runs its command' cat "$tmp/out"
reloaders_done
