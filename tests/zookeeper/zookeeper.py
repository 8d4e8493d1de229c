"""zookeeper.py MOUNT... TMP [CASE...]: as run_actors starts it, with a door on each host."""
import ctypes
import os
import random
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
import traceback

import zk
from mixed import transcript
from mounts import sync
from zk import CONTAINER, EPHEMERAL, OPEN, SEQUENTIAL, TTL, Client, Expired, Long, Refused

A, B, C, TMP = sys.argv[1:5]
DOORS, DIR = os.environ['DOORS'].split(), os.environ['DIR']
CASES = []
case = CASES.append


def check(text, got, want=True):
    print('%d\t%s' % (got != want, text))
    if got != want:
        print('#\tgot %.300r, want %.300r' % (got, want))


def refusal(call, *args, **more):
    try:
        call(*args, **more)
    except (Refused, Expired, OSError) as e:
        return e.args[0] if isinstance(e, Refused) else \
            'expired' if isinstance(e, Expired) else 'closed'
    return 'ok'


def until(condition, seconds=60):
    end = time.monotonic() + seconds
    while not condition() and time.monotonic() < end:
        time.sleep(0.05)
    return bool(condition())


def shell(script, at=B):
    """On host 2, when that shows all."""
    sync(at)
    return subprocess.run(['bash', '-euc', script], cwd=at + '/zk', check=True, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE).stdout.strip()


def cluster(*args):
    subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, *args], check=True,
                   stdout=subprocess.DEVNULL)


def door_pid(host):
    with open('%s/%d/doors.pid' % (DIR, host)) as f:
        return int(f.read())


def end_door(host):
    pid = door_pid(host)
    os.kill(pid, 9)
    until(lambda: refusal(zk.word, DOORS[host - 1], 'ruok') == 'closed')


@case
def nodes():
    c = Client(DOORS[0])
    check('the first client finds what each ZooKeeper has', c.children('/'), ['zookeeper'])
    c.create('/n', b'one')
    made = c.exists('/n')
    c.create('/n/a')
    c.create('/n/b', None)
    c.delete('/n/a')
    data, stat = c.get('/n')
    check('a node keeps its data and revisions when it gets children',
          (data, stat[:5]), (b'one', made[:5]))
    check('cversion counts those that come and go', (stat.cversion, stat.children), (3, 1))
    check('pzxid is that of the last of them', stat.pzxid, c.zxid)
    check('null stays null', c.get('/n/b')[0], None)
    check('the same data is another version', c.set('/n', b'one').version, 1)
    check('a sequence counts all children that were made',
          c.create('/n/s-', mode=SEQUENTIAL), '/n/s-0000000002')
    check('its name may be its number', c.create('/n/', mode=SEQUENTIAL), '/n/0000000003')
    c.create('/n/e', mode=EPHEMERAL)
    check('each refusal has its code',
          [refusal(c.create, '/n'), refusal(c.create, '/x/y'), refusal(c.delete, '/n'),
           refusal(c.set, '/n', b'', 7), refusal(c.create, '/n/e/x'), refusal(c.create, '/n//x'),
           refusal(c.delete, '/zookeeper'), refusal(c.call, 4711)],
          ['exists', 'no node', 'not empty', 'bad version', 'ephemeral parent', 'bad arguments',
           'bad arguments', 'unimplemented'])
    before = c.zxid
    check('a multi that fails says which part has',
          c.multi((1, '/m', b'', OPEN, 0), (13, '/n', 7), (2, '/n/b', -1)),
          ['ok', 'bad version', 'not tried'])
    results = c.multi((1, '/m', b'x', OPEN, 0), (1, '/m/k', b'', OPEN, 0), (5, '/m', b'y', 0),
                      (5, '/m', b'z', 1), (2, '/m/k', 0))
    check('Z1: else it is one revision, in which each part finds those before',
          ([r.version for r in results[2:4]], c.zxid), ([1, 2], before + 1))
    check('the largest file is a node', c.set('/m', bytes(1 << 20)).length, 1 << 20)
    for i in range(50):
        c.ask(5, '/m', b'%d' % i, -1)
        c.ask(4, '/m', False)
    check('Z1: requests that are sent at once are carried out in their order',
          [c.answer() and c.answer().bytes() for _ in range(50)], [b'%d' % i for i in range(50)])
    check('all below a node are counted', c.call(104, '/n').take('i'), 4)
    check('a session is told its ephemeral nodes', c.call(103, '/n').texts(), ['/n/e'])
    check('monitors are answered', [zk.word(DOORS[0], w) for w in ('ruok', 'isro')],
          ['imok', 'rw'])
    check('one host says that it leads',
          sum('Mode: leader' in zk.word(door, 'srvr') for door in DOORS), 1)
    check('mntr has figures', 'zk_ephemerals_count\t1\n' in zk.word(DOORS[0], 'mntr'))
    c.close()


@case
def names():
    c = Client(DOORS[0])
    url = 'dubbo%3A%2F%2F10.0.0.1%3A20880%2Fcom.example.Service%3F' + 'methods%3Dä%26' * 60
    odd = ['.hidden', 'old~', '#x#', '4913', '%data', '100%', '%+', 'a b', 'ä', '...', url,
           url + '0000000001', 'x' * 245, 'x' * 246, '%' * 82]
    c.create('/odd')
    for name in odd:
        c.create('/odd/' + name, name.encode())
    check('any name that ZooKeeper takes is a node', c.children('/odd'), sorted(odd))
    check('each with its own data', [c.get('/odd/' + n)[0].decode() for n in odd], odd)
    check('and one file', shell('ls odd | wc -l'), str(len(odd)))
    check('a long name has its number, too', c.create('/odd/' + url, mode=SEQUENTIAL),
          '/odd/%s%010d' % (url, len(odd)))
    shell('sed -i s/dubbo/x/ odd/dubbo*1')
    c.sync()
    check('and stays when its file is replaced', c.get('/odd/' + url + '0000000001')[0][:2], b'x%')
    shell('mkdir plain; cd plain; touch 50% %41 .x y~ ok $\'a\\nb\' $\'\\xff\'; ln -s ok link')
    c.sync()
    check('files that no node would be are none', c.children('/plain'), ['ok'])
    c.close()


@case
def editors():
    c = Client(DOORS[0])
    c.create('/app')
    c.create('/app/conf', b'max=1\n', acl=[(3, 'world', 'anyone')])
    c.create('/app/tree', b'max=1\n')
    c.create('/app/tree/below')
    c.create('/app/lives', b'max=1\n', EPHEMERAL)
    check('Z2: a node is a file, and one with children a directory',
          shell('cat app/conf app/tree/%data; find app/tree/below -type d'),
          'max=1\nmax=1\napp/tree/below')
    first = c.zxid
    c.watch('/app', recursive=True)
    ways = {
        'echo': 'echo max=2 > $f',
        'vim': "vim -es -u NONE -i NONE -c 'set nocp wb bkc=no' -c 's/=/=1/' -c wq ./$f",
        'as Emacs does': 'mv $f $f~; echo max=3 > $f; rm $f~',
        'a new file in its place': 'd=$(dirname $f); echo 4 > $d/.new; mv $d/.new $f',
    }
    for node, file in ('conf', 'conf'), ('tree', 'tree/%data'), ('lives', 'lives'):
        for way, script in ways.items():
            before = c.exists('/app/' + node)
            shell('cd app; f=%s; %s' % (file, script))
            told, (data, stat) = c.told(), c.get('/app/' + node)
            check('Z2: %s, %s: one event, the next version, the same node' % (file, way),
                  (told, data.decode().strip(), stat.version, stat.czxid, stat.owner),
                  ([('data', '/app/' + node)], shell('cat app/' + file), before.version + 1,
                   before.czxid, before.owner))
    check('its ACL has stayed', c.acl('/app/conf'), [(3, 'world', 'anyone')])
    shell('chmod g+w app/conf; touch app/conf')
    check('chmod and touch change nothing', c.told(), [])
    shell('mv app/tree app/moved')
    check('a directory that moves is nodes that go and come', c.told(),
          [('deleted', '/app/tree/below'), ('deleted', '/app/tree'), ('created', '/app/moved'),
           ('created', '/app/moved/below')])
    shell('rm app/conf; gov restore --to %d app' % first)
    c.sync()
    check('Z2: gov restore brings them back',
          [c.get('/app/' + n)[0] for n in ('conf', 'tree')] + [c.children('/app')],
          [b'max=1\n', b'max=1\n', ['conf', 'lives', 'tree']])
    check('with their ACLs', c.acl('/app/conf'), [(3, 'world', 'anyone')])
    c.set('/app/conf', b'by a client\n')
    check('a shell on the host of a client finds what that has just written',
          open(A + '/zk/app/conf').read(), 'by a client\n')
    check('gov log names the session', 'session 0x%x' % c.session in shell('gov log -n 1 app/conf'))
    shell('touch app/tree/below/.x.swp app/tree/below/old~')
    c.delete('/app/tree/below')
    check('what editors have left goes with its directory', shell('ls -A app/tree'), '%data')
    c.close()
    check('an ephemeral node that was edited goes with its session', shell('ls app'), 'conf\ntree')


@case
def many():
    shell('mkdir -p %s/many/q; cd %s/many/q; seq -f job-%%010g 100 2199 | xargs touch; '
          'cp -r ../q ../r' % (TMP, TMP))
    shell('mkdir -p ../config/many; for d in q r; do gov apply %s/many/$d ../config/many/$d; done;'
          'mv ../config/many many' % TMP)
    c = Client(DOORS[0])
    c.sync()
    check('more files than one change makes nodes of become nodes',
          c.call(104, '/many').take('i'), 4202)
    check('a sequence goes on behind the numbers that are there',
          c.create('/many/q/job-', mode=SEQUENTIAL), '/many/q/job-0000002200')
    try:
        os.rename(A + '/zk/many', A + '/config/many')
    except OSError as e:
        check('so many are not moved at once, but copied', e.strerror, 'Invalid cross-device link')
    c.close()


@case
def watches():
    c, other = Client(DOORS[0]), Client(DOORS[1])
    c.exists('/w', watch=True)
    other.create('/w')
    check('who waits for a node is told', c.told(), [('created', '/w')])
    c.get('/w', watch=True)
    c.children('/w', watch=True)
    for n in '1', '2':
        other.set('/w', n)
        other.create('/w/' + n)
    check('once', c.told(), [('data', '/w'), ('children', '/w')])
    c.watch('/w')
    c.get('/w', watch=True)
    other.multi((5, '/w', b'', -1), (2, '/w/1', -1), (5, '/w/2', b'', -1), (5, '/w', b'', -1))
    check('a persistent watch each time, with one event for two watches', c.told(),
          [('data', '/w'), ('children', '/w'), ('data', '/w')])
    c.call(18, '/w', 4)
    other.set('/w', b'')
    check('until it is removed', (c.told(), refusal(c.call, 17, '/w', 3)), ([], 'no watcher'))
    late = 0
    for n in range(100):
        c.get('/w', watch=True)
        other.ask(5, '/w', b'%d' % n, -1)
        while c.get('/w')[0] != b'%d' % n:
            pass
        late += c.events != [('data', '/w')]
        c.events.clear()
        other.answer()
    check('Z3: the event comes before the data', late, 0)
    other.create('/w/gone')
    c.sync()
    c.drop()
    other.multi((5, '/w', b'', -1), (2, '/w/gone', -1), (1, '/w/new', b'', OPEN, 0))
    again = Client(DOORS[2], of=c)
    again.call(101, Long(c.zxid), ['/w', '/w/2', '/w/gone'], ['/w/new', '/w/later'], ['/w'])
    check('Z3: who comes back by another host is told what he has missed', again.told(),
          [('data', '/w'), ('deleted', '/w/gone'), ('created', '/w/new'), ('children', '/w')])
    other.multi((5, '/w/2', b'', -1), (1, '/w/later', b'', OPEN, 0))
    check('and has his other watches', again.told(), [('data', '/w/2'), ('created', '/w/later')])
    again.close()
    other.close()
    check('no watch is left', until(lambda: all('Total watches:0' in zk.word(door, 'wchs')
                                                for door in DOORS)))


@case
def rights():
    alice, nobody = Client(DOORS[0]), Client(DOORS[1])
    check('`auth\' is nobody before a login',
          refusal(alice.create, '/s', acl=[(31, 'auth', '')]), 'invalid acl')
    alice.auth('alice:secret')
    alice.create('/s', b'secret', acl=[(31, 'auth', '')])
    check('and then who has logged in', alice.acl('/s'),
          [(31, 'digest', zk.digest('alice:secret'))])
    nobody.watch('/', recursive=True)
    alice.set('/s', b'still')
    check('others are not told of it', nobody.told(), [])
    check('and may do nothing', {refusal(nobody.get, '/s'), refusal(nobody.set, '/s', b''),
          refusal(nobody.children, '/s'), refusal(nobody.create, '/s/x'), refusal(nobody.acl, '/s'),
          refusal(nobody.set_acl, '/s', OPEN)}, {'no auth'})
    check('its file is its owner\'s alone, and gov log names who wrote it',
          (shell('stat -c %a s'), 'alice' in shell('gov log -n 1 s')), ('600', True))
    alice.create('/s/x')
    check('also as a directory', shell('stat -c %a s s/%data'), '711\n600')
    for net, want in ('127.0.0.0/9', 'ok'), ('127.128.0.0/9', 'no auth'):
        alice.set_acl('/s', [(16, 'auth', ''), (1, 'ip', net)])
        nobody.sync()
        check('an address in %s: %s' % (net, want), refusal(nobody.get, '/s'), want)
    shell('setfattr -n gov.acl -v "$(getfattr --only-values -n gov.acl s; echo world:anyone:r)" s')
    nobody.sync()
    check('an operator changes an ACL; hashes are for its admin', nobody.acl('/s'),
          [(16, 'digest', 'alice:x'), (1, 'ip', '127.128.0.0/9'), (1, 'world', 'anyone')])
    check('which is its next version', nobody.exists('/s').aversion, 3)
    check('a login of an unknown kind fails', refusal(nobody.auth, 'x', 'kerberos'), 'auth failed')
    shell('mkdir frozen; touch ../locks/zk; setfattr -n gov.guard -v /locks/zk frozen')
    check('what a lock guards is refused', refusal(alice.create, '/frozen/x'), 'no auth')
    shell('setfattr -x gov.guard frozen')
    alice.close()


@case
def sessions():
    c, other = Client(DOORS[0], 100), Client(DOORS[1])
    check('a timeout is what the door allows', c.timeout_ms, 4000)
    other.create('/c', mode=CONTAINER)
    other.create('/unused', mode=CONTAINER)
    other.create('/t', mode=TTL, ttl_ms=100)
    c.create('/c/e', mode=EPHEMERAL)
    moved = Client(DOORS[2], of=c)
    check('Z4: another host takes a session over', moved.exists('/c/e').owner, c.session)
    check('and its old connection changes nothing', refusal(c.set, '/c/e', b''), 'closed')
    c.password = bytes(16)
    check('nobody without its password does', refusal(Client, DOORS[0], of=c), 'expired')
    began = time.monotonic()
    moved.ping()
    until(lambda: other.exists('/c/e') is None)
    check('Z4: a silent client loses its nodes, but not before its time',
          4 <= time.monotonic() - began < 60)
    check('and is told so, not given a new session', refusal(Client, DOORS[0], of=moved), 'expired')
    check('an empty container goes, and a node whose ttl is over',
          until(lambda: not other.exists('/c') and not other.exists('/t')))
    check('but none that has never had a child', bool(other.exists('/unused')))
    c = Client(DOORS[0])
    c.multi((1, '/e1', b'', OPEN, EPHEMERAL), (1, '/e2', b'', OPEN, EPHEMERAL))
    other.sync()
    other.watch('/', recursive=True)
    shell('rm %%sessions/0x%x' % c.session)
    check('rm ends a session', sorted(other.told()), [('deleted', '/e1'), ('deleted', '/e2')])
    check('and its connection', until(lambda: refusal(c.ping) == 'closed'))
    other.close()


def all_at_once(c, requests):
    sender = threading.Thread(target=lambda: [c.ask(*request) for request in requests])
    sender.start()
    results = [refusal(c.answer) for _ in requests]
    sender.join()
    return results


@case
def pipelines():
    c, r = Client(DOORS[0]), random.Random(int(os.environ.get('GOV_SEED', 1)))
    c.create('/p')
    names = ['/p/%03d' % i for i in range(600)]
    all_at_once(c, [(1, name, b'x', OPEN, 0) for name in names])
    made = [c.exists(name).czxid for name in names]
    check('Z1: writes sent at once keep their order, each with its zxid', made, sorted(set(made)))
    requests, expected, versions = [], [], {}
    for _ in range(1500):
        path, op, version = '/p/r%d' % r.randrange(12), r.choice((1, 2, 5, 5)), r.randrange(-3, 2)
        version = max(version, -1)
        requests.append({1: (1, path, b'x', OPEN, 0), 2: (2, path, version),
                         5: (5, path, b'y', version)}[op])
        expected.append(('exists' if path in versions else 'ok') if op == 1 else
                        'no node' if path not in versions else
                        'ok' if version in (-1, versions[path]) else 'bad version')
        if expected[-1] == 'ok':
            before = versions.pop(path, -1)
            versions.update({} if op == 2 else {path: before + 1})
    check('and each finds what those before it have done', all_at_once(c, requests), expected)
    restart = threading.Thread(target=cluster, args=('restart', '1'))
    restart.start()
    n = 0
    while restart.is_alive() or n == 0:
        n += all_at_once(c, [(5, names[0], b'', -1)] * 300).count('ok')
    check('Z5: each is done once while govfsd is replaced',
          (c.exists(names[0]).version, n % 300), (n, 0))
    all_at_once(c, [(2, '/p/' + name, -1) for name in c.children('/p')] + [(2, '/p', -1)])
    check('a parent goes behind its children', c.exists('/p'), None)
    c.close()


def raft_entries():
    metrics = subprocess.check_output([os.environ['GOV'], 'debug', 'metrics', '--state',
                                       DIR + '/1/state'], text=True)
    return int(metrics.split('\ngovfs_entries_applied ')[1].split()[0])


def send_together(c, requests):
    c.socket.sendall(b''.join(zk.pack(zk.pack(1, *request)) for request in requests))


@case
def mixed_pipelines():
    seed = int(os.environ.get('GOV_SEED', 1))
    check('Z1, Z3: pipelined reads and writes get the replies and events of single requests',
          transcript(DOORS[0], '/together', seed, 800),
          transcript(DOORS[0], '/singly', seed, 800, pipelined=False))
    c, write = Client(DOORS[0]), (5, '/singly', b'', -1)
    before = raft_entries()
    send_together(c, [write, (4, '/singly', False), write, (8, '/singly', False),
                      write, (3, '/singly/missing', False)] * 100)
    results = [refusal(c.answer) for _ in range(600)]
    check('writes with reads between them share Raft entries',
          (results.count('ok'), raft_entries() - before < 150), (500, True))
    large = b'x' * 1000000
    send_together(c, [(9, '/'), (5, '/singly', large, -1), *[(4, '/singly', False)] * 150, write])
    c.answer(), c.answer()
    check('reads of a znode that has just grown do not overflow the connection',
          {c.answer().bytes() == large for _ in range(150)}, {True})
    c.answer()
    c.close()


@case
def reads_during_adoption():
    """Files of more than 16 MiB in all become znodes in several revisions."""
    c, write = Client(DOORS[0]), (5, '/busy', b'', -1)
    c.create('/busy')
    shell('mkdir ../config/arriving; cd ../config/arriving; for i in $(seq 20); do '
          'head -c 1000000 /dev/zero > $i; done')
    mover = threading.Thread(target=shell, args=('mv ../config/arriving .',))
    mover.start()
    sizes = set()
    while mover.is_alive() or not sizes:
        send_together(c, [write, (4, '/busy', False)] * 10 + [write, (8, '/arriving', False), write])
        for _ in range(21):
            c.answer()
        refusal(lambda: sizes.add(len(c.answer().texts())))
        c.answer()
    check('pipelined reads keep their connection, and list a moved directory whole', sizes, {20})
    c.close()
    shell('cp -r arriving ../config/')
    check('pipelined reads never see part of a directory that has replaced another',
          {n for _ in range(4) for n in sizes_during_swap(write)}, {20})
    shell('rm -r arriving ../config/arriving')


def sizes_during_swap(write):
    """The gateway may close the connection instead of answering."""
    def list_often():
        send_together(c, [write, (8, '/arriving', False)] * 40 + [write])
        for _ in range(40):
            c.answer()
            sizes.add(len(c.answer().texts()))
        c.answer()

    at_fdcwd, rename_exchange = -100, 2
    c, sizes = Client(DOORS[0]), set()
    swapper = threading.Thread(target=ctypes.CDLL(None).renameat2, args=(
        at_fdcwd, f'{B}/config/arriving'.encode(), at_fdcwd, f'{B}/zk/arriving'.encode(),
        rename_exchange))
    list_often()
    before = c.exists('/arriving').czxid
    swapper.start()
    while refusal(list_often) == 'ok' and swapper.is_alive():
        pass
    swapper.join()
    c.drop()
    c = Client(DOORS[0])
    c.sync()
    assert c.exists('/arriving').czxid > before
    c.close()
    return sizes


@case
def restarts():
    c, other = Client(DOORS[0]), Client(DOORS[1])
    c.create('/r', mode=EPHEMERAL)
    other.create('/beside')
    end, versions = threading.Event(), []

    def write():
        while not end.is_set():
            versions.append(c.set('/r', b'').version)
    writer = threading.Thread(target=write)
    writer.start()
    for _ in range(5):
        n = len(versions)
        cluster('restart', '1')
        until(lambda: len(versions) > n + 10 or not writer.is_alive())
    stayed = writer.is_alive()
    end.set()
    writer.join()
    check('Z5: a client stays connected while govfsd is replaced', stayed)
    check('and each write is done once', versions, list(range(1, len(versions) + 1)))
    c.sync()
    c.get('/beside', watch=True)
    c.exists('/meanwhile', watch=True)
    lasting = Client(DOORS[0])
    lasting.watch('/beside')
    os.kill(door_pid(1), 19)
    cluster('restart', '1')
    other.multi((2, '/beside', -1), (1, '/meanwhile', b'', OPEN, 0))
    sync(A)
    os.kill(door_pid(1), 18)
    check('Z3: he is told of what has happened meanwhile', sorted(c.told()),
          [('created', '/meanwhile'), ('deleted', '/beside')])
    check('who counts on each event loses his connection', refusal(lasting.told), 'closed')
    end_door(1)
    cluster('zookeeper')
    check('a session outlives its door', Client(DOORS[0], of=c).exists('/r').owner, c.session)
    other.close()


@case
def strangers():
    c, r = Client(DOORS[0]), random.Random(int(os.environ.get('SEED', os.environ['GOV_SEED'])))
    c.create('/f', b'x')
    c.create('/mine', b'kept', acl=[(1, 'world', 'anyone')])
    samples = [zk.pack(1, *request) for request in (
        (15, '/f/a', b'data', OPEN, 2), (21, '/f/t', b'', [(31, 'ip', '127.0.0.1/8')], 6, Long(9)),
        (5, '/f', b'x', -1), (4, '/f', True), (12, '/f', True), (2, '/f/a', -1), (104, '/f'),
        (7, '/f/a', [(31, 'digest', 'a:b')], -1), (100, 0, 'digest', 'a:b'), (106, '/f', 1),
        (18, '/f', 3), (105, Long(1), ['/f'], ['/g'], ['/f'], ['/f'], ['/']), (103, '/'), (107,),
        (14, (1, False, -1, '/f/b', b'', OPEN, 1), (13, False, -1, '/f', 0), (-1, True, -1)),
        (22, (4, False, -1, '/f', False), (8, False, -1, '/f', False), (-1, True, -1)))]
    victim, end, n = None, time.monotonic() + int(os.environ['HABIT_SECONDS']), 0
    while time.monotonic() < end or n < 500:
        frame = bytearray(r.choice(samples))
        for _ in range(r.randrange(3)):
            frame[r.randrange(len(frame))] = r.choice(
                (0, 1, 0x7f, 0xff, ord('/'), r.randrange(256)))
        n += 1
        try:
            victim = victim or Client(DOORS[0], 4000)
            victim.send(bytes(frame[:r.choice((None, None, None, r.randrange(len(frame))))]))
            victim.send(zk.pack(4711, 11))
            while victim.receive().take('i') != 4711:
                pass
        except OSError:
            victim = victim and victim.drop()
    check('requests with wrong bytes harm nobody else', c.get('/mine')[0], b'kept')
    for length in 2**31 - 1, -1, 2000:
        with zk.dial(DOORS[0]) as s:
            s.sendall(struct.pack('>i', length))
            check('a greeting of %d bytes is hung up on' % length, s.recv(1), b'')
    deaf = Client(DOORS[0])
    deaf.create('/large', bytes(1 << 20))
    for _ in range(2000):
        deaf.ask(4, '/large', False)
    silent = [zk.dial(DOORS[0]) for _ in range(500)]
    c.sync()
    with open('/proc/%d/statm' % door_pid(1)) as f:
        check('who asks for 2 GB and reads nothing costs little', int(f.read().split()[1]) < 25000)
    check('connections that say nothing are closed', {s.recv(1) for s in silent}, {b''})
    with open('/proc/%d/status' % door_pid(1)) as f:
        check('the door is not root', 'Uid:\t0' in f.read(), False)
    check('and its user has no other way to govfsd', subprocess.run(
        ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', 'sh', '-c',
         'test -e $0/1/state/doors/way || test -e /proc/$1/cwd/socket', DIR, str(door_pid(1))]
    ).returncode, 1)
    c.close()


@case
def tls():
    subprocess.run(['bash', '-euc', '''
        key() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
            -keyout $1.pem -out $1.crt -subj "$2" "${@:3}" 2> /dev/null; cat $1.crt >> $1.pem; }
        key ca /CN=ca -addext keyUsage=keyCertSign
        signed() { key "$@" -CA ca.crt -CAkey ca.pem -addext basicConstraints=CA:FALSE; }
        signed door /CN=door -addext subjectAltName=IP:127.0.0.1
        signed bob /O=example/CN=bob
        key false /O=example/CN=bob'''], cwd=TMP, check=True)
    with open(DIR + '/3/govfs.conf', 'a') as f:
        f.write('tls_certificate = %s/door.pem\ntls_ca = %s/ca.crt\n' % (TMP, TMP))
    end_door(3)
    cluster('zookeeper')

    def as_(name):
        context = ssl.create_default_context(cafile=TMP + '/ca.crt')
        context.load_cert_chain('%s/%s.pem' % (TMP, name))
        return Client(DOORS[2], wrap=lambda s: context.wrap_socket(s, server_hostname='127.0.0.1'))
    bob = as_('bob')
    bob.create('/bobs', bytes(range(256)) * 4000, acl=[(31, 'auth', '')])
    check('a certificate says who a client is', bob.acl('/bobs'),
          [(31, 'x509', 'CN=bob,O=example')])
    check('a megabyte comes back by TLS', bob.get('/bobs')[0] == bytes(range(256)) * 4000)
    check('clients on this host speak plain on the same port',
          refusal(Client(DOORS[2]).get, '/bobs'), 'no auth')
    bob.close()
    # Last: Python 3.13 keeps the error of this connection, and tells it of the next one.
    check('one that nobody has signed is refused', refusal(as_, 'false'), 'closed')


@case
def anew():
    c = Client(DOORS[0])
    c.create('/kept', b'data', acl=[(1, 'world', 'anyone')])
    c.create('/not', mode=EPHEMERAL)
    shell('rm -rf many; cd ..; gov backup -m . %s/backup.tar; mv zk zk.old' % TMP)
    check('sessions end with their space', until(lambda: refusal(c.ping) == 'closed'))
    subprocess.run([os.environ['GOV'], 'restore', '--from', TMP + '/backup.tar', B + '/zk'],
                   check=True, stdout=subprocess.DEVNULL)
    check('Z4: and none comes back with a backup', refusal(Client, DOORS[0], of=c), 'expired')
    c = Client(DOORS[0])
    check('a backup has nodes and their ACLs, and none that is ephemeral',
          (c.get('/kept')[0], c.acl('/kept'), c.exists('/not')),
          (b'data', [(1, 'world', 'anyone')], None))
    c.close()


socket.setdefaulttimeout(60)
for run in CASES:
    if run.__name__ in sys.argv[5:] or len(sys.argv) == 5:
        try:
            run()
        except Exception:
            check(run.__name__ + ' comes to its end', False)
            print('#\t' + traceback.format_exc().replace('\n', '\n#\t'))
print('done\t')
