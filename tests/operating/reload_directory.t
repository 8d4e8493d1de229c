#!/usr/bin/env bash
# gov reload with a directory as its output.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/operating/directories.sh"
need getfacl jq setfacl setpriv
reloaders_up 1
cd "$tmp" || exit
app=$(on 1 app)
mkdir "$app"
echo one > "$app/f"

# once OUTPUT RENDERER [COMMAND [OPTION...]]
reload=(gov reload --name app)
once() {
	quiet "${reload[@]}" --once --output "$1/" --render "$2" "${@:4}" "$app" -- sh -c "${3:-true}"
}
has_only() { [ "$(cat "$1/f") $(versions_of "$1")" = "$2 1" ]; } # OUTPUT CONTENT

# ---- Switching ----
exits 1 'a first output that the command rejects' once o 'echo 1 > f' 'test -e o/f && exit 3'
said '*status 3*' 'was in place for the command'
is "$(find o .o.gov 2> /dev/null)" .o.gov 'and is removed'
ok 'a stopped service accepts one' once o 'echo 1 > f; echo 1 > old' 'exit 113'
like "$(readlink o)" '.o.gov/*' 'the output is a relative link'
ok 'the renderer starts in an empty, private directory' once o \
    'test . -ef "$GOV_CANDIDATE" && test -z "$(ls -A)" && stat -c %a .. > f'
ok 'which replaces the output' has_only o 700
nok 'so a file that it leaves out is deleted' test -e o/old
once o 'echo 1 > f'
for failure in "false|true|" "true|false|" "true|sleep 60|--timeout=3s" \
    'true|true|--check=! grep 2 $GOV_CANDIDATE/f' 'mkfifo p|true|' "ln $tmp/out link|true|" \
    'cd .. && rm -r files && ln -s / files|true|' 'truncate -s 65M big|true|' \
    'while :; do head -c 1M /dev/zero >> big; done|true|'; do
	IFS='|' read -r renderer command option <<< "$failure"
	once o "echo 2 > f; $renderer" "$command" ${option:+"$option"}
	is "$? $(cat o/f) $(versions_of o)" '1 1 1' "the old version stays after: $failure"
done
said '*more than 64 MiB*' 'an endless renderer is stopped at the limit'
once o 'n=$(printf %0200d 0); for i in $(seq 30); do mkdir $n && cd -P $n; done' false
ok 'a rejected version is deleted even beyond PATH_MAX' has_only o 1
mkdir small && mount -t tmpfs -o size=200k,mode=755 none small
once small/o 'echo 1 > f'
exits 1 'a full disk fails the rendering' once small/o 'head -c 1M /dev/zero > f'
ok 'and keeps the old version' has_only small/o 1
umount small
omits SECRET-2 0 "the renderer's standard output is discarded" \
    "${reload[@]}" --once --output o/ --render 'echo SECRET-$((1 + 1))' "$app" -- true

# ---- Identical renderings ----
files='mkdir d; echo 1 > d/f; ln -s d/f f'
is_new_version() {
	local before
	before=$(readlink o)
	once o "$@" && [ "$(readlink o)" != "$before" ]
}
once o "$files"
exec {inside}< o/d
nok 'an identical rendering keeps its version' is_new_version "$files" 'touch ran'
ok 'so a working directory in it survives' holds "/dev/fd/$inside/f" 1
ok 'the command still runs' test -e ran
once o "$files" false
ok 'and its failure removes nothing' has_only o 1
for difference in 'echo 2 > d/f' 'chmod +x d/f' 'ln -sfn d/g f' 'mkdir e' 'mv d/f g'; do
	ok "a new version follows: $difference" is_new_version "$files; $difference"
	once o "$files"
done
ok 'or a new mode' is_new_version "$files" true --mode 400
ok 'or a new owner' is_new_version "$files" true --mode 400 --owner 5001
once o "$files"
echo edited > o/f
once o "$files"
ok 'an edit of the output is undone' has_only o 1

# ---- Permissions ----
access() { (cd "$1/" && stat -c '%n %a %u %g' d d/f x | xargs); }
files="mkdir -m 777 d; echo 1 > d/f; install -m 4777 /dev/null x; ln -s $tmp/ran l; chown 5003 d"
mkdir acl && setfacl -d -m u:5003:rwx acl
once acl/o "$files"
is "$(access acl/o)" 'd 755 0 0 d/f 600 0 0 x 700 0 0' 'files are private, and names are not'
once acl/o "$files" true --mode 640 --owner 5001:5002
is "$(access acl/o)" 'd 755 0 0 d/f 640 5001 5002 x 750 5001 5002' '--mode and --owner apply to files'
is "$(stat -c '%a %u' ran)" '644 0' 'but not through a link'
ok 'the group can read them' quiet as_user 5002 5002 cat acl/o/d/f
nok 'S1: a default ACL gives nobody access' quiet as_user 5003 5003 cat acl/o/d/f
install -d -o 5001 home
user() { quiet as_user 5001 5000 "${reload[@]}" --once --output "$1/" --render "$2" "$app" -- true; }
user home/o 'mkdir d; echo 0 > d/f; chmod 0 d/f d'
ok 'an ordinary user replaces an output' user home/o 'echo 1 > f'
ok 'with its old version' has_only home/o 1

# ---- Locations ----
refused() { once "$1" 'echo 1 > f'; like "$?: $(cat out)" "2: *$2*" "refused: $3"; }
mkdir mine && touch mine/precious file && ln -s mine link
for name in mine file link mine/. mine/..; do refused $name 'not made by a reloader' "$name"; done
refused "$(on 1 out)" FUSE 'an output in the tree'
mkdir -p home/sub {group,world,sticky,granted}/sub
chmod g+w group && chmod o+w world && chmod 1777 sticky && setfacl -m u:5001:rwx granted
for dir in {home,group,world,granted}{,/sub}; do refused "$dir/n" 'another user' "below $dir"; done
ln -s ../mine home/way && ln -s home/sub way && ln -s ../mine sticky/way && chown -h 5001 sticky/way
for dir in home/way way sticky/way; do refused $dir/n 'another user' "through the link $dir"; done
install -d -o 5001 sticky/.n.gov && ln -s ../mine sticky/.l.gov
for name in n l; do refused sticky/$name 'not a directory of this user' "a planted .$name.gov"; done
is "$(find mine home/sub "$(on 1 '')" -name '.*.gov' -o -name precious)" mine/precious \
    'none of these has created or deleted anything'
ok 'a sticky directory is accepted' once sticky/o 'echo 1 > f'
ln -s sticky/sub safe
ok "and so is root's link" once safe/o/ 'echo 1 > f'

# ---- A running reloader ----
start() {
	spawn "${reload[@]}" --output o/ --render "cp $app/f .; sh $tmp/during" "$@" "$app" -- \
	    sh -c 'cat o/f >> runs; while grep -q slow o/f; do sleep 0.1; done; ! grep bad o/f'
	reloader=$!
}
: > during
start
await_states app h1:loaded
echo bad-secret > "$app/f"
await_states app h1:failed
omits secret 1 "S1: a private output's report quotes no command" gov sync --loaded "$app" --timeout 1ms
ok "but the reloader's log does" grep -q bad-secret jobs.log
echo "rm $tmp/during; touch $tmp/during; echo whole > $app/f" > during.new
stop $reloader
echo mixture > "$app/f" && mv during.new during
start
wait_for 5 has_only o whole
omits mixture 0 'a change during the rendering starts the attempt again' cat runs
ok '--once can run beside the reloader' once o "cp $app/f ."
rm -r o .o.gov
echo two > "$app/f"
ok 'a deleted output returns with the next change' wait_for 5 has_only o two
loaded app
for signal in TERM KILL; do
	echo slow > "$app/f"
	wait_for 5 holds o/f slow
	stop -$signal $reloader
	if [ $signal = KILL ]; then
		quiet "${reload[@]}" --once --output o/ --render true "$tmp/no-mount" -- true
	fi
	ok "after SIG$signal, the accepted version returns without govfsd" has_only o two
	echo two > "$app/f"
	start
	await_states app h1:loaded
done
stop $reloader

start --mode 644 --every 1s
echo bad-typo > "$app/f"
await_states app h1:failed
quiet gov sync --loaded "$app" --timeout 1ms
said '*bad-typo*' "a public output's report has the message"
echo two > "$app/f"
loaded app
: > runs
has_rendered_twice() { [ "$(wc -l < timed)" -ge 2 ]; }
echo "echo >> $tmp/timed" > during
wait_for 5 has_rendered_twice
is "$(wc -l < runs)" 0 '--every runs no command for the same files'
echo 'touch another' > during
ok 'but for any other' wait_for 5 test -s runs
stop $reloader

# ---- Executable bits ----
: > runs
spawn "${reload[@]}" "$app" -- sh -c "stat -c %a $app/f >> runs"
for mode in 644 755 640 600; do chmod $mode "$app/f" && wait_for 5 test -s runs && loaded app; done
is "$(xargs < runs)" '644 755 640' 'R9: the executable bit runs a reloader, and other bits do not'
reloaders_done
