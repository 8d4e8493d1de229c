"""Valid inputs for the fuzzers whose seeds do not come from recorded traffic; see seeds.py."""
import base64
import itertools
import re
import struct
from collections.abc import Iterator
from pathlib import Path

SRC = Path(__file__).parent.parent.parent / 'src'


def lines(text: str) -> list[bytes]:
    return [line.strip().encode() for line in text.strip().splitlines()]


def sized(data: bytes) -> bytes:
    return struct.pack('<H', len(data)) + data


def tagged(tag: int, content: bytes) -> bytes:
    """A short element of DER, or a short field of a protobuf message."""
    return bytes([tag, len(content)]) + content


def x500() -> Iterator[bytes]:
    for oid in b'\x55\4\3', b'\x2a\x86\x48\x86\xf7\x0d\1\x09\1':
        for tag in 4, 12, 19, 20, 22, 28, 30:
            for value in b' a,b', b'#e9', b'\0\0\0a', b'\0#\0e\x009':
                attribute = tagged(48, tagged(6, oid) + tagged(tag, value))
                yield tagged(48, tagged(49, attribute) + tagged(49, 2 * attribute))


def values() -> list[bytes]:
    entries = (1, 6, -1), (2, 6, 1000), (4, 4, -1), (8, 4, 1000), (16, 6, -1), (32, 0, -1)
    acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *entry) for entry in entries)
    masks = [bytes([offset, 1]) for offset in range(0, 256, 4)]
    return [acl, b'n' * 250 + b'0123456789', *masks, *lines(f'''
        1h30m
        1.5 y
        2026-12-01T10:00:30.5+02:00
        10:00
        yesterday
        tomorrow
        @1764583200
        64KiB
        0123abcd
        00-{'4b' * 16}-{'0f' * 8}-01
        gov_{'ab' * 32}
        govs_{'7f' * 80}_a
        govt_{'ab' * 104}_a
        govt_ab_a
        10.0.0.1:7440,[::1]:7440/{'ab' * 16}/{'cd' * 16}
        version=5 aversion=0 sequence=12 mark=0 null=0 created=7 modified=9
        a%2Fb~''')]


def rules() -> list[bytes]:
    return lines('''
        *.json: json; nginx.conf, *.conf: nginx
        2 from sre[1005]
        Fri 16:00-Mon 08:00 +02:00
        Sat, Sun Europe/Berlin
        2026-12-20..2027-01-02, 22:00-06:00 Europe/Berlin[CET-1CEST,M3.5.0,M10.5.0/3]
        <-03>3<-02>,M10.1.0/0,M2.3.0/-1:30
        @{zone:default}/@{web,host<=h5?b.conf:c.conf}
        canary,10%,host=h2,all''')


def roster() -> str:
    return ('The hosts of this cluster: member id, key, name, address.\n'
            f'As of {1:016x}\n{1:016x} {"ab" * 32} h1 10.0.0.1:7440 observes\n'
            f'{1:016x} is at [::1]:7440\n{2:016x} has left\nIn [cluster]: election_ms = 900\n')


def conf() -> list[bytes]:
    # Each key with its default, and with a number.
    keys = re.findall(r'(?m)^CONF\((\w+), (\w+), [^"]*"([^"]*)"',
                      (SRC / 'lib/base/conf.def').read_text())
    texts = [f'[{section}]\n{key} = {value}\n' for section, key, default in keys
             for value in (default, 2000)]
    texts += [roster(), 'session_ttl_ms = 9000\nmax_file = 2M\n', '[::1]:7440']
    return [text.encode() for text in texts] + [texts[0].encode('utf-16')]


def patch() -> list[bytes]:
    hunk = '--- a/f\t2026-01-01\n+++ b/f\n@@ -1,3 +1,3 @@\n a\n-b\n+B\n c\n'
    diffs = [
        hunk, hunk.replace('\n', '\r\n'), hunk + '\\ No newline at end of file\n',
        '*** f\n--- f\n***************\n*** 1,2 ****\n  a\n! b\n--- 1,3 ----\n  a\n! B\n+ C\n',
        'diff --git a/f "b/\\303\\244"\nold mode 100644\nnew mode 100755\nrename from f\n'
        'rename to "\\303\\244"\n',
        f'From {"a" * 40} Mon Sep 17 00:00:00 2001\n\ndiff --git a/l b/l\nnew file mode 120000\n'
        'index 0000000..1234567\n--- /dev/null\n+++ b/l\n@@ -0,0 +1 @@\n+f\n',
        'diff --git a/f b/g\ncopy from f\ncopy to g\nBinary files a/f and b/g differ\n']
    return [f'{diff}\0x\na\nb\nc\n'.encode() for diff in diffs]


def checkpoint() -> list[bytes]:
    pairs = b''.join(sized(key) + struct.pack('<I', 1) + b'v' for key in (b'\x20a', b'\x21b'))
    blocks = b'\1\2' + sized(pairs) + b'\2\0' + sized(struct.pack('<Q32x', 2))
    layout = re.findall(r'define STORE_LAYOUT (\d+)', (SRC / 'state/store/store.h').read_text())
    header = b'GOVTREE\n' + struct.pack('<4I16s32x', 1, 20, int(layout[0]), 9, b'of a later level')
    segment = struct.pack('<IIQQ', 1, 9, 4, 9) + b''.join(
        struct.pack('<QQI8x', index, 1, 8) for index in (5, 9))
    return [header + sized(bytes(20)) + blocks, segment, b'\x1fa\1\0\3\x50aaaaa']


def peer() -> list[bytes]:
    report = struct.pack('<QII', 7, 1, 1) + bytes(80)
    return [struct.pack('<IQBI8x', 1, 5, 1, 8), struct.pack('<QQ18x', 5, 1),
            b'\1\0' + sized(report), sized(struct.pack('<IBHHBB', 0, 1, 0, 1, 1, 96)),
            *(b'\1' + bytes(n) for n in range(80))]


def frames() -> Iterator[bytes]:
    """Frames consist mostly of integers, so each type gets the common layouts."""
    layouts = 'B', 'I', 'Q', 'QQ', 'QQQ', 'QIQ', 'QQIQ', 'IQQ', 'Q32x', 'QQQ8x'
    types = range(7, 32), range(7, 32), range(32, 48), range(1, 10)
    for receiver, layout in itertools.product(range(4), layouts):
        payload = struct.pack('<' + layout, *[1] * len(re.findall('[BIQ]', layout)))
        yield from (bytes([receiver, kind]) + payload for kind in types[receiver])
    # A checkpoint's piece (twice), a list of members, the end of a log, and an entry.
    piece = struct.pack('<QQQ', 2**64 - 1, 64, 0) + bytes(64)
    yield from (b'\1\x17' + piece, b'\2\x27' + piece, b'\1\x1e' + roster().encode())
    yield b'\1\x12' + struct.pack('<BBQQQH', 1, 0, 1, 1, 1, 99) + bytes(8 * 99)
    yield b'\2\x20' + struct.pack('<QIQQI8x', 0, 1, 2**32, 1, 8)


def zookeeper_replies() -> bytes:
    def jute(data: bytes) -> bytes:
        return struct.pack('>i', len(data)) + data

    def reply(body: bytes, xid: int = 1) -> bytes:
        return jute(struct.pack('>iqi', xid, 9, 0) + body)
    acl = struct.pack('>ii', 1, 31) + jute(b'digest') + jute(b'a:x')
    return b''.join([
        jute(struct.pack('>ii', 0, 40000)), reply(jute(b'/') + bytes(8)),
        *(reply(bytes(8) + jute(path), xid=-1) for path in (b'/a/b', b'/')),
        reply(jute(b'data') + bytes(68)),
        reply(acl + bytes(68)), reply(struct.pack('>i', 2) + jute(b'b') + jute(b'c/d'))])


def url_replies() -> list[bytes]:
    bodies = ('{"ok": true, "content_base64": "YQ=="}', '{"ok": false, "refusal": "no-quorum"}',
              '{"ok": false, "code": "try-again", "cause": "a"}',
              '{"ok": true}\n{"rev": 1, "current": true}\n[]')
    return [f'{body}\n'.encode() for body in bodies]


def replies() -> list[bytes]:
    kv = tagged(10, b'key') + b'\x10\1\x18\2\x20\1' + tagged(42, b'value')
    keys = f'<Key>log/{9:016x}-{4:016x}.gap</Key><Key>tree/{"-".join([f"{9:016x}"] * 4)}</Key>'
    return [f' <?xml version="1.0"?><R>{keys}</R>'.encode(), tagged(18, kv),
            tagged(90, b'\x08\1' + tagged(18, kv)), tagged(10, b'\x08\2' + tagged(18, b'why')),
            zookeeper_replies(), *url_replies()]


def validators() -> list[bytes]:
    texts = ('; c\n[a]\nb = "c"\n  d\n', '{"a": [1, null]}', ' \n', 'a=\\u00e4\\\n b\n',
             '<?xml version="1.0" encoding="GBK"?><a b="c">&amp;</a>',
             'a: &x [1, "1"]\n<<: *x\n1: {b: !t c}\n---\n- d\n',
             'error in /gov/config/a.conf:3:4\nline 5, column 6\n')
    return [bytes([i]) + text.encode() for i, text in enumerate(texts)]


def imports() -> list[bytes]:
    items = b'[{"key": "content", "value": "a\\n", "comment": "b\\nc", "lineNum": 1}, {}]'
    return [b'o/app/DEV/app+default+a.properties\n' + items, b'./a/../b\\c+d+e.yml\n' + items,
            b'a.appnamespace.metadata\n{"appId": "a", "format": "properties", "isPublic": true}']


def api() -> Iterator[bytes]:
    definitions = (SRC / 'lib/protocol/operations.def').read_text()
    token = 'Authorization: Bearer a'
    for method, path in re.findall(r'ROUTE\("[^"]*", (\w+), "([^"]*)"', definitions):
        start = f'{method} /api/v1/' + re.sub(r'{\w+}', 'a%20b', path)
        yield f'{start}\n{token}\n{{"path": "config"}}'.encode()
        yield f'{start}?rev=1&sync=true\n{token}\tIf-Match: "1"\n'.encode()
    cookie = f'X-Govfs-CSRF: {"0" * 200}\tCookie: govfs_login_{"0" * 8}='
    for login in (cookie + '0' * 192, cookie + '0' * 200, 'X-Govfs-Token: a',
                  'X-Govfs-Proxy-Token: a\tX-Govfs-User: b\tX-Govfs-CSRF: 1'):
        yield f'POST /api/v1/logout\n{login}\n{{}}'.encode()
    for body in '"account": "a", "password": "b"', '"code": "ABCD-EFGH-JKMN-PQRS"':
        yield f'POST /api/v1/login\nX-Forwarded-For: a, b\n{{{body}, "cookie": true}}'.encode()
    yield f'GET /api/v1/search?q=a\n{token}\n'.encode()
    for header in 'If-Match: W/"7-0000000000000009"', 'If-Match: 0', 'If-None-Match: *':
        for method in 'GET', 'PUT', 'DELETE':
            yield f'{method} /api/v1/files/a\n{token}\t{header}\n'.encode()
    yield b'GET /api/v1/files/a?%s=%s\n\n' % (b'n' * 300, b'v' * 300)
    for operation in re.findall(r'REMOTE\("([^"]*)"', definitions):
        yield f'POST /api/control/{operation}\n{token}\n{{"path": "config"}}'.encode()


def routes() -> Iterator[bytes]:
    signature = f'Authorization: Apollo signed:{base64.b64encode(bytes(20)).decode()}\tTimestamp: 1'
    poll = '[{%22namespaceName%22:%22a%22,%22notificationId%22:-1}]'
    for target in ('configs/app/default/a?releaseKey=1', 'configfiles/json/app/default/a',
                   'configfiles/app/default/a', 'configs/signed/default/a', 'services/config',
                   f'notifications/v2?appId=app&cluster=default&notifications={poll}'):
        yield f'\0GET /{target}\n{signature}\n'.encode()
    for path in re.findall(r'"([a-z/]+)", &', (SRC / 'gateway/etcd/methods.c').read_text()):
        for body in '{"key": "YQ==", "value": "Yg=="}', '{"ID": 1, "TTL": 5}':
            yield f'\1POST /v3/{path}\n\n{body}'.encode()
    query = 'dataId=a&group=g&content=c&serviceName=g@@s&ip=10.0.0.1&port=1&pageNo=1&pageSize=9'
    table = (SRC / 'gateway/nacos/routes.c').read_text()
    for method, path in re.findall(r'{"([A-Z]+)", "(/nacos[^"]*)"', table):
        yield f'\2{method} {path}?{query}\n\n'.encode()
