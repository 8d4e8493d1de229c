#!/usr/bin/env bash
# With zookeeper_auth = local or common_name, file modes apply to ZooKeeper clients.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need openssl python3 setfacl
patient_up 1
zk=$(host 1)/zk conf=$DIR/1/govfs.conf
printf '[doors]\nzookeeper_auth = local\n' >> "$conf"
gateway_up

# as UID CODE: like client(), with a second session `u' whose socket belongs to that user.
as() {
	client "import os
os.seteuid($1); u = Client(gateway); os.seteuid(0)
u.sync()
def show(*requests): print(*[attempt(*request) for request in requests], sep=', ')
def data(path): return u.get(path)[0].decode()
def write(path): return u.set(path, b'new') and 'ok'
$2"
	sync_host "$(host 1)"
}
modes() { (cd "$zk" && stat -c '%u:%a' "$@" | xargs); }

client "for name in 'shared', 'secret': c.create('/' + name, name.encode())
c.create('/closed'); c.create('/closed/inner', b'inner')"
sync_host "$(host 1)"
chmod 600 "$zk/secret"
chmod 700 "$zk/closed"
install -d -o 4001 "$zk/app"
is "$(as 4001 "show((data, '/shared'), (data, '/secret'), (u.exists, '/secret'),
    (u.children, '/closed'), (data, '/closed/inner'), (data, '/closed/none'), (data, '/none'))")" \
    'shared, no auth, no auth, no auth, no auth, no auth, no node' \
    "Z8: a local client reads only what its user may"
ok "the refused read is logged" grep -q 'refused: user 4001, znode /secret' "$DIR/1/doors.log"
is "$(as 4001 "show((write, '/shared'), (u.delete, '/shared'), (u.create, '/new'),
    (u.create, '/shared/child'), (u.set_acl, '/shared', OPEN), (u.create, '/closed/inner'),
    (u.multi, (13, '/secret', 0)))")" \
    "no auth, no auth, no auth, no auth, no auth, no auth, ['no auth']" \
    "Z8: and changes nothing of root's"
ok "the refused write is logged" grep -q 'user 4001, znode /shared: Perm' "$DIR/1/doors.log"
is "$(as 4001 "show((u.create, '/app/a', b'a'), (u.create, '/app/a/b', b'b'), (write, '/app/a'),
    (u.create, '/app/lock-', b'', EPHEMERAL | SEQUENTIAL), (u.close,))")" \
    '/app/a, /app/a/b, ok, /app/lock-0000000001, None' "it works in its own directory"
is "$(modes app/a app/a/%data app/a/b)" '4001:755 4001:644 4001:644' "and owns the new znodes"
is "$(as 0 "show((data, '/secret'), (write, '/app/a/b'))")" 'secret, ok' "root can do everything"

install -m 600 /dev/stdin "$zk/app/roots" <<< secret
install -m 666 /dev/stdin "$zk/app/anybodys" <<< open
is "$(as 4001 "show((u.create, '/app/roots/x'), (u.create, '/app/anybodys/x'))") $(
    modes app/roots app/anybodys/%data)" 'no auth, /app/anybodys/x 0:600 0:666' \
    "Z8: a first child does not take over another user's znode"
setfacl -m u:4002:rwx,d:u:4002:rwx "$zk/app"
as 4001 "u.create('/app/team', b'x')"
is "$(as 4002 "show((write, '/app/team'))") $(as 4003 "show((write, '/app/team'))")" 'ok no auth' \
    "a default ACL applies to new znodes"

is "$(as 4001 "u.watch('/', recursive=True)
for mode in 0o644, 0o600:
    os.chmod('$zk/secret', mode)
    c.set('/secret', b'%o' % mode)
    print(u.told(), attempt(data, '/secret'))
u.call(101, Long(0), ['/secret', '/shared', '/closed/none'], [], [])
print(u.told())" | xargs)" '[(data, /secret)] 644 [] no auth [(data, /shared)]' \
    "Z8: a chmod applies to open sessions and to watches"
like "$(client "print(word(gateway, 'dump'))")" '*not executed*' "dump lists no names"

certify() { # NAME OPTION...
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
	    -keyout "$tmp/$1.key" -out "$tmp/$1.crt" "${@:2}" 2> /dev/null
}
certify ca
for name in server app stranger; do certify $name -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key"; done
sed -i 's/^zookeeper_auth = .*/zookeeper_auth = common_name/' "$conf"
printf '%s\n' '[doors]' "tls_certificate = $tmp/server.crt" "tls_key = $tmp/server.key" \
    "tls_ca = $tmp/ca.crt" >> "$conf"
gov account --state "$(state 1)" add app --uid 4001 --path "$zk/app" <<< app-password > /dev/null
pid=$(cat "$DIR/1/doors.pid")
kill -KILL "$pid"
is_gone() { ! grep -qs . "/proc/$1/cmdline"; }
wait_for 5 is_gone "$pid"
gateway_up
presenting() { # NAME CODE
	python3 -c "import ssl, subprocess
from zk import *
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
tls.load_cert_chain('$tmp/$1.crt', '$tmp/$1.key')
try:
    c = Client('$gateway', wrap=tls.wrap_socket)
    $2
except Refused as e: print(e)
except OSError: print('closed')"
}
is "$(presenting app "print(c.create('/app/by-name', b'x')); c.get('/app/roots')" | xargs)" \
    '/app/by-name no auth' "Z8: a certificate's common name selects the account"
is "$(presenting app "c.get('/shared')")" 'no auth' "whose allowed paths apply"
is "$(presenting stranger pass)" closed "a name without an account gets no session"
ok "and is logged" grep -q 'no account has the common name.*CN=stranger' "$DIR/1/doors.log"
is "$(presenting app "subprocess.run(['$GOV', 'account', '--state', '$(state 1)', 'remove', 'app'],
        stdout=subprocess.DEVNULL, check=True)
    while True: c.sync()")" closed "removing the account closes its connection"
done_testing
