"""A client of the control socket, and result lines for run_actors in tests/lib.sh."""
import contextlib
import fcntl
import json
import os
import select
import socket
import struct


def check(text, got, want=True):
    print(f'{int(got != want)}\t{text}')
    if got != want:
        print(f'#\tgot {got!r:.600}, want {want!r:.300}')


@contextlib.contextmanager
def acting_as(uid, groups=()):
    """Sets the credentials that the mount and new connections see."""
    os.setgroups(groups)
    os.setegid(uid)
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups([])


class MountConnection:
    """The calls of a socket that Control needs, on MOUNT/.gov/request; see base/ioctl.h."""
    CHUNK = 16000
    SEND = 1 << 30 | (CHUNK + 4) << 16 | ord('g') << 8 | 13
    RECEIVE = 2 << 30 | CHUNK << 16 | ord('g') << 8 | 14

    def __init__(self, path):
        self.file = open(path, 'r+b', buffering=0)
        self.received = b''

    def sendall(self, data):
        while data:
            part = data[:self.CHUNK]
            select.select([], [self.file], [])
            chunk = bytearray(struct.pack(f'I{self.CHUNK}s', len(part), part))
            data = data[fcntl.ioctl(self.file, self.SEND, chunk):]

    def readline(self):
        while b'\n' not in self.received:
            select.select([self.file], [], [])
            chunk = bytearray(self.CHUNK)
            n = fcntl.ioctl(self.file, self.RECEIVE, chunk)
            assert n > 0, 'govfsd closed the connection'
            self.received += chunk[:n]
        line, self.received = self.received.split(b'\n', 1)
        return line


class Control:
    def __init__(self, path, /, **defaults):
        if path.endswith('/.gov/request'):
            self.socket = self.lines = MountConnection(path)
        else:
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(path)
            self.socket.settimeout(120)
            self.lines = self.socket.makefile('rb')
        self.defaults = defaults
        self.last_id = 0
        self.received = {}

    def send(self, request, **arguments):
        self.last_id += 1
        line = {'request': request, 'request_id': self.last_id, **self.defaults, **arguments}
        self.socket.sendall(json.dumps(line).encode() + b'\n')
        return self.last_id

    def receive(self, request_id):
        while not self.received.get(request_id):
            line = json.loads(self.lines.readline())
            self.received.setdefault(line.get('request_id'), []).append(line)
        return self.received[request_id].pop(0)

    def next_change(self, request_id):
        """The next line of a stream that is not a progress line."""
        while 'current' in (line := self.receive(request_id)):
            pass
        return line

    def call(self, request, **arguments):
        return self.receive(self.send(request, **arguments))

    def must(self, request, **arguments):
        reply = self.call(request, **arguments)
        assert reply['ok'], reply
        return reply

    def drain(self, request_id):
        """Cancels a stream, and returns its remaining lines."""
        self.call('cancel', watch=request_id)
        lines = [self.receive(request_id)]
        while lines[-1].get('ok', True):
            lines.append(self.receive(request_id))
        return lines
