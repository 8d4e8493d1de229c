#!/usr/bin/env python3
"""The latency of saves on a host that is far from the other two, one of which leads.

    unshare --net tests/bench/distance.py RTT_MS [GOVFSD_OPTION...]

Run it as root.  GOV_BUILD selects the programs, and BENCH_DIR the disk (default: /var/tmp).
The link is a pair of TUN devices, because not every kernel has netem.
"""
import collections
import fcntl
import multiprocessing
import os
import select
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SRC = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get('GOV_BUILD', SRC / 'build')).resolve()
NEAR, FAR, NAMESPACE = '10.7.8.1', '10.7.8.2', f'govbench{os.getpid()}'
TUNSETIFF, IFF_TUN_NO_PI = 0x400454ca, 0x1001
SAMPLES = 40


def run(*words):
    return subprocess.check_output(words, text=True).strip()


def ip(line):
    run('ip', *line.split())


def tun(name):
    fd = os.open('/dev/net/tun', os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH22x', name.encode(), IFF_TUN_NO_PI))
    return fd


def forward(near, far, delay_s):
    queue = collections.deque()
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        for fd in select.select([near, far], [], [], timeout)[0]:
            packet = os.read(fd, 1 << 16)
            queue.append((time.monotonic() + delay_s, far if fd == near else near, packet))
        while queue and queue[0][0] <= time.monotonic():
            os.write(*queue.popleft()[1:])


def connect(rtt_ms):
    args = tun('near'), tun('far'), rtt_ms / 2000
    ip(f'link set far netns {NAMESPACE}')
    for where, name, address in ('', 'near', NEAR), (f'-n {NAMESPACE}', 'far', FAR):
        ip(f'{where} address add {address}/24 dev {name}')
        ip(f'{where} link set {name} up')
        ip(f'{where} link set lo up')
    multiprocessing.get_context('fork').Process(target=forward, args=args, daemon=True).start()


def overwrite(path):
    path.write_bytes(os.urandom(256))


def by_rename(path):
    overwrite(path.with_suffix('.new'))
    path.with_suffix('.new').rename(path)


def measure(path):
    for save in overwrite, by_rename:
        times = []
        for _ in range(SAMPLES):
            began = time.monotonic()
            save(path)
            times.append(time.monotonic() - began)
        print(f"{save.__name__}: median {1000 * statistics.median(times):.1f} ms,",
              f"fastest {1000 * min(times):.1f} ms")


def benchmark(tmp):
    daemon, cluster = tmp / 'govfsd', (SRC / 'examples/cluster', tmp / 'c')
    daemon.write_text(f'''#!/bin/sh
case $2 in */3/govfs.conf) far="nsenter --net=/run/netns/{NAMESPACE}" ;; *) far= ;; esac
exec $far "{BUILD}/govfsd" "$@"
''')
    daemon.chmod(0o755)
    os.environ.update(GOV=f'{BUILD}/gov', GOVFSD=str(daemon), GOV_STATE=f'{tmp}/c/1/state',
                      CLUSTER_ADDRESSES=f'{NEAR} {NEAR} {FAR}')
    try:
        run(*cluster, 'up', '3', *sys.argv[2:])
        if run(*cluster, 'leader') == '3':
            run(BUILD / 'gov', 'transfer', 'h1')
        measure(tmp / 'c/3/gov/config/f')
    finally:
        run(*cluster, 'down')


def main():
    if len(sys.argv) < 2 or run('ip', '-brief', 'link', 'show', 'up'):
        sys.exit(__doc__)
    ip(f'netns add {NAMESPACE}')
    try:
        connect(float(sys.argv[1]))
        with tempfile.TemporaryDirectory(dir=os.environ.get('BENCH_DIR', '/var/tmp')) as tmp:
            benchmark(Path(tmp))
    finally:
        ip(f'netns del {NAMESPACE}')


main()
