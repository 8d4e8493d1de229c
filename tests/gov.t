#!/usr/bin/env bash
# gov.t: every command of gov on three hosts, as gov(1) promises it.
# What is called through ok and wait_for looks unreachable to shellcheck.
# shellcheck disable=SC2317 source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"

need jq getfattr
need_mounts
patient_up 3
a=$(host 1) b=$(host 2)
rev_of() { getfattr --absolute-names --only-values -n gov.rev "$1"; }

# ---- put, cat ----
ok 'put writes a file' gov put "$a/config/f" <<< one
is "$(gov cat --strict "$b/config/f")" one \
    'what returned on one host is in a strict cat on another'
r=$(rev_of "$a/config/f")
is "$(gov put --print-rev "$a/config/f" <<< two)" $((r + 1)) \
    'put is one revision and prints it'
is "$(gov put --print-rev "$a/config/f" <<< two)" $((r + 1)) \
    'F5: the same bytes again are none'
out=$(gov put --if-rev "$r" "$b/config/f" <<< three)
is "$?" 4 'an old revision is a conflict: exit 4'
is "$out" "conflict: $b/config/f is at revision $((r + 1))" \
    'and it says where the file is now'
is "$(gov put --if-rev "$r" --json "$b/config/f" <<< three | jq -r .error)" \
    conflict '--json says it too'
is "$(gov cat "$b/config/f")" two 'F4: and the other content stays'
exits 0 'the right revision is none' \
    gov put --if-rev $((r + 1)) "$b/config/f" <<< three
gov put --if-rev 0 "$b/config/f" <<< four > "$tmp/out"
is "$?" 4 '--if-rev 0 on a file that is there is a conflict'
before=$(gov sync "$b")
is "$(gov put --if-rev 0 --print-rev "$b/config/g" <<< new)" $((before + 1)) \
    'F2: and makes one that is not, in one revision'
is "$(gov cat --strict "$a/config/g")" new 'with its content'
gov put --if-rev 0 "$a/locks/put" <<< x
is "$(getfattr --absolute-names --only-values -n gov.owner "$a/locks/put")" h1 \
    'T3: as O_EXCL, it takes a name for the session where names are locks'
gov put --if-rev 0 "$b/locks/put" <<< y > "$tmp/out"
is "$?" 4 'and on another host that is a conflict'
gov put --if-rev 3 "$b/config/none" <<< x > "$tmp/out"
is "$?" 4 'a revision of a file that is gone is a conflict'
nok 'and the file is not made' test -e "$b/config/none"
exits 1 'put below a directory that is not there fails' \
    gov put "$a/config/p/q/f" <<< x 2> "$tmp/err"
exits 0 'put -p makes it' gov put -p "$a/config/p/q/f" <<< x
exits 1 'put refuses what is in no govfs' gov put "$tmp/f" <<< x 2> "$tmp/err"
nok 'and does not touch it' test -e "$tmp/f"
before=$(rev 1)
head -c 5000000 /dev/zero > "$tmp/big"
exits 1 'F8: too much is refused' gov put "$a/config/f" < "$tmp/big" 2> "$tmp/err"
head -c 2000000 /dev/zero > "$tmp/big"
exits 1 'F8: more than max_file is refused' \
    gov put "$a/config/f" < "$tmp/big" 2> "$tmp/err"
is "$(cat "$a/config/f") $(rev 1)" "three $before" \
    'F1: of a put that failed half way nothing is committed'
for condition in '' '--if-rev 0' '--if-rev 7'; do
	# shellcheck disable=SC2086
	nok "F2: nor of a file that is not there, put $condition" \
	    gov put $condition "$a/config/new" < "$tmp/big" > "$tmp/out" 2>&1
	ok 'which is not made' wait_for 5 test ! -e "$a/config/new"
done
is "$(gov sync "$a")" "$before" 'by no revision'
is "$(gov cat --json "$a/config/f" | jq -r .content)" three 'cat --json'
printf '\377\0' | gov put "$a/config/bin"
is "$(gov cat --json "$a/config/bin" | jq -r .content_hex)" ff00 \
    'bytes that are no text are hexadecimal in JSON'
exits 1 'cat of nothing fails' gov cat "$a/config/none" 2> "$tmp/err"

# ---- sync ----
echo synced > "$a/config/s"
r=$(gov sync "$b")
ok 'O4: after sync all that was committed before is there' \
    test "$r" -ge "$(rev_of "$a/config/s")"
is "$(cat "$b/config/s")" synced 'and is read by a plain cat'
is "$(gov sync --json "$b" | jq .rev)" "$r" 'sync --json'
is "$(gov sync --state "$(state 3)")" "$r" 'sync --state asks the daemon'

# ---- status ----

# Whom root lets reach the programs and the place of this test.
as_nobody() {
	setpriv --reuid 65534 --regid 65534 --clear-groups "$@"
}
if as_nobody test -x "$GOV"; then
	ok 'status is for everybody' as_nobody "$GOV" status "$b" > "$tmp/out"
	like "$(as_nobody "$GOV" why "$b/config" 2>&1)" \
	    "$b/config: this host has no record*" 'and so is why'
	nok 'debug is not' as_nobody "$GOV" debug metrics "$b" \
	    > "$tmp/out" 2>&1
	nok 'nor what else the daemon keeps' \
	    as_nobody cat "$(state 2)/identity" 2> "$tmp/err"
else
	skip "others can't run $GOV"
fi
agreed() { # on who leads: what follows says how
	leader=$(cluster leader) && st=$(gov status --json "$b") &&
	    jq -e --arg leader "h$leader" '.health == "ok" and
		.leader == $leader and any(.members[]; .role == "leader" and
		    .host == $leader)' <<< "$st" > /dev/null
}
wait_for 10 agreed
is "$(jq -r .health <<< "$st")" ok 'status: health'
is "$(jq -r .leader <<< "$st")" "h$leader" 'status: leader'
is "$(jq -r '[.members[] | select(.role == "leader") | .host] | join(" ")' \
    <<< "$st")" "h$leader" 'status: one member leads'
is "$(jq '.members | length' <<< "$st")" 3 'status: all members'
caught_up() {
	gov status --json "$b" | jq -e '.rev as $r |
	    all(.members[]; .rev == $r and .replayed == $r and .alive)' \
	    > /dev/null
}
ok 'status: applied and replayed revision of every host' \
    wait_for 10 caught_up
like "$(gov status "$b")" 'ok: h2 is *HOST*ROLE*h1*h2*h3*' \
    'status: a line of health, then a table of hosts, sorted'
# A rebuild has replaced the programs of the quickstart's cluster, if that is running.
is "$(gov health "$b" | sed '/^notice: .* was replaced/,+1d')" 'OK: 3 of 3 voters are up' \
    'health: a healthy cluster prints one line'
exits 3 'health: a wrong command line is unknown, not critical' gov health --no-such 2> "$tmp/err"
fault 3 wall_jump_s 100
# shellcheck disable=SC2317
off() { gov health "$b" | grep -q "^clock: h3's clock is .* s ahead of the cluster's"; }
ok 'health: a clock that is apart' wait_for 10 off
fault 3 wall_jump_s 0
# shellcheck disable=SC2317
well() { gov health "$b" > "$tmp/out"; }
ok '(until it is set)' wait_for 20 well

# ---- watch ----
# err is emptied before each: what the one before said is no sign of this one.
: > "$tmp/err"
gov watch -n 8 "$b/config" > "$tmp/seen" 2> "$tmp/err" &
watcher=$!
ok 'watch starts' wait_for 5 grep -q watching "$tmp/err"
mkdir -p "$a/config/w/x"
ok 'W1: watch sees what another host does' \
    wait_for 5 grep -q '^CREATE,ISDIR .*/w/x ' "$tmp/seen"
echo 1 > "$a/config/w/x/f"
ok 'in new directories, too' \
    wait_for 5 grep -q '^CLOSE_WRITE .*/w/x/f ' "$tmp/seen"
is "$(sed -n 's/^CLOSE_WRITE .* //p' "$tmp/seen")" \
    "$(rev_of "$a/config/w/x/f")" 'W2: and prints the revision of the content'
mv "$a/config/w/x/f" "$a/config/w/x/g"
rm "$a/config/w/x/g"
watched() { ! kill -0 "$watcher"; }
ok 'watch -n ends' wait_for 10 watched
is "$(sed "s|$b/config/||; s/ [0-9-]*$//" "$tmp/seen" | tr '\n' ' ')" \
    'CREATE,ISDIR w CREATE,ISDIR w/x CREATE w/x/f MODIFY w/x/f CLOSE_WRITE w/x/f MOVED_FROM w/x/f MOVED_TO w/x/g DELETE w/x/g ' \
    'all of it, in order'
: > "$tmp/err"
gov watch "$b/config" > "$tmp/seen" 2> "$tmp/err" &
watcher=$!
wait_for 5 grep -q watching "$tmp/err"
for i in $(seq 20); do
	mkdir -p "$a/config/new$i/a/b"
	echo "$i" > "$a/config/new$i/a/b/f"
done
all_found() { [ "$(grep -c '^CREATE .*/a/b/f ' "$tmp/seen")" = 20 ]; }
ok 'nothing is missed in a directory just made, and nothing is told twice' \
    wait_for 5 all_found
kill "$watcher"
wait_for 5 watched
: > "$tmp/err"
gov watch --json -n 1 "$b/config/f" > "$tmp/seen" 2> "$tmp/err" &
watcher=$!
wait_for 5 grep -q watching "$tmp/err"
echo seen > "$a/config/f"
wait_for 10 watched
is "$(jq -r '.event, .path' "$tmp/seen" | tr '\n' ' ')" \
    "MODIFY $b/config/f " 'watch --json, of one file'

# The loop of gov(1), whatever the names are.
cat > "$tmp/loop" <<'EOF'
while read -r event path rev; do
	path=$(printf '%b.' "$path")
	path=${path%.}
	[ "$event" != CLOSE_WRITE ] || printf '%s\0%s\0' "$path" "$rev"
done
EOF
names=(plain ' two  blanks ' $'new\nline\n' 'back\slash\0101' $'tab\t' "%s*\$x" -n
    größe $'no\377UTF-8' $'\001\177')
mkdir "$a/config/names"
sync_host "$b"
: > "$tmp/err"
gov watch --escape "$b/config/names" > "$tmp/seen" 2> "$tmp/err" &
watcher=$!
wait_for 5 grep -q watching "$tmp/err"
for name in "${names[@]}"; do
	echo x > "$a/config/names/$name"
	printf '%s\0%s\0' "$b/config/names/$name" \
	    "$(rev_of "$a/config/names/$name")"
done > "$tmp/want"
all_told() { [ "$(grep -c '^CLOSE_WRITE' "$tmp/seen")" = ${#names[@]} ]; }
wait_for 5 all_told
kill "$watcher"
for shell in sh bash; do
	"$shell" "$tmp/loop" < "$tmp/seen" > "$tmp/got"
	ok "watch --escape: a loop in $shell reads any name" \
	    cmp "$tmp/want" "$tmp/got"
done

# ---- why ----
exits 1 'why: exits 1 where nothing is known' \
    gov why "$a/config/bin" > "$tmp/out" 2> "$tmp/err"
ok '... and names the page for that' grep -q 'TROUBLESHOOTING' "$tmp/err"
nok 'a path outside is refused' gov why "$tmp" 2> "$tmp/err"
gov put --if-rev 1 "$a/config/f" <<< x > "$tmp/out"
ok 'why: exits 0 with a sentence after a failure' \
    gov why "$a/config/f" > "$tmp/out"
like "$(cat "$tmp/out")" "$a/config/f: Stale file handle: ?*" \
    'it names path, errno and reason'
is "$(gov why --json "$a/config/f" | jq -r .error)" ESTALE 'why --json'
head -c 2000000 /dev/zero > "$a/config/large" 2> "$tmp/err"
like "$(gov why "$a/config/large")" '*: File too large: ?*' \
    'why a write was too much, of a file not born yet'
gov put "$a/config/larger" < "$tmp/big" 2> "$tmp/err"
like "$(cat "$tmp/err")" "*larger: nothing was changed*max_file*" \
    'put says why by itself'
mkfifo "$a/config/fifo" 2> "$tmp/err"
like "$(gov why "$a/config/fifo")" '*: Operation not permitted: ?*' \
    'why there is no FIFO'
ln -s "$a/config" "$tmp/link"
ok 'why: through a symbolic link to the tree' gov why "$tmp/link/f" > "$tmp/out"

mkdir -m 0750 "$a/config/closed"
echo x > "$a/config/closed/f"
if as_nobody test -x "$GOV"; then
	as_nobody cat "$a/config/closed/f" 2> "$tmp/err"
	ok 'why: what the kernel refuses by modes is told, too' \
	    as_nobody "$GOV" why "$a/config/closed/f" > "$tmp/out"
	like "$(cat "$tmp/out")" \
	    "*$a/config/closed belongs to root *mode 0750: * may not search this directory" \
	    'with the directory that refuses it, and whom'
	chmod 0755 "$a/config/closed"
	like "$(as_nobody "$GOV" why "$a/config/closed/f")" \
	    "*$a/config/closed/f belongs *mode 0644: * may not write it" 'or the file'
	like "$(as_nobody "$GOV" why "$a/config/closed/new")" \
	    "*$a/config/closed belongs *mode 0755: * may not create, *" 'or where there is none'
fi

# ---- debug ----
ok 'debug digest: all hosts are equal' wait_for 10 same 1 2 3
ok 'debug fault sets' fault 2 replay_delay_ms 1
ok 'debug fault lists' grep -qx 'replay_delay_ms 1' \
    <<< "$(gov debug fault --state "$(state 2)")"
ok 'debug fault clears' fault 2 replay_delay_ms 0
ok 'debug fault: after --, a value may be negative' \
    gov debug fault --state "$(state 2)" -- wall_jump_s -1
ok 'and is taken' grep -qx 'wall_jump_s -1' \
    <<< "$(gov debug fault --state "$(state 2)")"
fault 2 wall_jump_s 0
exits 1 'an unknown fault point is refused' fault 2 none 1 2> "$tmp/err"
ok 'debug metrics counts' test "$(metric 1 govfs_commands_applied)" -gt 5
settled() {
	gov debug dump --state "$(state 2)" > "$tmp/out" &&
	    grep -qx 'queued 0' "$tmp/out" && grep -qx 'differences 0' "$tmp/out"
}
ok 'debug dump: kernel and committed tree agree in the end' \
    wait_for 10 settled
exits 2 'debug of what is not is a wrong command line' \
    gov debug everything 2> "$tmp/err"

# ---- what is not there, or makes no sense ----
for command in "lock $tmp/x -- touch $tmp/ran" "ttl $tmp" "sync $tmp" \
    "cat --strict $tmp/err" "elect -m $tmp n -- touch $tmp/ran"; do
	# shellcheck disable=SC2086
	exits 1 "${command%% *}: refuses what is in no govfs" \
	    gov $command > "$tmp/out" 2> "$tmp/err"
	like "$(cat "$tmp/err")" '*: not inside a govfs mount' \
	    'and says so'
done
for name in '' a/b/c ../a a/ /a; do
	exits 2 "elect '$name': is no name" \
	    gov elect -m "$a" "$name" -- touch "$tmp/ran" 2> "$tmp/err"
done
nok 'L1: nothing was run without a lock of the cluster' \
    test -e "$tmp/ran" -o -e "$tmp/x"
for wait in abc -1 1x nan inf; do
	exits 2 "lock --wait=$wait is a wrong command line" \
	    gov lock --wait=$wait "$a/locks/w" -- true 2> "$tmp/err"
done
exec 7> "$a/locks/w"
flock 7
for wait in 0 0.1 0.9999999; do
	exits 4 "lock --wait=$wait gives up" timeout 60 \
	    "$GOV" lock --wait=$wait "$b/locks/w" -- true 2> "$tmp/err"
done
exec 7>&-
exits 2 'a lifetime that is none is a wrong command line' \
    gov ttl "$a/config" 3x 2> "$tmp/err"
like "$(cat "$tmp/err")" '*3x: *a duration*' 'and it says what would be one'
head -c 900000 /dev/zero > "$a/config/long"
exits 1 'cat: what could not be printed is a failure' \
    gov cat "$a/config/long" > /dev/full 2> "$tmp/err"
odd=$a/config/$(printf 'odd\377')
is "$(gov put --json "$odd" <<< x | jq -r .path)" "$a/config/odd?" \
    'a path that is no UTF-8 is shown in JSON'
is "$(gov cat --json "$odd" | jq -r .path,.content)" "$a/config/odd?
x" 'by all commands'
other=$a/config/$(printf 'odd\376')
gov put "$other" <<< y
hex_of() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
is "$(gov cat --json "$odd" "$other" | jq -r .path_hex)" "$(hex_of "$odd")
$(hex_of "$other")" 'and path_hex tells one from the other'
is "$(gov cat --json "$a/config/bin" | jq .path_hex)" null \
    'which a path in UTF-8 has not'
exits 1 'why: such a path has no failure' gov why "$odd" > "$tmp/out" 2> /dev/null
ok 'as it says' grep -aq 'no record of a failed operation' "$tmp/out"
exits 2 'an unknown option is a wrong command line' \
    gov cat --none "$a/config/f" 2> "$tmp/err"
like "$(cat "$tmp/err")" "gov: *--none*" 'of gov, not of cat(1)'

# ---- init ----
ok 'init makes a host' gov init --state "$tmp/s" > "$tmp/out"
exits 1 'init refuses a second time' gov init --state "$tmp/s" 2> "$tmp/err"
like "$(gov init --json --state "$tmp/s2" | jq -r .id)" \
    '????????????????' 'init --json'
ok 'init with a list takes the id from it' gov init --state "$tmp/s3" \
    -c "$tmp/conf" --name x --listen 127.0.0.1:7001 \
    --members x=1f@127.0.0.1:7001,y=2f@127.0.0.1:7002 > "$tmp/out"
like "$(cat "$tmp/s3/identity")" '*member = 000000000000001f*' \
    'and its identity has it'
like "$(cat "$tmp/conf")" '*[[]members]*x = 1f 127.0.0.1:7001*' \
    'and the configuration lists them'
members=a=1f@127.0.0.1:7440,b=2f@127.0.0.1:7441
printf '[host]\nname = a\n' > "$tmp/old.conf"
exits 1 'init refuses a list that the configuration has not' \
    gov init --state "$tmp/s5" -c "$tmp/old.conf" --members "$members" 2> "$tmp/err"
like "$(cat "$tmp/err")" '*old.conf conflicts*--members*move the file away*' 'and says why'
nok 'and makes no host' test -e "$tmp/s5/identity"
printf '[members]\na = 1f 127.0.0.1:7440\nb = 2f 127.0.0.1:7441\n' >> "$tmp/old.conf"
ok 'the same list is right' \
    gov init --state "$tmp/s5" -c "$tmp/old.conf" --members "$members" > /dev/null 2>&1
# Its disk was lost, the configuration was not.
like "$(unshare -m sh -ec 'mount -t tmpfs none /etc; mount -t tmpfs none /var/lib
	mkdir /etc/govfs; cp "$0" /etc/govfs/govfs.conf
	"$1" init > /dev/null; cat /var/lib/govfs/identity' \
	"$tmp/old.conf" "$GOV" 2>&1)" '*member = 000000000000001f*' \
    'init alone makes the host that is configured'
# The service manager, as far as gov knows it.
mkdir "$tmp/bin"
printf '#!/bin/sh\necho "$*" >> "%s"\n' "$tmp/asked" > "$tmp/bin/systemctl"
chmod +x "$tmp/bin/systemctl"
made_with_systemd() {
	PATH=$tmp/bin:$PATH unshare -m sh -ec '
		mount -t tmpfs none /etc; mount -t tmpfs none /var/lib
		mount -t tmpfs none /run; mkdir -p /run/systemd/system
		"$@" > /dev/null' - "$@"
}
ok 'init makes a host under systemd' made_with_systemd "$GOV" init
is "$(cat "$tmp/asked")" '-q is-enabled govfs.service
-q start govfs.service' 'and has it started, if its unit is enabled'
rm "$tmp/asked"
ok 'one elsewhere' made_with_systemd "$GOV" init --state "$tmp/s6"
nok "isn't" test -e "$tmp/asked"
printf '[host]\nlisten = 127.0.0.1:%d\n' "$(free_port)" > "$tmp/kept.conf"
like "$(gov init --state "$tmp/s9" -c "$tmp/kept.conf" 2>&1)" '*new, empty cluster*LOST DISKS*' \
    'init warns where a configuration may have outlived its state'
exits 1 'init refuses a list without this host' gov init --state "$tmp/s4" \
    -c "$tmp/conf4" --name z --members x=1f@127.0.0.1:7001 2> "$tmp/err"
nok 'and leaves nothing' test -e "$tmp/s4" -o -e "$tmp/conf4"
if [ "$(id -u)" = 0 ]; then
	mkdir "$tmp/s7"
	mkdir -m 777 "$tmp/s8"
	chown 65534 "$tmp/s7"
	exits 1 "init keeps no key where somebody else could take it" \
	    gov init --state "$tmp/s7" 2> "$tmp/err"
	like "$(cat "$tmp/err")" '*another user owns this directory*' 'and says so'
	is "$(ls "$tmp/s7")" '' 'and leaves nothing there'
	gov init --state "$tmp/s8" > "$tmp/out"
	is "$(stat -c %a "$tmp/s8")" 755 'and has no others write beside it'
fi

# ---- a daemon that ends before it answers ----

mkdir "$tmp/ends"
python3 - "$tmp/ends" {tap_out}>&- {tap_err}>&- <<'PY' &
import os, socket, sys
s = socket.socket(socket.AF_UNIX)
s.bind(sys.argv[1] + '/new')
s.listen()
os.rename(sys.argv[1] + '/new', sys.argv[1] + '/control')  # the test waits for this name
while True:
    c, _ = s.accept()
    with open(sys.argv[1] + '/asked', 'ab') as f:
        f.write(c.makefile('rb').readline())
    c.close()
PY
ends=$!
wait_for 10 test -S "$tmp/ends/control"
asked() { # COMMAND...: how often
	: > "$tmp/ends/asked"
	gov "$@" --state "$tmp/ends" > "$tmp/out" 2>&1
	echo "$? $(wc -l < "$tmp/ends/asked")"
}
is "$(asked member move h2 127.0.0.1:1)" '5 1' 'what changes something is not asked again'
is "$(asked invite | cut -d' ' -f1) $(grep -c '"invite"' "$tmp/ends/asked")" '5 1' \
    'nor is an invitation, however often it looks first whether that is safe'
like "$(asked status)" '[1-9]* [2-9]' 'what only looks is'
kill "$ends"

# ---- without a majority, changes wait 3 s on one host, 25 s on the others ----
cluster down
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 3000/' "$DIR/1/govfs.conf"
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 25000/' "$DIR"/[23]/govfs.conf
cluster up 3 || bail_out "the cluster does not come up again"
# locked NAME COMMAND...: gov says what it does, and that it ran, in $tmp/NAME
locked() {
	local says=$tmp/$1
	shift
	: > "$says"
	gov "$@" -- echo it ran >> "$says" 2>&1 &
}
flock -F "$a/locks/w" sleep 600 &
holder=$!
wait_for 10 grep -q '^held' "$a/.gov/locks/locks/w"
locked queued lock "$a/locks/w"
wait_for 10 grep -q '^waits' "$a/.gov/locks/locks/w"
for i in 2 3; do
	fault $i net_drop_in -1
	fault $i net_drop_out -1
done
locked suspended lock "$a/locks/x"
alone() { ! gov status --json "$(host "$1")" | jq -e '.leader != ""' >/dev/null; }
wait_for 10 alone 2
wait_for 10 alone 3
gov sync "$b" > "$tmp/sync.mount" 2>&1 &
sync_mount=$!
gov sync --state "$(state 2)" > "$tmp/sync.state" 2>&1 &
sync_state=$!
timeout 300 "$GOV" sync "$(host 3)" > "$tmp/sync.stopped" 2>&1 &
sync_stopped=$!
under_way() { [ "$(metric 3 govfs_parked)" -ge 1 ]; }
wait_for 10 under_way
kill -STOP "$(cluster pid 3)"
readonly_now() { [ "$(head -n 1 "$a/.gov/health")" = readonly ]; }
exits 6 'status: exits 6 on a host that waits for a leader' \
    gov status "$b" > "$tmp/out"
exits 1 'health: that is a warning' gov health "$b" > "$tmp/out"
ok 'O6: without a majority the host becomes readonly' wait_for 20 readonly_now
exits 7 'status: exits 7 on one that refuses changes' gov status "$a" > "$tmp/out"
remedy='start govfsd on the other voters*gov recover --from-this-host?'
like "$(cat "$tmp/out")" "readonly: *$remedy*HOST*" 'and says what to do'
exits 7 'with --json, too' gov status --json "$a" > "$tmp/out"
exits 2 'health: that is critical' gov health "$a" > "$tmp/out"
like "$(cat "$tmp/out")" "CRITICAL: no quorum: h1 *$remedy*" 'with what to do'
is "$(gov cat "$a/config/g")" new 'O6: reading goes on'
exits 1 'O6: writing fails' gov put "$a/config/g" <<< x 2> "$tmp/err"
like "$(cat "$tmp/err")" '*quorum*' 'for lack of a quorum'
ok 'and gov why says why' gov why "$a/config/g" > "$tmp/out"
like "$(cat "$tmp/out")" "*quorum*$remedy" 'in a sentence, and what to do'
exits 1 'sync fails' gov sync "$a" 2> "$tmp/err"
exits 1 'so does cat --strict' gov cat --strict "$a/config/g" 2>> "$tmp/err"
is "$(grep -c '^gov: .* quorum' "$tmp/err")" 2 'and both say why'
locked readonly lock "$a/locks/y"
locked elect elect -m "$a" db
for i in suspended readonly elect; do
	ok "L2: lock waits where no lock can be taken: $i" wait_for 10 \
	    grep -q 'locking is unavailable (.*); waiting' "$tmp/$i"
done
exits 1 'lock -n: does not wait' \
    gov lock -n "$a/locks/w" -- echo it ran > "$tmp/err" 2>&1
exits 1 'lock -w: nor longer than it should' \
    gov lock -w 0.3 "$a/locks/w" -- echo it ran >> "$tmp/err" 2>&1
is "$(grep -c 'locking is unavailable (Read-only file system); run .gov status' \
    "$tmp/err")" 2 'and both say so'

# ---- a daemon that does not answer ----
pid=$(cluster pid 1)
kill -STOP "$pid"
timeout 300 "$GOV" status "$a" > "$tmp/out" 2> "$tmp/err" &
by_mount=$!
exits 1 'O7: a stopped daemon is not waited for for ever' \
    timeout 300 "$GOV" status --state "$(state 1)" 2> "$tmp/err2"
like "$(cat "$tmp/err2")" 'gov: */control: no answer for * s: *restart it' \
    'and gov says what to do'
exits 1 'O7: nor by its mount' wait "$by_mount"
like "$(cat "$tmp/err")" "gov: $a: no answer for * s: *restart it" \
    'with the same words'
kill -CONT "$pid"
like "$(gov status --state "$(state 1)")" '*: h1 is *' \
    'it answers again when it goes on'

# ---- nor does sync ----
exits 1 'O6: sync waits as long as the daemon does, longer than 20 s' \
    wait "$sync_mount"
exits 1 'by its control socket, too' wait "$sync_state"
cat "$tmp/sync.mount" "$tmp/sync.state" > "$tmp/out"
is "$(grep -c '^gov: .*: ' "$tmp/out") $(grep -c 'no answer' "$tmp/out")" '2 0' \
    'and says what it says'
exits 1 'O7: one that has been stopped meanwhile is not waited for' \
    wait "$sync_stopped"
like "$(cat "$tmp/sync.stopped")" \
    "gov: $(state 3)/control: no answer for * s: *restart it" 'as gov says'
kill -CONT "$(cluster pid 3)"

# ---- a majority again ----
cluster kill 2
exits 3 'health on the mount of a dead daemon: unknown' gov health "$b" 2> "$tmp/err"
exits 1 'status on the mount of a dead daemon fails' gov status "$b" 2> "$tmp/err"
like "$(cat "$tmp/err")" '*govfsd is no longer running*' 'and says so'
kill "$holder"
cluster start 2
fault 3 net_drop_in 0
fault 3 net_drop_out 0
for i in queued suspended readonly elect; do
	ok "L2: who waits for a lock goes on: $i" \
	    wait_for 20 grep -qx 'it ran' "$tmp/$i"
done
is "$(cat "$tmp/queued")" 'it ran' 'who was in the queue has heard of nothing'
for i in suspended readonly elect; do
	like "$(cat "$tmp/$i")" "gov: *; waiting
gov: *: locking is available again
it ran" "the others of its end, once: $i"
done

cluster kill 3
health_is() { gov health --json "$a" | jq -e "[.findings[].code] == $1" > /dev/null; }
ok 'health: one that is away, and that no other may go' \
    wait_for 10 health_is '["host-down", "no-spare"]'
exits 1 '(a warning)' gov health "$a" > "$tmp/out"

# ---- a host that is alone from its start on ----
cluster down
impatient 2
cluster start 2
health() { head -n 1 "$(host "$1")/.gov/health"; }
lost_now() { [ "$(health 2)" = lost ]; }
ok 'one that finds nobody is lost' wait_for 10 lost_now
exits 8 'status: exits 8 there' gov status "$b" > "$tmp/out"
done_testing
