"""The work and the verdict of steady_long.t: HOST1 HOST2 HOST3 TMP [ROUNDS [VISITS]]

In one visit, a new client of each protocol connects, registers under a new name, watches, writes
and leaves.  A round is a number of visits, an etcd compaction and a checkpoint on each host.  The
first half of the rounds fills the bounded caches.  The last quarter must then use about as much as
the third one.  Only work is counted, never time.
"""
import fcntl
import glob
import http.client
import json
import os
import subprocess
import sys
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import apollo_client
import etcd_client
import nacos_client
import zk

ROUNDS, VISITS = [*map(int, sys.argv[5:]), *(16, 100)[len(sys.argv[5:]):]]
DIR = Path(os.environ['DIR'])
ZOOKEEPER, ETCD, NACOS, _ = os.environ['ENDPOINTS'].split()
WEB = urllib.parse.urlsplit(os.environ['WEB']).netloc
HOSTS = range(1, 7)
WORKERS = 10  # visit n belongs to worker n % WORKERS
# Hosts keep 8 MiB of the log in memory; this much in each visit fills that in the first half.
PADDING_BYTES = 16 << 10
# A mount keeps descriptors for this many programs (LIMIT_PROGRAMS), also after they have ended.
REMEMBERED_PROGRAMS = 256
# The cluster ages by this much in each round, so that history expires after four.
ROUND_DAYS = 25
DAEMONS = {*(f'h{host} govfsd' for host in HOSTS), 'h1 doors', 'h1 etcd', 'h1 nacos', 'h1 apollo',
           'h1 govfs-web', 'h1 govfs-archive', 'h6 govfs-archive', 'h4 agent', 'h4 reloader',
           'h4 steps'}
# How much more the last quarter may use; it has about 7,000 revisions.  The heap is measured as
# resident anonymous memory.  The state grows by the tombstones of deleted names and keys, whose
# limits (LIMIT_TOMBSTONES and LIMIT_KEY_TOMBS) only a much longer run reaches.
TOLERANCE = {'heap KiB': 128, 'descriptors': 8, 'state KiB': 2048, 'checkpoint KiB': 128}
# These allocate large buffers among small objects, so their resident memory includes holes.
LOOSE_HEAPS, LOOSE_HEAP_KIB = ('govfsd', 'govfs-archive'), 1024


def check(good, text):
    print(f'{int(not good)}\t{text}')


def gov(host, *args):
    return subprocess.run(['gov', args[0], '--state', DIR / f'{host}/state', *args[1:]],
                          check=True, stdout=subprocess.PIPE, text=True).stdout


def status(host):
    return json.loads(gov(host, 'status', '--json'))


def visit_mount(n):
    top = DIR / f'{n % 5 + 1}/gov'
    (top / f'config/.new{n}').write_bytes(os.urandom(PADDING_BYTES))
    (top / f'config/.new{n}').rename(top / f'config/file{n % WORKERS}')
    with open(top / f'locks/job{n % WORKERS}', 'a') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        (top / f'status/service{n}').write_text('up')
    (top / f'status/service{n}').unlink()
    (top / '.gov/health').read_text()


def visit_zookeeper(n):
    client = zk.Client(ZOOKEEPER)
    path = client.create(f'/client{n}', mode=zk.EPHEMERAL)
    client.exists(f'/absent{n}', watch=True)
    client.get(path, watch=True)
    client.set(path, b'up')
    assert client.told() == [('data', path)]
    client.close()


def visit_etcd(n):
    client, key = etcd_client.Client(ETCD), b'/clients/%d' % n
    watch = client.watch(key=key)
    lease = client.call('lease/grant', TTL=600)['ID']
    etcd_client.events_until(watch, client.put(key, b'up', lease=lease))
    client.put(b'/counter', b'%d' % n)
    client.call('lease/revoke', ID=lease)
    watch.close()
    client.http.close()


def visit_nacos(n):
    client = nacos_client.Grpc(NACOS)
    service = {'serviceName': 'shop', 'groupName': nacos_client.GROUP}
    config = {'dataId': f'shop{n % WORKERS}', 'group': nacos_client.GROUP}
    for answer in (
            client.call('SubscribeService', subscribe=True, **service),
            client.call('Instance', type='registerInstance', **service,
                        instance={'ip': '127.0.0.1', 'port': n % 60000 + 1}),
            client.call('ConfigBatchListen', listen=True, configListenContexts=[config]),
            client.call('ConfigPublish', content=str(n), **config)):
        assert answer['resultCode'] == 200, answer
    client.socket.close()


def visit_apollo(n):
    app = f'shop{n % WORKERS}'
    apollo_client.save(f'{app}/default/application.properties', f'n={n}')
    assert apollo_client.notified(apollo_client.poll(app, {'application': -1}))
    assert apollo_client.values(f'{app}/default/application') == {'n': str(n)}


def visit_api(n):
    connection = http.client.HTTPConnection(WEB, timeout=120)
    for method, body in ('PUT', str(n)), ('GET', None):
        connection.request(method, f'/api/v1/files/config/api{n % WORKERS}', body,
                           {'Authorization': 'Bearer ' + os.environ['TOKEN']})
        response = connection.getresponse()
        assert response.status < 300, response.status
        response.read()
    connection.close()


def end_round(n):
    """Like Kubernetes, it compacts etcd's journal, which otherwise grows to 256 MiB."""
    leader = status(1)['leader'].removeprefix('h')
    gov(leader, 'debug', 'fault', 'lived_s', str(ROUND_DAYS * 86400))
    rev = etcd_client.Client(ETCD).put(b'/round')
    subprocess.run(['etcdctl', '--endpoints', ETCD, '--command-timeout', '100s', '--dial-timeout',
                    '100s', 'compact', str(rev)], check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, 'ETCDCTL_API': '3'})
    (DIR / '1/gov/config/app/version').write_text(str(n))
    gov(1, 'step', '--again', '--hosts', 'host=h4', 'round', '--', 'nothing')
    rev = status(1)['rev']
    for host in HOSTS:
        etcd_client.wait_until(lambda host=host: status(host)['replayed'] >= rev)
        gov(host, 'checkpoint')
        (DIR / f'{host}/gov/.gov/metrics').read_text()


def processes():
    """Helpers share the log of the daemon that started them."""
    found = {}
    for link in glob.glob('/proc/[0-9]*/fd/2'):
        proc = Path(link).parents[1]
        try:
            log = Path(os.readlink(link))
            if log.parent.parent == DIR:
                role = (proc / 'comm').read_text().strip() if log.name == 'log' else log.stem
                found[f'h{log.parent.name} {role}', proc.name] = proc
        except OSError:
            pass
    return found


def size_kib(path):
    """Without reserved blocks.  du fails if a file goes away, but still prints the sum."""
    du = subprocess.run(['du', '-sk', '--apparent-size', path], capture_output=True, text=True,
                        check=False)
    return int(du.stdout.split()[0])


def sample():
    used = {}
    for (name, pid), proc in processes().items():
        try:
            memory = dict(line.split(':', 1) for line in (proc / 'status').read_text().splitlines())
            used[name, pid, 'heap KiB'] = int(memory['RssAnon'].split()[0])
            used[name, pid, 'descriptors'] = len(os.listdir(proc / 'fd'))
        except (OSError, KeyError):
            pass  # a helper that has done its job
    for host in HOSTS:
        state = DIR / f'{host}/state'
        newest = max(state.glob('checkpoints/' + '[0-9a-f]' * 16))
        used[f'h{host}', '', 'state KiB'] = size_kib(state)
        used[f'h{host}', '', 'checkpoint KiB'] = size_kib(newest)
    return used


def in_new_thread(function, *args):
    """To a mount, each thread is another program."""
    with ThreadPoolExecutor(1) as pool:
        pool.submit(function, *args).result()


def greet_mounts(worker):
    for _ in range(worker, REMEMBERED_PROGRAMS, WORKERS):
        for host in HOSTS[:-1]:
            in_new_thread((DIR / f'{host}/gov/config/file{worker}').write_text, 'first')


def visit_all(n):
    for visit in visit_mount, visit_zookeeper, visit_etcd, visit_nacos, visit_apollo, visit_api:
        visit(n)


def work(numbers):
    for n in numbers:
        in_new_thread(visit_all, n)


def judge(samples):
    """The minimum ignores buffers, connections and log segments that come and go."""
    half = samples[ROUNDS // 2:]
    lasting = sorted(set(half[0]).intersection(*half))
    check({name for name, _, _ in lasting} >= DAEMONS, 'no daemon has restarted')
    for key in lasting:
        name, _, what = key
        values = [one[key] for one in half]
        before, after = min(values[:len(half) // 2]), min(values[len(half) // 2:])
        is_loose = what == 'heap KiB' and name.endswith(LOOSE_HEAPS)
        tolerance = LOOSE_HEAP_KIB if is_loose else TOLERANCE[what]
        check(after <= before + tolerance, f'{name}, {what}: {before}, then {after}')


def main():
    samples, revs = [], []
    with ThreadPoolExecutor(WORKERS) as pool:
        list(pool.map(greet_mounts, range(WORKERS)))
    for number in range(ROUNDS):
        numbers = range(number * VISITS, (number + 1) * VISITS)
        with ThreadPoolExecutor(WORKERS) as pool:
            list(pool.map(work, (numbers[i::WORKERS] for i in range(WORKERS))))
        end_round(number)
        samples.append(sample())
        revs.append(status(1)['rev'])
    oldest = status(1)['history']['rev']
    check(oldest > revs[ROUNDS // 2 - 1],
          f'history has turned over in the second half: revisions {oldest} to {revs[-1]} are left')
    judge(samples)
    print('done')


main()
