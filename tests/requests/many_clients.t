#!/usr/bin/env bash
# Clients of the control socket wait for a free connection, and history names their login user.
# shellcheck source=tests/lib.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"
need_mounts
need jq python3 setpriv unshare
patient_up 1
install -D "$GOV" "$tmp/bin/gov" # the build directory may be closed to other users
PATH=$tmp/bin:$PATH
D=$(host 1)/config/app
install -d -m 777 "$D"

# All clients connect and send before any commit can finish.  A connection keeps its slot only once
# it waits for a commit, so the second user connects after the first one's 32 writes are proposed.
fault 1 wal_sync_hold 1
proposed=$(metric 1 govfs_commands_proposed)
all_slots_commit() { [ "$(metric 1 govfs_commands_proposed)" -ge $((proposed + 32)) ]; }
python3 - "$(state 1)/control" "$tmp/sent" "$tmp/proposed" > "$tmp/replies" <<'END' &
import json, os, socket, sys, time

clients = []
for n in range(100):
    while n == 90 and not os.path.exists(sys.argv[3]):
        time.sleep(0.02)
    os.seteuid(4001 + (n >= 90))
    client = socket.socket(socket.AF_UNIX)
    client.connect(sys.argv[1])
    os.seteuid(0)
    request = {"request": "put", "path": f"config/app/{n}", "content": "x"}
    client.sendall(json.dumps(request).encode() + b"\n")
    client.shutdown(socket.SHUT_WR)
    clients.append(client)
open(sys.argv[2], "w").close()
print(sum(json.loads(client.makefile().readline())["ok"] for client in clients))
END
wait_for 20 all_slots_commit
touch "$tmp/proposed"
wait_for 20 test -e "$tmp/sent"
sleep 1.2 # govfsd looks for connections to evict once a second
ok 'root is answered while users wait' fault 1 wal_sync_hold 0
wait $!
is "$(cat "$tmp/replies")" 100 '100 concurrent writes of two users all succeed'

# pam_loginuid sets this ID; su and "sudo -u" keep it.
login='echo 65534 > /proc/self/loginuid && exec "$@"'
if sh -c "$login" - true 2> /dev/null; then
	for way in both socket_only mount_only; do
		"$way" sh -c "$login" - gov mkdir "$D/$way.su"
		"$way" sh -c "$login" - setpriv --reuid 4001 --regid 4001 --clear-groups \
		    env SUDO_USER=forged gov put "$D/$way.sudo" <<< x
		sync_host "$(host 1)"
		is "$(for f in "$D/$way".su*; do gov log --json "$f"; done | jq -r .user | xargs)" \
		    'nobody nobody' "$way: the log names the person behind su and sudo -u"
	done
else
	skip 'the login ID cannot be set here'
fi
done_testing
