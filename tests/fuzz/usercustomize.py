"""Loaded into the tests' Python clients by fuzz.t: records what they send, for seeds.py."""
import os
import socket

MAX_LEN = 2048


def recording(send):
    def call(self, data, *args):
        if len(data) <= MAX_LEN:
            os.write(LOG, bytes(data).hex().encode() + b'\n')
        return send(self, data, *args)
    return call


LOG = os.open(os.environ['FUZZ_TRAFFIC'], os.O_WRONLY | os.O_APPEND)
socket.socket.send = recording(socket.socket.send)
socket.socket.sendall = recording(socket.socket.sendall)
