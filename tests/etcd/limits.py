"""Invalid and oversized requests, and gRPC clients that do not read their responses."""
import os
import socket
import struct

from etcd_client import ENDPOINTS, Client, check, gateway_pid, prefix, wait_until

DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, END_HEADERS = 1, 4
TOO_MANY = "etcdserver: too many operations in txn request"
c = Client(ENDPOINTS[0])


class Grpc:
    """Just enough HTTP/2 to make small requests.  The server gets no window until read()."""

    def __init__(self):
        self.sock = socket.create_connection(tuple(ENDPOINTS[0].split(":")), 100)
        self.sock.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 0))
        self.stream = -1
        self.file = self.sock.makefile("rb")

    def frame(self, kind, flags, stream, body):
        self.sock.sendall(struct.pack(">IBBI", len(body), kind, flags, stream)[1:] + body)

    def call(self, method, message, authority="test"):
        headers = {":method": "POST", ":scheme": "http", ":authority": authority,
                   ":path": "/etcdserverpb." + method, "content-type": "application/grpc"}
        self.stream += 2
        self.frame(HEADERS, END_HEADERS, self.stream, "".join(
            f"\0{len(name):c}{name}{len(text):c}{text}" for name, text in headers.items()).encode())
        self.frame(DATA, END_STREAM, self.stream, struct.pack(">BI", 0, len(message)) + message)

    def receive(self, wanted):
        """The body of the first call's next frame of that type."""
        while True:
            size, kind, _, stream = struct.unpack(">IBBI", b"\0" + self.file.read(9))
            body = self.file.read(size)
            if (kind, stream) == (wanted, 1):
                return body

    def read(self):
        """Yields the messages of the first call."""
        for stream in 0, 1:
            self.frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", 2**30))
        data = bytearray()
        while True:
            data += self.receive(DATA)
            while len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
                yield data[5:end]
                del data[:end]


def field(number, data):
    return bytes([number << 3 | 2, len(data)]) + data


def status(body, headers={}):
    c.http.request("POST", "/v3/kv/txn", body, headers)
    response = c.http.getresponse()
    response.read()
    return response.status


def metric(name):
    c.http.request("GET", "/metrics")
    return int(c.http.getresponse().read().decode().split(f"\n{name} ")[1].split()[0])


def resident_mib():
    with open(f"/proc/{gateway_pid(1)}/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE") >> 20


def nested(depth):
    op = {"request_txn": nested(depth - 1)} if depth > 1 else {"request_put": {"key": b"deep"}}
    return {"success": [op]}


def test_requests():
    puts = [{"request_put": {"key": b"/n/%d" % i}} for i in range(129)]
    check(len(c.call("kv/txn", success=puts[1:])["responses"]), 128, "128 operations are allowed")
    check(c.attempt("kv/txn", success=puts), TOO_MANY, "129 operations are refused")
    check(c.call("kv/txn", **nested(8))["succeeded"], True, "8 levels are allowed")
    check(c.attempt("kv/txn", **nested(9)), TOO_MANY, "9 levels are refused")
    for key in b"k" * 4096, b"/d" * 64:
        c.put(key, b"v")
        check(c.get(key)["key"], key, f"a key of {len(key)} bytes is stored")
    for key in b"k" * 4097, b"/" * 1000, b"/d" * 65:
        check(("key is too long" in c.attempt("kv/put", key=key), c.get(key)), (True, {}),
              f"a key of {len(key)} bytes without a valid path is refused")
    bodies = [b"{", b"[]", b"{}{}", b'{"compare":1}', b'{"compare":[{"key":"!"}]}', b"[" * 10**6,
              b'{"compare":[{"key":"YQ==","target":9}]}', b'{"x":[' + b"{}," * 500000 + b"{}]}"]
    check([status(body) for body in bodies], [400] * len(bodies), "invalid JSON is refused")
    check(status(b"{}", {"Origin": "null"}), 403, "a web page cannot send requests")


def test_old_client():
    c.put(b"/old", b"the-value")
    client = Grpc()
    client.call("KV/Range", field(1, b"/old"), "#initially=[http://a:2379;http://b:2379]")
    check(b"the-value" in next(client.read()), True, "the authority of client 3.5.0 is accepted")
    invalid = Grpc()
    invalid.call("KV/Range", field(1, b"/old"), "a\r\nb")

    def is_logged():
        with open(f"{os.environ['DIR']}/1/etcd.log") as log:
            return "not valid HTTP/2" in log.read()
    wait_until(is_logged)
    check(is_logged(), True, "a call with an invalid header is rejected and logged")


def test_slow_readers():
    span = field(1, b"/slow/") + field(2, b"/slow0")
    watcher, reader, flood, value = Grpc(), Grpc(), Grpc(), b"v" * 500000
    watcher.call("Watch/Watch", field(1, span))
    wait_until(lambda: metric("etcd_debugging_mvcc_watcher_total") == 1)
    for i in range(20):
        c.put(b"/slow/%d" % i, value)
    before, requests = resident_mib(), metric("govfs_etcd_requests_total")
    reader.call("KV/Range", span)
    reader.receive(HEADERS)  # needs no window, and shows that the range precedes the deletion
    for _ in range(499):
        flood.call("KV/Range", span)
    # The server stops taking requests from a connection that has too much unsent output.
    wait_until(lambda: metric("govfs_etcd_requests_total") > requests + 50)
    check(c.get(b"/slow/0")["value"], value, "other clients are served beside 500 unread ranges")
    check(max(resident_mib() - before, 250), 250, "5 GB of unread responses take bounded memory")
    c.call("kv/deleterange", **prefix(b"/slow/"))
    c.call("kv/compaction", revision=c.put(b"/other"))
    wait_until(lambda: metric("etcd_mvcc_db_total_size_in_bytes") < 10**6)
    check(next(reader.read()).count(value), 20, "a waiting response survives compaction")
    messages = watcher.read()
    next(messages)
    last = next(message for message in messages if value not in message)
    check(last[:3], b"\x20\x01\x28", "E3: a slow watch ends with canceled and compact_revision")


wait_until(lambda: metric("etcd_debugging_mvcc_watcher_total") == 0)
test_requests()
test_old_client()
test_slow_readers()
print("done")
