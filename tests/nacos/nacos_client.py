"""Minimal Nacos clients for HTTP and gRPC.  They send the fields that the Java client sends."""
import collections
import http.client
import json
import socket
import struct
import urllib.parse

import h2.connection
import h2.events

TIMEOUT_S = 120
GROUP = 'DEFAULT_GROUP'


class Http:
    def __init__(self, server, **common):
        self.connection = http.client.HTTPConnection(server, timeout=TIMEOUT_S)
        self.common = common

    def send(self, method, path, headers=(), **parameters):
        form = urllib.parse.urlencode({**self.common, **parameters})
        path = path if path.startswith('/') else '/nacos/v1/' + path
        headers = {'Content-Type': 'application/x-www-form-urlencoded', **dict(headers)}
        if method == 'POST':
            self.connection.request(method, path, form.encode(), headers)
        else:
            self.connection.request(method, f'{path}?{form}', None, headers)
        return self

    def receive(self):
        response = self.connection.getresponse()
        return response.status, response.read().decode()

    def call(self, method, path, headers=(), **parameters):
        return self.send(method, path, headers, **parameters).receive()

    def listen(self, entries, ms=1000 * TIMEOUT_S):
        return self.send('POST', 'cs/configs/listener', {'Long-Pulling-Timeout': ms},
                         **{'Listening-Configs': entries})


def field(number, value):
    head, length = [number << 3 | 2], len(value)
    while length > 127:
        head.append(length & 127 | 128)
        length >>= 7
    return bytes(head + [length]) + value


def fields(data):
    found = {}
    while data:
        start = next(i for i in range(1, 6) if data[i] < 128) + 1
        end = start + sum((byte & 127) << 7 * i for i, byte in enumerate(data[1:start]))
        found[data[0] >> 3], data = data[start:end], data[end:]
    return found


class Grpc:
    """Responses and pushes are dictionaries, with their type under the key "@"."""

    def __init__(self, server, token='', has_stream=True, agent='tonic/0.12'):
        self.agent = agent
        host, port = server.rsplit(':', 1)
        self.socket = socket.create_connection((host, int(port) + 1000), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.h2 = h2.connection.H2Connection()
        self.h2.initiate_connection()
        self.input = collections.defaultdict(bytes)
        self.begun = set()  # streams that have their response headers
        self.headers = {'accessToken': token, 'Client-AppName': 'shop'}
        self.check = self.call('ServerCheck', module='internal')
        if not has_stream:
            return
        self.id = self.check['connectionId']
        self.stream = self.open('/BiRequestStream/requestBiStream')
        self.write(self.stream, 'ConnectionSetup', b'{"labels":{"source":"sdk"},"tenant":null}')

    def open(self, path):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(':method', 'POST'), (':scheme', 'http'), (':path', path),
                                      (':authority', 'test'), ('content-type', 'application/grpc'),
                                      ('user-agent', self.agent)])
        return stream

    def pump(self):
        self.socket.sendall(self.h2.data_to_send())
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionResetError
        for event in self.h2.receive_data(data):
            if isinstance(event, h2.events.ResponseReceived):
                self.begun.add(event.stream_id)
            if isinstance(event, h2.events.DataReceived):
                self.input[event.stream_id] += event.data
                self.h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)

    def write(self, stream, kind, body):
        metadata = field(3, f'{kind}Request'.encode()) + b''.join(
            field(7, field(1, k.encode()) + field(2, v.encode())) for k, v in self.headers.items())
        data = field(2, metadata) + field(3, field(2, body))
        data = struct.pack('>BI', 0, len(data)) + data
        while data:
            while not (room := min(self.h2.local_flow_control_window(stream), 16384)):
                self.pump()
            self.h2.send_data(stream, data[:room])
            data = data[room:]

    def send(self, kind, raw=None, **body):
        stream = self.open('/Request/request')
        self.write(stream, kind, raw or json.dumps({'headers': {}, **body}).encode())
        self.h2.end_stream(stream)
        return stream

    def receive(self, stream):
        while len(self.input[stream]) < (end := 5 + int.from_bytes(self.input[stream][1:5], 'big')):
            self.pump()
        payload, self.input[stream] = fields(self.input[stream][5:end]), self.input[stream][end:]
        return {'@': fields(payload[2])[3].decode(), **json.loads(fields(payload[3])[2])}

    def call(self, kind, **body):
        return self.receive(self.send(kind, **body))

    def push(self):
        while (push := self.receive(self.stream))['@'] == 'ClientDetectionRequest':
            self.call('HealthCheck')
        return push

    def gets_closed(self):
        try:
            while True:
                self.push()
        except ConnectionError:
            return True
