#!/usr/bin/env bash
# What gov says on a host that is not set up yet, and a host with "mount = off".
# shellcheck disable=SC2016,SC2317
[ -n "${IN_NAMESPACE:-}" ] || ! unshare -m true 2> /dev/null ||
    IN_NAMESPACE=1 exec unshare -m bash "$0"
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ -n "${IN_NAMESPACE:-}" ] || skip_all 'needs a mount namespace'
need_mounts
patient_up 1 --no-mount
cd "$tmp" || exit
try() { gov "$@" 2>&1; echo "exit $?"; }

# ---- The default configuration file, on an overlay ----
mkdir etc disk data
mount -t tmpfs none etc && mkdir etc/{upper,work}
mount -t overlay -o lowerdir=/etc,upperdir=etc/upper,workdir=etc/work none /etc ||
    skip_all 'needs overlayfs'
rm -rf /etc/govfs && mkdir /etc/govfs
mount --bind disk data
printf '[host]\nstate = %s\nmountpoint = %s\n' "$tmp/data/state" "$tmp/gov" > /etc/govfs/govfs.conf
like "$(try status)" "*not running*run 'gov init' or 'gov join'*exit 1" 'status names the next step'
touch /etc/govfs/join
like "$(try health)" '*not running*not yet joined*exit 3' 'health says that the host is joining'
rm /etc/govfs/join
omits 'gov init' 1 'a mistyped --state gets no such advice' gov status --state "$tmp/typo"
for command in init 'join TOKEN'; do
	read -ra words <<< "$command"
	like "$(try "${words[@]}" -c /etc/govfs/govfs.conf --state "$tmp/other")" \
	    "*state = $tmp/data/state*exit 2" "$command refuses another state directory"
	like "$(try "${words[@]}" --mount "$tmp/other")" "*mountpoint = $tmp/gov*exit 2" \
	    "and another mount point"
done
ok 'before it creates anything' test ! -e other -a ! -e data/state
ok 'another file is not checked' gov init -c other.conf --state "$tmp/other" &> /dev/null
ok '--state alone uses no file, as for gov recover and a new partition' \
    gov init --state "$tmp/bare" &> /dev/null
gov init -c /etc/govfs/govfs.conf --state "$tmp/data/state/" --mount "$tmp/gov" &> /dev/null
omits 'gov init' 1 'nor does a host that is only stopped' gov status
umount data
like "$(try status)" "*$tmp/data, which is not mounted*" 'status names a late disk'
# The disk appears just after the condition has first looked for it.
mkdir bin
printf '#!/bin/sh\nmount --bind disk data; echo "$BOOT"\n' > bin/systemctl
chmod +x bin/systemctl
condition() { BOOT=$1 PATH=$tmp/bin:$PATH "$GOVFSD" --initialized --await-disk 2> log; }
exits 255 "during the boot, the unit's condition does not wait for that disk" condition starting
umount data
ok 'afterwards it waits' condition degraded
is "$(cat log)" '' 'and logs nothing meanwhile'
umount -l /etc etc data

# ---- Warnings of init and join ----
# set_up NAME [SETTING] [TOKEN]: prints the warnings.
set_up() {
	mkdir -p "$1/gov"
	printf '[host]\nname = %s\nstate = %s\nmountpoint = %s\nlisten = %s\n%s\n' "$1" \
	    "$tmp/$1/state" "$tmp/$1/gov" "${listen:-127.0.0.1:$(free_port)}" "${2:-}" \
	    > "$1/conf"
	if [ $# = 3 ]; then gov join "$3" -c "$1/conf"; else gov init -c "$1/conf"; fi 2>&1 |
	    matching warning
}
invite() { gov invite --state "$(state 1)" "$@" > token; }
wait_for 10 invite --role observer --uses 5
mkdir -p {hides,joins}/gov && touch hides/gov/.hidden joins/gov/app.conf
is "$(set_up empty)" '' 'init has no warning by default'
like "$(set_up hides)" '*will hide*/gov/.hidden*' 'init warns of files that the mount hides'
like "$(set_up joins '' "$(< token)")" '*will hide*/gov/app.conf*' 'so does join'
like "$(try join "$(< token)" --state "$tmp/twin" --name h1 --listen 127.0.0.1:1)" \
    '*already exists; retry with another --name*exit 1' 'for a duplicate name, --name comes first'

mount -t tmpfs none /sys/fs && mkdir /sys/fs/selinux
printf 0 > /sys/fs/selinux/enforce
is "$(set_up permissive)" '' 'permissive SELinux needs no warning'
printf 1 > /sys/fs/selinux/enforce
remedies='*SELinux*httpd_use_fusefs*selinux_context*'
like "$(set_up enforcing)" "$remedies" 'under enforcing SELinux, init names both remedies'
like "$(set_up enforcing2 '' "$(< token)")" "$remedies" 'so does join'
gov init -c "$tmp/new.conf" --state "$tmp/new" &> /dev/null
omits selinux 0 'neither is applied' cat new.conf enforcing{,2}/conf
is "$(set_up labelled 'selinux_context = u:r:t')$(set_up bare 'mount = off')" '' \
    'a host with a label, or without a mount, is not warned'
umount /sys/fs

# ---- A second host, at an address that it does not have ----
start() {
	"$GOVFSD" -c "$1/conf" 2>> "$1/log" {tap_out}>&- {tap_err}>&- &
	pid=$!
}
stop() { kill "$pid" && wait "$pid"; }
answers() { gov status --json --state "$tmp/$1/state" | grep -q "${2:-name}"; }
invite --role voter
listen=192.0.2.1:7440 set_up lost 'mount = off' "$(< token)"
start lost
wait_for 10 answers lost
report=$(try status --state "$tmp/lost/state"; try health --state "$tmp/lost/state")
like "$report" '*voters unknown*not-listening*' 'it reports that it does not know the voters'
is "$(matching '0 of 0\|standby\|gov recover' <<< "$report")" '' 'and guesses nothing'
stop
like "$(try health --state "$(state 1)")" '*no-spare*    add hosts until*' \
    'with no failed voter, the remedy is to add hosts'

# ---- mount = off ----
is_mounted() { grep -q " $tmp/bare/gov " /proc/self/mountinfo; }
reload() { "$GOVFSD" --reload "$pid" 2> log; }
start bare
wait_for 10 answers bare '"writable":true'
nok 'with "mount = off", govfsd mounts nothing' is_mounted
ok 'it serves gov' gov put --state "$tmp/bare/state" config/f <<< kept
ok 'and reloads' reload
sed -i '/^mount =/d' bare/conf
nok 'a reload does not start to mount' reload
like "$(cat log)" '*stop govfsd and start it*' 'and says what does'
stop
start bare
ok 'without the key, the host mounts as before' wait_for 10 grep -q kept bare/gov/config/f
exec {held}< bare/gov/config/f
echo 'mount = off' >> bare/conf
ok 'with the key added, it reloads' reload
is "$(cat <&"$held")" kept 'and keeps the mount that programs use'
exec {held}<&-
stop
chattr -f -i bare/gov
echo 'mount = never' >> empty/conf
like "$("$GOVFSD" -t -c empty/conf 2>&1)" '*mount must be on or off*' 'other values are refused'
done_testing
