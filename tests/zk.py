"""A client of ZooKeeper's protocol for the tests: one connection, and nothing done by itself.

Libraries reconnect, ping and retry, and so hide what a server does.
"""
import base64
import hashlib
import socket
import struct
from collections import namedtuple

Stat = namedtuple('Stat', 'czxid mzxid ctime mtime version cversion aversion owner length '
                  'children pzxid')
OPEN = [(31, 'world', 'anyone')]
EPHEMERAL, SEQUENTIAL, CONTAINER, TTL = 1, 2, 4, 5
EVENTS = {1: 'created', 2: 'deleted', 3: 'data', 4: 'children'}
ERRORS = {0: 'ok', -1: 'system', -2: 'not tried', -5: 'marshalling', -6: 'unimplemented',
          -8: 'bad arguments', -101: 'no node', -102: 'no auth', -103: 'bad version',
          -108: 'ephemeral parent', -110: 'exists', -111: 'not empty', -114: 'invalid acl',
          -115: 'auth failed', -119: 'read-only', -121: 'no watcher'}


class Refused(Exception):
    pass


class Expired(Exception):
    pass


def pack(*values):
    """Of ints, bools, text, bytes, None, lists and tuples of these; a Long."""
    def one(v):
        if isinstance(v, bool):
            return bytes([v])
        if isinstance(v, int):
            return struct.pack('>q' if isinstance(v, Long) else '>i', v)
        if isinstance(v, (str, bytes)):
            b = v.encode() if isinstance(v, str) else v
            return one(len(b)) + b
        if isinstance(v, list):
            return one(len(v)) + pack(*v)
        return one(-1) if v is None else pack(*v)
    return b''.join(map(one, values))


class Long(int):
    pass


def digest(credentials):
    return credentials.split(':')[0] + ':' + base64.b64encode(
        hashlib.sha1(credentials.encode()).digest()).decode()


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from('>' + form, self.data, self.at)
        self.at += struct.calcsize('>' + form)
        return values if len(values) > 1 else values[0]

    def bytes(self):
        n = self.take('i')
        return None if n < 0 else self.take('%ds' % n)

    def text(self):
        return self.bytes().decode()

    def texts(self):
        return sorted(self.text() for _ in range(self.take('i')))

    def stat(self):
        return Stat(*self.take('qqqqiiiqiiq'))


def dial(address, patience=30):
    host, port = address.rsplit(':', 1)
    s = socket.create_connection((host, int(port)), patience)
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return s


def word(address, letters):
    with dial(address) as s:
        s.sendall(letters.encode())
        return s.makefile().read()


class Client:
    def __init__(self, address, timeout_ms=40000, of=None, read_only=False, wrap=None,
                 patience=30):
        """of: the client whose session it takes."""
        self.socket = dial(address, patience)
        self.events, self.xid, self.zxid = [], 0, of.zxid if of else 0
        try:
            self.socket = wrap(self.socket) if wrap else self.socket
            self.file = self.socket.makefile('rb')
            self.send(pack(0, Long(self.zxid), timeout_ms, Long(of.session if of else 0),
                           of.password if of else bytes(16), read_only))
            r = self.receive()
        except OSError:
            self.socket.close()
            raise
        _, self.timeout_ms, self.session = r.take('iiq')
        self.password, self.read_only = r.bytes(), r.take('?')
        if self.timeout_ms == 0:
            self.drop()
            raise Expired

    def drop(self):
        self.file.close()
        self.socket.close()

    def send(self, frame):
        self.socket.sendall(pack(frame))

    def receive(self):
        head = self.file.read(4)
        body = self.file.read(struct.unpack('>i', head)[0]) if len(head) == 4 else b''
        if not body:
            raise ConnectionResetError
        return Reader(body)

    def next(self):
        """An answer; None: it was an event."""
        r = self.receive()
        xid, zxid, err = r.take('iqi')
        if xid == -1:
            self.events.append((EVENTS[r.take('ii')[0]], r.text()))
            return None
        assert zxid <= 0 or zxid >= self.zxid, 'zxid %d after %d' % (zxid, self.zxid)
        self.zxid = max(zxid, self.zxid)
        if err != 0:
            raise Refused(ERRORS.get(err, err))
        return r

    def ask(self, op, *values):
        self.xid += 1
        self.send(pack({11: -2, 100: -4, 101: -8, 105: -8}.get(op, self.xid), op, *values))

    def answer(self):
        r = None
        while r is None:
            r = self.next()
        return r

    def call(self, op, *values):
        self.ask(op, *values)
        return self.answer()

    def told(self):
        """The events of all that was committed before."""
        self.sync()
        events, self.events = self.events, []
        return events

    def create(self, path, data=b'', mode=0, acl=OPEN, ttl_ms=None):
        if ttl_ms is not None:
            return self.call(21, path, data, acl, mode, Long(ttl_ms)).text()
        return self.call(19 if mode == CONTAINER else 15, path, data, acl, mode).text()

    def delete(self, path, version=-1):
        self.call(2, path, version)

    def exists(self, path, watch=False):
        try:
            return self.call(3, path, watch).stat()
        except Refused as e:
            if e.args != ('no node',):
                raise
            return None

    def get(self, path, watch=False):
        r = self.call(4, path, watch)
        return r.bytes(), r.stat()

    def set(self, path, data, version=-1):
        return self.call(5, path, data, version).stat()

    def acl(self, path):
        r = self.call(6, path)
        return [(r.take('i'), r.text(), r.text()) for _ in range(r.take('i'))]

    def set_acl(self, path, acl, version=-1):
        return self.call(7, path, acl, version).stat()

    def children(self, path, watch=False):
        return self.call(8, path, watch).texts()

    def sync(self):
        self.call(9, '/')

    def ping(self):
        self.call(11)

    def multi(self, *ops):
        """Of (op, values...); what has come of each."""
        r = self.call(14, *[(op, False, -1, *values) for op, *values in ops], -1, True, -1)
        results = []
        while True:
            op, done, _ = r.take('i?i')
            if done:
                return results
            results.append(ERRORS[r.take('i')] if op == -1 else r.text() if op == 1 else
                           r.stat() if op == 5 else 'ok')

    def auth(self, credentials, scheme='digest'):
        self.call(100, 0, scheme, credentials)

    def watch(self, path, recursive=False):
        assert self.call(106, path, int(recursive)).take('i') == 0

    def close(self):
        self.call(-11)
        self.drop()
