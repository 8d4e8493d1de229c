#!/bin/bash
# F10, O13: an open that a revocation overtakes is checked again, so it never gets the next secret.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3 setfacl setpriv
. "$GOV_SRC/tests/order/reads.sh"
fault "$reader" fresh_ms 600000
fault "$reader" parking_hold 1

read_secret() { setpriv --reuid 4001 --regid 4001 --groups 4100 cat "$b/$1/f" 2>&1; }
has_waited() { [ "$(metric "$reader" govfs_fresh_waits)" -gt "$1" ]; }
prepare() {
	d=d$((n += 1))
	mkdir -m 750 "$a/$d" && install -m 640 <(echo old) "$a/$d/f"
	setfacl -m "$1:rx,u:4002:rx" "$a/$d" "$a/$d/f" && sync_host "$b"
	[ "$(read_secret "$d")" = old ] || bail_out 'the user cannot read at first'
}
n=0

for change in 'chmod g= $d' 'chmod g= $d/f' 'setfacl -x u:4001 $d' 'setfacl -x u:4001 $d/f'; do
	prepare u:4001
	behind replay_hold "$change && echo new > $d/f"
	before=$(metric "$reader" govfs_fresh_waits)
	read_secret "$d" > "$tmp/read" &
	wait_for 5 has_waited "$before"
	catch_up
	wait $!
	like "$(< "$tmp/read")" '*Permission denied' "F10: an open that has waited respects: $change"
done

# fanotify holds one open after the kernel's permission check and before its request to govfsd, as
# a busy scheduler can.  The hold ends with a line on standard input.
cat > "$tmp/hold.py" <<'PY'
import ctypes, os, struct, sys
FAN_CLASS_CONTENT, FAN_OPEN_PERM, FAN_ALLOW, AT_FDCWD = 4, 0x10000, 1, -100
FAN_MARK_ADD, FAN_MARK_REMOVE = 1, 2
libc = ctypes.CDLL(None)
group = libc.fanotify_init(FAN_CLASS_CONTENT, os.O_RDONLY)
def mark(how):
    return libc.fanotify_mark(group, how, ctypes.c_uint64(FAN_OPEN_PERM), AT_FDCWD,
                              sys.argv[1].encode())
if group < 0 or mark(FAN_MARK_ADD) != 0:
    sys.exit(print('unsupported'))
print('ready', flush=True)
fd = struct.unpack('IBBHQii', os.read(group, 24))[5]
os.close(fd)
mark(FAN_MARK_REMOVE)
print('held', flush=True)
input()
os.write(group, struct.pack('iI', fd, FAN_ALLOW))
PY
while IFS='|' read -r entry change result; do
	prepare "$entry"
	coproc python3 "$tmp/hold.py" "$b/$d/f"
	read -r state <&"${COPROC[0]}"
	if [ "$state" != ready ]; then
		skip 'the kernel has no fanotify permission events'
		break
	fi
	read_secret "$d" > "$tmp/read" &
	read -r state <&"${COPROC[0]}"
	(cd "$a" && eval "$change" && echo new > "$d/f") && sync_host "$b"
	echo >&"${COPROC[1]}"
	wait $! "$COPROC_PID"
	like "$(< "$tmp/read")" "$result" "F10: an open that was preempted respects: $change"
done << 'LIST'
u:4001|chmod g= $d/f|*Permission denied
u:4001|setfacl -x u:4001 $d/f|*Permission denied
g:4100|setfacl -x g:4100 $d/f|*Permission denied
g:4100|setfacl -x u:4002 $d/f|new
LIST

# A host that is too far behind does not wait.  The descriptor is then like one on a disk that was
# opened before the chmod.
fault "$reader" fresh_ms 0
prepare u:4001
behind replay_hold "chmod g= $d/f && echo next > $d/new && mv $d/new $d/f"
coproc setpriv --reuid 4001 --regid 4001 --clear-groups \
    sh -c 'exec 3< "$0" && echo open && read -r _ && cat <&3 >&4' "$b/$d/f" 4> "$tmp/late"
read -r state <&"${COPROC[0]}"
catch_up
echo >&"${COPROC[1]}"
wait "$COPROC_PID"
ok 'a lagging host admits the user, who does not get a secret in a new file' \
    wait_for 5 grep -qx old "$tmp/late"
done_testing
