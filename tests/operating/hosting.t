#!/usr/bin/env bash
# govfsd and its host: the directory below the mount, reload results, a late address,
# restricted containers, the configured state directory and failed backups.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chattr ip nsenter perl setpriv unshare

start() {
	"$@" 2> "$tmp/log" {tap_out}>&- {tap_err}>&- &
	pid=$!
}
stop() { kill "$pid" && wait "$pid"; }
serves() { touch "$tmp/gov/config/probe"; }
deploy() { install -D /etc/passwd "$1/config/app/file" 2> /dev/null; }
has_alarm() { gov health --json --state "$(state 1)" | grep -q '"backup-failed"'; }
is_healthy() { gov health --state "$(state 1)" > /dev/null; }
backup() { gov backup --state "$(state 1)" "$@" > /dev/null 2>&1; }

patient_up 1
nok 'a manual backup to a missing directory fails' backup "$tmp/backups/x.tar"
nok 'a failed manual backup raises no alarm' has_alarm
nok 'a rotating backup to a missing directory fails' backup --keep 2 "$tmp/backups"
ok 'a failed rotating backup raises an alarm' wait_for 3 has_alarm
mkdir "$tmp/backups"
ok 'the next backup succeeds' backup --keep 2 "$tmp/backups"
ok 'success clears the alarm' wait_for 3 is_healthy

kill -STOP "$(cluster pid 1)"
start gov backup --state "$(state 1)" --keep 2 "$tmp/backups"
wait_for 2 test -s "$(state 1)/backup-attempts"
{ kill -KILL "$pid" && wait "$pid"; } 2> /dev/null
kill -CONT "$(cluster pid 1)"
ok 'a killed backup raises the alarm' wait_for 3 has_alarm
rm "$(state 1)/backup-attempts"
ok 'deleting the counter clears the alarm' wait_for 3 is_healthy

cluster down
nok 'a deploy to a stopped example cluster fails' deploy "$(host 1)"
nok 'a backup fails while the daemon is stopped' backup --keep 2 "$tmp/backups"
cluster up 1
ok 'the daemon reports that failure after it starts' wait_for 3 has_alarm
cluster down
ok 'a stopped example cluster can be removed' rm -r "$DIR"

printf '[host]\nstate = %s\nmountpoint = %s\nlisten = 127.0.0.1:%s\n' \
    "$tmp/state" "$tmp/gov" "$(free_port)" > "$tmp/conf"
exits 1 '--initialized fails before gov init' "$GOVFSD" -c "$tmp/conf" --initialized 2> /dev/null
unshare -m sh -c 'mount -t tmpfs none /var/lib && gov init -c "$0"' "$tmp/conf" > /dev/null 2>&1
ok 'gov init uses the configured state directory' test -s "$tmp/state/identity"
ok '--initialized succeeds after gov init' "$GOVFSD" -c "$tmp/conf" --initialized

unprotect() {
	umount -l "$tmp/gov" 2> /dev/null
	chattr -f -i "$tmp/gov"
	return "$1"
}
trap 'unprotect $?; tap_cleanup' EXIT
deploy "$tmp/gov"
start setpriv --bounding-set -setuid "$GOVFSD" -c "$tmp/conf"
wait_for 10 test -e "$tmp/gov/.gov"
ok 'hidden local files are logged' grep -q 'is not empty' "$tmp/log"
ok 'a capability that validators need is named' grep -q CAP_SETUID "$tmp/log"
stop
ok 'the hidden files can be removed' rm -r "$tmp/gov/config"

start "$GOVFSD" -c "$tmp/conf"
wait_for 10 serves
ok '--reload succeeds' "$GOVFSD" --reload "$pid"
cp "$tmp/conf" "$tmp/valid"
for edit in '$a no such = key' 's|/gov$|/elsewhere|'; do
	sed "$edit" "$tmp/valid" > "$tmp/conf"
	exits 1 "--reload fails after the edit '$edit'" "$GOVFSD" --reload "$pid" 2> /dev/null
	ok 'the daemon keeps serving' serves
done
cp "$tmp/valid" "$tmp/conf"
for bad in '' 0 "${pid}x" $$; do
	exits 1 '--reload rejects an invalid process ID' "$GOVFSD" --reload "$bad" 2> /dev/null
done
stop
if chattr -f +i "$tmp/backups" && chattr -i "$tmp/backups"; then
	nok 'a deploy to the configured mount point fails after a stop' deploy "$tmp/gov"
else
	skip 'the immutable attribute is not supported here'
fi

listens() { nsenter -t "$pid" -n ss -Hltn | grep -q 192.0.2.1:7440; }
gov init -c "$tmp/late.conf" --state "$tmp/late" --name a \
    --members a=1@192.0.2.1:7440,b=2@192.0.2.2:7440 > /dev/null
# Until lo is up, a new network namespace allows binding any address.
start unshare -n sh -c 'ip link set lo up && exec "$@"' sh \
    "$GOVFSD" -c "$tmp/late.conf" "$tmp/late.gov"
ok 'govfsd mounts before its address exists' wait_for 5 grep -q "$tmp/late.gov" /proc/mounts
ok 'the missing address is logged' wait_for 5 grep -q 'listen.*192.0.2.1' "$tmp/log"
nsenter -t "$pid" -n ip address add 192.0.2.1/32 dev lo
ok 'govfsd listens once the address exists' wait_for 5 listens
stop

mkdir -m 755 "$tmp/checks"
install /dev/stdin "$tmp/checks/binds" <<'PERL'
#!/usr/bin/perl
use Socket;
socket(S, AF_INET, SOCK_STREAM, 0) && bind(S, sockaddr_in(80, INADDR_ANY)) or die "bind: $!\n";
PERL
ok 'a validator can bind port 80 when /proc/sys is read-only' \
    unshare -m sh -c 'mount --bind -o ro /proc/sys /proc/sys && exec "$@"' sh \
    "$GOV_BUILD/govfs-check" --programs "$tmp/checks" binds "$tmp/conf"
done_testing
