"""gov partition delete, through a proxy that refuses every change as if it had lost a race."""
import json
import os
import socket
import socketserver
import subprocess
import sys
import threading

tmp, state = sys.argv[4:]
ATTEMPTS_MAX = 12  # in one second, with a pause of 0.1 s


class Proxy(socketserver.StreamRequestHandler):
    def handle(self):
        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.connect(f'{state}/control')
            replies = daemon.makefile('rb')
            for line in self.rfile:
                request = json.loads(line)
                if request['request'] != 'apply':
                    daemon.sendall(line)
                    self.wfile.write(replies.readline())
                    continue
                attempts.append(request)
                # Another refusal ends a command that would go on for ever.
                code = refusal if len(attempts) <= ATTEMPTS_MAX else 'internal'
                self.wfile.write(json.dumps({'ok': False, 'refusal': code}).encode() + b'\n')


os.mkdir(f'{tmp}/proxy')
server = socketserver.ThreadingUnixStreamServer(f'{tmp}/proxy/control', Proxy)
threading.Thread(target=server.serve_forever, daemon=True).start()
for refusal in 'conflict', 'not_empty':
    attempts = []
    run = subprocess.run(['gov', 'partition', '--state', f'{tmp}/proxy', 'delete', '-y', 'team',
                          '--timeout', '1s'], capture_output=True, check=False)
    print(f'#\t{len(attempts)} attempts, status {run.returncode}: {run.stderr!r}')
    print(f'{int(not (run.returncode == 1 and 0 < len(attempts) <= ATTEMPTS_MAX))}\t'
          f'delete pauses after the refusal {refusal}, and ends at its timeout')
print('done')
