"""round_trips.py DIRECTORY RTT_MS [ROW...]: what tests/bench/round_trips measures on one host.

A count is the fastest of SAMPLES (default: 3) runs, less the same command's time on a local disk,
divided by the round-trip time.
"""
import fcntl
import http.client
import json
import os
import subprocess
import sys
import tempfile
import time

import zk

DIRECTORY, RTT_MS, *CHOSEN = sys.argv[1:]
RTT, SAMPLES = float(RTT_MS) / 1000, int(os.environ.get('SAMPLES', 3))


def timed(call, *arguments, **options):
    began = time.monotonic()
    call(*arguments, **options)
    return time.monotonic() - began


def shell(line):
    """$N differs in each run, because an unchanged file needs no commit."""
    return timed(subprocess.run, line, shell=True, check=True, stdin=subprocess.DEVNULL,
                 stdout=subprocess.DEVNULL, env={**os.environ, 'N': str(time.monotonic_ns())})


def lock():
    with open('f', 'r+') as file:
        return timed(fcntl.flock, file, fcntl.LOCK_EX) + timed(fcntl.flock, file, fcntl.LOCK_UN)


def etcd_put():
    def put():
        link.request('POST', '/v3/kv/put', json.dumps({'key': 'YQ==', 'value': 'YQ=='}))
        assert 'header' in json.load(link.getresponse())
    link = http.client.HTTPConnection('127.0.0.1', 2379)
    return timed(put)


def zookeeper_set():
    client, path = zk.Client('127.0.0.1:2181'), f'/{time.monotonic_ns()}'
    client.create(path)
    return timed(client.set, path, b'x')


COMMANDS = {
    'echo': 'echo $N > f',
    'mv': 'mv f g$N',
    'mkdir': 'mkdir d$N',
    'rm': 'rm f',
    'cp': 'cp /etc/passwd n$N',
    'sed': 'sed -i "s/.*/$N/" f',
    'rsync': 'rsync -a /etc/passwd n$N',
    'vim': 'vim -n -u NONE -N -es -c "set backupskip=" -c "s/.*/$N/" -c wq f',
}
CALLS = {'put': lambda: shell('echo $N | gov put f'), 'lock': lock, 'etcd': etcd_put,
         'zookeeper': zookeeper_set}


def fastest(directory, pause, call, *arguments):
    os.chdir(directory)
    times = []
    for _ in range(SAMPLES):
        shell('test -e f || echo 0 > f')
        time.sleep(pause)  # for the messages of the previous command, which would delay this one
        times.append(call(*arguments))
    return min(times)


def count(row, remote, local):
    if row in CALLS:
        return fastest(remote, 3 * RTT, CALLS[row]) / RTT
    line = COMMANDS[row]
    return (fastest(remote, 3 * RTT, shell, line) - fastest(local, 0, shell, line)) / RTT


with tempfile.TemporaryDirectory() as disk:
    work = tempfile.mkdtemp(dir=DIRECTORY)
    print(', '.join(f'{row} {count(row, work, disk):.1f}' for row in CHOSEN or [*COMMANDS, *CALLS]))
