"""collector.py FILE: takes OTLP over HTTP as JSON, on a port that it prints.

Each span becomes a line of FILE, with its host.  What opentelemetry-proto (trace.proto,
common.proto, resource.proto, and "JSON Protobuf Encoding" of the specification) doesn't allow
becomes a line {"wrong": ...}.  While FILE.stalls is there it answers nobody.
"""
import http.server
import json
import os
import re
import sys
import time

OUT = sys.argv[1]
NUMBER = r'\d{1,20}'
ATTRIBUTES = [{'key': '.+', 'value': {'stringValue': '(?s).*', 'intValue': NUMBER}}]
SPAN = {'traceId': '(?!0{32})[0-9a-f]{32}', 'spanId': '(?!0{16})[0-9a-f]{16}',
        'parentSpanId': '[0-9a-f]{16}', 'name': '.+', 'kind': range(6),
        'startTimeUnixNano': NUMBER, 'endTimeUnixNano': NUMBER, 'attributes': ATTRIBUTES}
REQUEST = {'resourceSpans': [{
    'resource': {'attributes': ATTRIBUTES},
    'scopeSpans': [{'scope': {'name': '.+', 'version': '.+'}, 'spans': [SPAN]}]}]}


def fits(value, schema):
    if isinstance(schema, dict):
        return isinstance(value, dict) and all(
            key in schema and fits(one, schema[key]) for key, one in value.items())
    if isinstance(schema, list):
        return isinstance(value, list) and all(fits(one, schema[0]) for one in value)
    if isinstance(schema, str):
        return isinstance(value, str) and re.fullmatch(schema, value)
    return value in schema


def plain(attributes):
    return {one['key']: next(iter(one['value'].values())) for one in attributes}


def spans(request):
    for resource in request['resourceSpans']:
        host = plain(resource['resource']['attributes'])['host.name']
        for scope in resource['scopeSpans']:
            for span in scope['spans']:
                if int(span['endTimeUnixNano']) < int(span['startTimeUnixNano']):
                    yield {'wrong': span}
                yield {**span, **plain(span['attributes']), 'host': host}


class Collector(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        while os.path.exists(OUT + '.stalls'):
            time.sleep(0.1)
        right = (self.path, self.headers['Content-Type']) == ('/v1/traces', 'application/json')
        lines = spans(request) if right and fits(request, REQUEST) else [{'wrong': request}]
        with open(OUT, 'a') as f:
            f.write(''.join(json.dumps(line) + '\n' for line in lines))
        self.send_response(200)
        self.send_header('Content-Length', '2')
        self.end_headers()
        self.wfile.write(b'{}')

    def log_message(self, *args):
        pass


server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Collector)
server.handle_error = lambda *args: None
print(server.server_port)
server.serve_forever()
