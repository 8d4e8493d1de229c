"""A faulty proxy in front of govfs-web, for network.t.

    proxy.py PORT UPSTREAM LOG

The first segment of the URL's path selects the fault.  LOG gets a line for each request.  The same
port also serves CONNECT, to loopback only.
"""
import http.client
import http.server
import select
import socket
import sys

PORT, UPSTREAM, LOG = int(sys.argv[1]), sys.argv[2], sys.argv[3]


def has_seen(operation):
    """Before the current request, which is the last line of the log."""
    with open(LOG) as log:
        return any(f'/{operation} ' in line for line in log.readlines()[:-1])


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'

    def log_message(self, *arguments):
        pass

    def record(self):
        with open(LOG, 'a') as log:
            print(self.command, self.path, 'token' if 'X-Govfs-Token' in self.headers else '-',
                  file=log)

    def reply(self, status, body, **headers):
        self.send_response(status)
        for name, value in {'Content-Length': len(body), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def do_CONNECT(self):
        self.record()
        with socket.create_connection(('127.0.0.1', int(self.path.split(':')[1]))) as server:
            self.wfile.write(b'HTTP/1.1 200 OK\r\n\r\n')
            peers = {self.connection: server, server: self.connection}
            while data := (ready := select.select(peers, [], [])[0][0]).recv(65536):
                peers[ready].sendall(data)
        self.close_connection = True

    def do_POST(self):
        self.record()
        _, fault, path = self.path.split('/', 2)
        body = self.rfile.read(int(self.headers['Content-Length']))
        operation = path.split('/')[-1]
        writes = operation in ('apply', 'put', 'confirm')
        if fault == 'redirect':
            return self.reply(307, b'', Location='/followed/' + path)
        if fault == 'portal':
            return self.reply(200, b'<html>\n')
        if fault == 'without-' + operation or fault == 'preview' and has_seen('apply'):
            return self.reply(502, b'Bad Gateway\n')
        if fault == 'old':
            path = 'api/none'
        upstream = http.client.HTTPConnection(UPSTREAM)
        upstream.request('POST', '/' + path, body, {'X-Govfs-Token': self.headers['X-Govfs-Token']})
        response = upstream.getresponse()
        text = response.read()
        if fault == 'drop' and writes or fault == 'dropread' and path.endswith('/get'):
            self.close_connection = True
        elif fault == 'gateway' and writes:
            self.reply(502, b'Bad Gateway\n')
        else:
            self.reply(response.status, text)


http.server.ThreadingHTTPServer(('127.0.0.1', PORT), Handler).serve_forever()
