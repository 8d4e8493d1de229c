#!/usr/bin/env python3
"""Times gov access on one host, and another client's writes meanwhile.

    tests/bench/access.py [FILES]      default: 50,000 files, owned by a team of 200 accounts
"""
import os
import subprocess
import sys
import tempfile
import time

SOURCE = os.path.abspath(os.path.dirname(__file__) + '/../..')
GOV = os.environ.get('GOV_BUILD', SOURCE + '/build') + '/gov'
ACCOUNTS = 200
sys.dont_write_bytecode = True
sys.path.insert(0, SOURCE + '/tests/api')
from client import follow_link  # noqa: E402


def fill(api, n_files):
    for n in range(ACCOUNTS):
        api.post('accounts', account=f'u{n}', uid=7000 + n, groups=[5000])
    api.post('changes', changes=[{'path': 'config/shop', 'directory': True, 'mode': '0700'}])
    for first in range(0, n_files, 1000):
        api.post('changes', changes=[
            {'path': f'config/shop/{n // 500}/{n}.conf', 'content': 'x', 'parents': True,
             'uid': 7000 + n % ACCOUNTS} for n in range(first, min(first + 1000, n_files))])


def cpu_seconds(daemon):
    with open(f'/proc/{daemon}/stat') as f:
        return sum(map(int, f.read().split()[13:15])) / os.sysconf('SC_CLK_TCK') + sum(
            os.times()[2:4])


def measure(api, daemon, words):
    start, cpu, slowest = time.monotonic(), cpu_seconds(daemon), 0
    with tempfile.TemporaryFile() as output:
        command = subprocess.Popen([GOV, 'access', *words.split(), 'config/shop'], stdout=output)
        while command.poll() is None:
            began = time.monotonic()
            api.put('config/written', str(began))
            slowest = max(slowest, time.monotonic() - began)
            time.sleep(0.02)
        assert command.returncode == 0, words
        output.seek(0)
        print(f'{words:20} {time.monotonic() - start:5.1f} s   CPU {cpu_seconds(daemon) - cpu:4.1f}'
              f' s {len(output.readlines()):7} lines   slowest write {1000 * slowest:4.0f} ms',
              flush=True)


def main():
    with tempfile.TemporaryDirectory(dir=os.environ.get('BENCH_DIR', '/var/tmp')) as tmp:
        cluster = [SOURCE + '/examples/cluster', tmp + '/c']
        try:
            subprocess.check_call(cluster + ['up', '1', '--no-mount'])
            api = follow_link(subprocess.check_output(cluster + ['web', '1'], text=True).strip())
            daemon = int(subprocess.check_output(cluster + ['pid', '1']))
            os.environ['GOV_STATE'] = tmp + '/c/1/state'
            fill(api, int((sys.argv + [50000])[1]))
            # After the first grant, each file has a row for its owner.
            for words in ('grant @5000 read', 'show', 'grant @5000 write', 'show', 'show --who u7',
                          'revoke @5000'):
                measure(api, daemon, words)
        finally:
            subprocess.call(cluster + ['down'])


main()
