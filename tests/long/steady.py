"""The work and the verdict of steady_long.t: HOST1 HOST2 HOST3 TMP [ROUNDS [VISITS]]

In one visit, a new client of each protocol connects, registers under a new name, watches, writes
and leaves.  A round is a number of visits, an etcd compaction and a checkpoint on each host.  The
first half of the rounds fills the bounded caches and tables.  Nothing may grow in the second half.
Only work is counted, never time.
"""
import array
import collections
import contextlib
import fcntl
import functools
import glob
import http.client
import json
import os
import shutil
import struct
import subprocess
import sys
import tarfile
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import apollo_client
import etcd_client
import nacos_client
import zk

ROUNDS, VISITS = [*map(int, sys.argv[5:]), *(16, 100)[len(sys.argv[5:]):]]
DIR, HEAP_DIR = Path(os.environ['DIR']), Path(os.environ['HEAP_DIR'])
ZOOKEEPER, ETCD, NACOS, _ = os.environ['ENDPOINTS'].split()
WEB = urllib.parse.urlsplit(os.environ['WEB']).netloc
HOSTS = range(1, 7)
WORKERS = 10  # visit n belongs to worker n % WORKERS
# Hosts keep 8 MiB of the log in memory; this much in each visit fills that in the first half.
PADDING_BYTES = 16 << 10
# A mount remembers this many threads (TIDS), and descriptors for fewer, also after they have ended.
REMEMBERED_THREADS = 1024
TOMBSTONES = 65536  # LIMIT_TOMBSTONES
BATCH_FILES = 2000  # created, and as many deleted, in one command
HEAP_SITES = 1021  # SITES in heap.c
CHECKPOINTS = 'checkpoints/' + '[0-9a-f]' * 16
# Key families of schema.h; all others are the tree.
FAMILIES = {0x26: 'tombstones', 0x27: 'tombstones',
            **dict.fromkeys((0x38, 0x39, 0x3a, 0x3b, 0x71, 0x73, 0xfc, 0xfd, 0xfe), 'history')}
# The cluster ages by this much in each round, so that history expires after four.
ROUND_DAYS = 25
DAEMONS = {*(f'h{host} govfsd' for host in HOSTS), 'h1 doors', 'h1 etcd', 'h1 nacos', 'h1 apollo',
           'h1 govfs-web', 'h1 govfs-archive', 'h6 govfs-archive', 'h4 agent', 'h4 reloader',
           'h4 steps'}
# A stall can make govfsd allocate bounded buffers that it keeps, such as 256 KiB for KEEP_BATCHES.
# The second half has about 14,000 revisions, so this finds a leak of 30 bytes in each.
HEAP_TOLERANCE_KIB = 384
# How much more the last quarter may use than the third one.  An observer's copy of the log, in its
# state directory, varies by the 2 MiB of a round; a quarter writes 8 MiB.
TOLERANCE = {'descriptors': 8, 'checkpoints': 0, 'tree KiB': 4, 'history KiB': 64,
             'database KiB': 512, 'state KiB': 2048}


def check(good, text):
    print(f'{int(not good)}\t{text}')


def gov(host, *args, stderr=None):
    return subprocess.run(['gov', args[0], '--state', DIR / f'{host}/state', *args[1:]],
                          check=True, stdout=subprocess.PIPE, stderr=stderr, text=True).stdout


def status(host):
    return json.loads(gov(host, 'status', '--json'))


def await_replay():
    rev = status(1)['rev']
    for host in HOSTS:
        etcd_client.wait_until(lambda host=host: status(host)['replayed'] >= rev)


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
    await_replay()
    for host in HOSTS:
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
    """Without checkpoints.  du fails if a file goes away, but still prints the sum."""
    du = subprocess.run(['du', '-sk', '--apparent-size', '--exclude', CHECKPOINTS, path],
                        capture_output=True, text=True, check=False)
    return int(du.stdout.split()[0])


def heap_bytes(pid):
    """The live heap by calling address, or the resident memory of a helper that lacks heap.c."""
    counters = HEAP_DIR / pid
    if not counters.exists():
        _, resident, shared, *_ = map(int, Path(f'/proc/{pid}/statm').read_text().split())
        return collections.Counter({0: (resident - shared) * os.sysconf('SC_PAGESIZE')})
    table = array.array('q', counters.read_bytes()[:HEAP_SITES * 16])
    return collections.Counter(dict(zip(table[::2], table[1::2])))


def total_kib(heap):
    return sum(heap.values()) >> 10


def place_of(pid, address):
    """FILE+OFFSET, for addr2line."""
    starts = {}
    for line in Path(f'/proc/{pid}/maps').read_text().splitlines():
        start, end = (int(number, 16) for number in line.split()[0].split('-'))
        file = os.path.basename(line.split()[-1])
        starts.setdefault(file, start)
        if start <= address < end:
            return f'{file}+{address - starts[file]:#x}'
    return '?'


def replicated_state():
    """Rows and bytes in host 1's newest checkpoint (archive_format.h).  The database file would
    hide growth in its free pages, and the checkpoint's size depends on the compression."""
    data = max((DIR / '1/state').glob(CHECKPOINTS)).read_bytes()
    at, packed = 72 + struct.unpack_from('<I', data, 12)[0] + 8, b''
    while (block := struct.unpack_from('<4I', data, at))[0] == 1:
        packed += data[at + 24:at + 24 + block[3]]
        at += 24 + block[3]
    pairs = subprocess.run(['zstd', '-dc'], input=packed, check=True, stdout=subprocess.PIPE).stdout
    at, rows, sizes = 0, collections.Counter(), collections.Counter()
    while at < len(pairs):
        key_len, family = struct.unpack_from('<HB', pairs, at)
        size = key_len + struct.unpack_from('<I', pairs, at + 2 + key_len)[0]
        rows[FAMILIES.get(family, 'tree')] += 1
        sizes[FAMILIES.get(family, 'tree')] += size
        at += 6 + size
    return rows, sizes


def fill_archive_buffers():
    """They keep the size of the largest segment, which depends on timing in the rounds."""
    large = Path(sys.argv[4]) / 'large'
    large.mkdir()
    for name in 'abc':
        (large / name).write_bytes(os.urandom(1000000))
    (DIR / '1/gov/config/large').mkdir()
    gov(1, 'apply', large, DIR / '1/gov/config/large', stderr=subprocess.DEVNULL)
    shutil.rmtree(DIR / '1/gov/config/large')


def fill_tombstones():
    """Only when the table is full does each deleted name push out an older one."""
    archive, names = Path(sys.argv[4]) / 'names.tar', DIR / '1/gov/config/names'
    names.mkdir()
    for first in range(0, TOMBSTONES + BATCH_FILES, BATCH_FILES):
        with tarfile.open(archive, 'w') as tar:
            for n in range(first, first + (BATCH_FILES if first < TOMBSTONES else 1)):
                tar.addfile(tarfile.TarInfo(f'gone{n}'))
        gov(1, 'apply', '--delete', archive, names, stderr=subprocess.DEVNULL)


def sample():
    used = {}
    for (name, pid), proc in processes().items():
        with contextlib.suppress(OSError):  # a helper that has done its job
            used[name, pid, 'descriptors'] = len(os.listdir(proc / 'fd'))
    for host in HOSTS:
        used[f'h{host}', '', 'state KiB'] = size_kib(DIR / f'{host}/state')
        used[f'h{host}', '', 'database KiB'] = size_kib(DIR / f'{host}/state/store/data.mdb')
        used[f'h{host}', '', 'checkpoints'] = len(list((DIR / f'{host}/state').glob(CHECKPOINTS)))
    _, sizes = replicated_state()
    for part in 'tree', 'history':
        used['checkpoint', '', f'{part} KiB'] = sizes[part] >> 10
    return used


def has_flushed(host):
    """Until then, the newest commits are on the heap (buffer.h)."""
    database, redo = (DIR / host / f'state/store/data.{end}' for end in ('mdb', 'new'))
    return database.stat().st_mtime_ns >= redo.stat().st_mtime_ns


def idle_heaps():
    """The smallest of several readings for each calling address, because other work allocates for
    a moment.  The smallest sum would depend on which reading is quiet: a voter's log shrinks to
    the last round with the first write after a checkpoint, and grows with each further one."""
    heaps, running = {}, processes()
    for _ in range(16):
        (DIR / '1/gov/config/file0').write_bytes(os.urandom(160 << 10))
        await_replay()
        for name, pid in running:
            etcd_client.wait_until(functools.partial(has_flushed, name[1]))
            with contextlib.suppress(OSError):  # a helper that has done its job
                now = heap_bytes(pid)
                heaps[name, pid] = now & heaps.get((name, pid), now)
    return heaps


def in_new_thread(function, *args):
    """To a mount, each thread is another program."""
    with ThreadPoolExecutor(1) as pool:
        pool.submit(function, *args).result()


def greet_mounts(worker):
    for _ in range(worker, REMEMBERED_THREADS, WORKERS):
        for host in HOSTS[:-1]:
            in_new_thread((DIR / f'{host}/gov/config/file{worker}').write_text, 'first')


def visit_all(n):
    for visit in visit_mount, visit_zookeeper, visit_etcd, visit_nacos, visit_apollo, visit_api:
        visit(n)


def work(numbers):
    for n in numbers:
        in_new_thread(visit_all, n)


def judge_heaps(before, after):
    lasting = sorted(before.keys() & after.keys())
    measured = {name for name, pid in lasting if (HEAP_DIR / pid).exists()}
    check(measured >= DAEMONS, 'no daemon is missing or has restarted')
    for name, pid in lasting:
        old, new = before[name, pid], after[name, pid]
        check(total_kib(new) <= total_kib(old) + HEAP_TOLERANCE_KIB,
              f'{name}, heap KiB: {total_kib(old)}, then {total_kib(new)}')
        for address, size in (new - old).items():
            if size >> 10 >= HEAP_TOLERANCE_KIB // 10:
                print(f'#\t{name}: {size} more bytes from {place_of(pid, address)}')


def judge(half):
    """The minimum ignores connections and log segments that come and go."""
    for key in sorted(set(half[0]).intersection(*half)):
        name, _, what = key
        values = [one[key] for one in half]
        before, after = min(values[:len(half) // 2]), min(values[len(half) // 2:])
        check(after <= before + TOLERANCE[what], f'{name}, {what}: {before}, then {after}')


def run_round(number):
    numbers = range(number * VISITS, (number + 1) * VISITS)
    with ThreadPoolExecutor(WORKERS) as pool:
        list(pool.map(work, (numbers[i::WORKERS] for i in range(WORKERS))))
    end_round(number)


def main():
    fill_archive_buffers()
    fill_tombstones()
    with ThreadPoolExecutor(WORKERS) as pool:
        list(pool.map(greet_mounts, range(WORKERS)))
    for number in range(ROUNDS // 2):
        run_round(number)
    half_rev, heaps, samples = status(1)['rev'], idle_heaps(), []
    for number in range(ROUNDS // 2, ROUNDS):
        run_round(number)
        samples.append(sample())
    judge_heaps(heaps, idle_heaps())
    judge(samples)
    check(replicated_state()[0]['tombstones'] == 2 * TOMBSTONES, 'tombstones stay at their limit')
    end = status(1)
    check(end['history']['rev'] > half_rev,
          f'history has turned over in the second half, revisions {half_rev} to {end["rev"]}')
    print('done')


main()
