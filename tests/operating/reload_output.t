#!/usr/bin/env bash
# The output file of gov reload: failures, stopped services, permissions, and --once.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setfacl setpriv unshare
reloaders_up 1
umask 022
A=$(host 1) app=$(on 1 app) out=$tmp/rendered
mkdir "$app"
echo one > "$app/f"
render=(--render "cat $app/f" --output "$out")

# once STATUS [OPTION...]: STATUS is that of the command
once() { quiet gov reload --name app --once "${render[@]}" "${@:2}" "$app" -- sh -c "exit $1"; }
exits 1 '--once fails with its command' once 1
nok 'a first output that the command rejects is removed' test -e "$out"
ok '--once succeeds for a stopped service' once 113
ok 'whose output stays' holds "$out" one
echo two > "$app/f"
once 7
ok 'after any other failure, the old output is put back' holds "$out" one
inode=$(stat -c %i "$out")
exits 1 'a check that exits with 113 has failed' once 0 --check 'exit 113'
is "$(stat -c %i "$out")" "$inode" 'and the output was not touched'
is "$(states app) $(matching gov- <(ls -A "$tmp"))" ' ' '--once leaves no report and no candidate'

spawn gov reload --name app "${render[@]}" "$app" -- sh -c "test -e $tmp/running || exit 113"
ok 'R9: a stopped service has not loaded anything' await_states app h1:failed
quiet gov sync --loaded "$app" --within 1ms
said '*the service is stopped*' 'the report says why'
ok 'it gets the current output' holds "$out" two
ok '--once can run beside the reloader' once 0
touch "$tmp/running"
ok 'once the service runs, the report follows' loaded app
stop $!

# first DESCRIPTION EXPECTED [OPTION...]
permissions() { once 0 "$@" && stat -c '%a %u %g' "$out"; }
first() { rm -f "$out"; is "$(permissions "${@:3}")" "$2" "$1"; }
first 'public sources give the usual mode' '644 0 0'
install -m 600 /dev/null "$app/.f.swp"
setfacl -m g:5000:rwx "$app"
first 'also with a swap file, and an ACL that only adds access' '644 0 0'
setfacl -m u:5001:- "$app/f"
first 'S1: an ACL that denies access makes a new output private' '600 0 0'
said '*private*--mode*' 'which is explained'
setfacl -b "$app/f"
chmod 750 "$(on 1 '')"
first 'S1: so does a directory on the way' '600 0 0'
chmod 755 "$(on 1 '')"
first 'S1: and a file that appears during rendering' '600 0 0' \
    --render "test -e $app/key || install -m 600 /dev/null $app/key"
first '--owner alone keeps it private' '600 5001 0' --owner 5001
first '--mode and --owner decide' '640 0 5000' --mode 640 --owner root:5000
is "$(permissions)" '640 0 5000' 'an existing output keeps them'
is "$(permissions --mode 0604)" '604 0 5000' 'unless an option is given'
is "$(permissions --owner :root)" '604 0 0' 'which changes nothing else'
for mode in 8 1777 -1 u+r; do exits 2 "--mode $mode is refused" once 0 --mode=$mode; done
exits 1 'so is an unknown owner' once 0 --owner no-such-user
exits 2 'and --mode without an output' quiet gov reload --name a --mode 600 "$app" -- true

mkdir "$A/status/web"
gov ttl "$A/status/web" 1h
i=0
for address in 10.0.0.1:80 gone.invalid:80 known.invalid:81 '[2001:db8::1]:80' known.invalid:81; do
	i=$((i + 1))
	echo "$address" > "$A/status/web/$i"
done
printf '%s known.invalid\n' 10.0.0.2 10.0.0.3 > "$tmp/hosts"
echo 'hosts: files' > "$tmp/nsswitch.conf"
resolved() {
	unshare --mount --net sh -ec "mount --bind $tmp/hosts /etc/hosts
	    mount --bind $tmp/nsswitch.conf /etc/nsswitch.conf
	    gov services web --mount $A --format resolved" 2> "$tmp/out"
}
is "$(resolved | LC_ALL=C sort | xargs)" '10.0.0.1:80 10.0.0.2:81 10.0.0.3:81 [2001:db8::1]:80' \
    '--format resolved replaces names with their addresses'
said '*gone.invalid:80: skipped*' 'and skips a name that does not resolve'
echo 'hosts: files dns' > "$tmp/nsswitch.conf"
is "$(resolved | wc -l)" 4 'also if no name server answers for that one'
for i in 6 7 8; do echo "app$i.invalid:80" > "$A/status/web/$i"; done
exits 1 'it fails if an outage of DNS would drop most instances' resolved
said '*4 of 7*name server*' 'and says so'

# render_unit NAME: runs govfs-render@NAME for a stopped service that needs the outputs a and b
render_unit() {
	PATHS=$app RENDER="cat $app/f" OUTPUT=$tmp/$1 COMMAND="ls $tmp/a $tmp/b" quiet sh -c "$(
	    sed -n '/^ExecStart/,/[^\\]$/p' "$GOV_SRC/examples/systemd/govfs-render@.service.in" |
	    sed "s|^ExecStart=||; s|@bindir@/||; s/%i/$1/; s/\${[A-Z_]*}/\"&\"/g; s/[$][$]/$/g")"
}
ok 'the unit for a new host creates an output while another is missing' render_unit a
nok 'it replaces an output only if the command succeeds' render_unit a
render_unit b
echo three > "$app/f"
render_unit a
is "$(cat "$tmp"/{a,b} | xargs)" 'three two' 'and the service gets both'
reloaders_done
