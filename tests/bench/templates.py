#!/usr/bin/env python3
"""Measures the CPU time and memory of gov render, with as many keys as instances, on one host.

    tests/bench/templates.py [COUNT...]      default: 1, 1,000 and 10,000

CPU time is that of gov with its engine, and that of govfsd.  Memory is the sum of the resident
peaks of gov and the engine, so shared libraries count twice.  ROUNDS sets the rounds (default: 7).
"""
import os
import re
import select
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
GOV = Path(os.environ.get('GOV_BUILD', SOURCE / 'build'), 'gov')
ROUNDS = int(os.environ.get('ROUNDS') or 7)
TEMPLATE = """{% for name in ls('keys') %}
set {{ name }} {{ read('keys/' ~ name) }};
{% endfor %}
{% for i in service('web') %}
server {{ i.address }};
{% endfor %}
"""


def run(*command):
    return subprocess.check_output(command, text=True)


def add_files(directory, numbers):
    for first in range(0, len(numbers), 2000):
        with tempfile.TemporaryDirectory() as local:
            for n in numbers[first:first + 2000]:
                Path(local, f'n{n}').write_text(f'10.0.{n // 256 % 256}.{n % 256}:8080\n')
            run(GOV, 'apply', local, directory)


def daemon_ms(pid):
    return sum(int(file.read_text().split()[0])
               for file in Path(f'/proc/{pid}/task').glob('*/schedstat')) / 1e6


def cpu_ms(template, count):
    with subprocess.Popen([GOV, 'render', template], stdout=subprocess.PIPE) as gov:
        lines = gov.stdout.readlines()
        _, status, usage = os.wait4(gov.pid, 0)
    assert status == 0 and len(lines) == 2 * count
    return 1000 * (usage.ru_utime + usage.ru_stime)


def memory_mib(template):
    """wait4() gives only the larger peak, the engine's.  A full pipe holds gov to read its own."""
    padded = template.with_name('padded.j2')
    padded.write_text(TEMPLATE + ' ' * 70000)
    with subprocess.Popen([GOV, 'render', padded], stdout=subprocess.PIPE) as gov:
        select.select([gov.stdout], [], [])
        own = re.search(r'VmHWM:\s*(\d+)', Path(f'/proc/{gov.pid}/status').read_text())
        gov.stdout.read()
        return (int(own[1]) + os.wait4(gov.pid, 0)[2].ru_maxrss) / 1024


def measure(mount, daemon, counts):
    template = mount / 'config/t.j2'
    template.write_text(TEMPLATE)
    (mount / 'status/web').mkdir()
    run(GOV, 'ttl', mount / 'status/web', '1h')
    print(f'gov render, {ROUNDS} rounds')
    for previous, count in zip([0, *counts], counts):
        for directory in 'config/keys', 'status/web':
            add_files(mount / directory, range(previous, count))
        memory, before = memory_mib(template), daemon_ms(daemon)
        times = [cpu_ms(template, count) for _ in range(ROUNDS)]
        print(f'{count:6} keys and instances: median {statistics.median(times):4.0f} ms of CPU '
              f'({min(times):.0f} to {max(times):.0f}), {memory:.0f} MiB; '
              f'govfsd {(daemon_ms(daemon) - before) / ROUNDS:.0f} ms', flush=True)


with tempfile.TemporaryDirectory() as scratch:
    cluster = SOURCE / 'examples/cluster', f'{scratch}/c'
    try:
        subprocess.run([*cluster, 'up', '1'], stdout=subprocess.DEVNULL, check=True)
        measure(Path(scratch, 'c/1/gov'), int(run(*cluster, 'pid', '1')),
                sorted(map(int, sys.argv[1:])) or [1, 1000, 10000])
    finally:
        run(*cluster, 'down')
