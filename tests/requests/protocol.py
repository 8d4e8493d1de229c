"""The control protocol as govfs-control(7) describes it, against a host without a mount."""
import base64
import json
import os
import random
import re
import signal
import subprocess
import sys

from control import Control, check

ROOT, STATE, PID = sys.argv[1], sys.argv[5], int(sys.argv[6])
SOCKET = STATE + '/control'
c = Control(SOCKET)


def put(path, content='x', **options):
    return c.must('put', path=path, content=content, parents=True, **options)['rev']


def listed(**arguments):
    page = c.must('list', **arguments)
    entries = page['entries']
    while 'next' in page:
        page = c.must('list', **arguments, after=page['next'])
        entries += page['entries']
    return [entry['path'] for entry in entries]


def test_get():
    old = put('g/d/f', 'one', attributes={'user.a': 'b'})
    put('g/d/f', 'two', message='why', program='tester')
    got = c.must('get', path='g/d/f', attributes=True, sync=True)
    check('get returns content and attributes', (got['content'], got['attributes']),
          ('two', {'user.a': 'b'}))
    check('and old content', c.must('get', path='g/d/f', at=old)['content'], 'one')
    change = c.must('log', names=1, path='g/d/f')['changes'][0]
    check('history has the author', (change['message'], change['program']), ('why', 'tester'))
    for n, (target, want) in enumerate([
            ('d', 'two'), ('../g/./d/', 'two'), (ROOT + '/g/d', 'two'), ('@{host=h1?d:e}', 'two'),
            ('link4', 'link_loop'), ('/elsewhere', 'outside_tree'), ('../..', 'outside_tree'),
            ('none', 'not_found'), ('d/f', 'not_directory')]):
        c.must('put', path=f'g/link{n}', symlink=target)
        got = c.call('get', path=f'g/link{n}/f')
        check(f'get through link {n}: {want}', got.get('content', got.get('refusal')), want)
    check('a link itself', c.must('get', path='g/link0', follow=False)['symlink'], 'd')
    for bad in ({'path': 1}, {'path': 'x' * 5000}, {'path_hex': 'zz'}, {'at': '1'}, {'limit': 0},
                {'after': 'xyz'}, {'content': 1}, {'scope': {'paths': []}}, {'scope': {'x': 1}},
                {'scope': {'paths': ['g/..']}}, {'sync': 'true'}):
        check(f'{bad!s:.40} is invalid', c.call('list', **{'path': 'g', **bad}).get('refusal'),
              'invalid')


def test_large():
    data = base64.b64encode(random.Random(1).randbytes(1000000)).decode()
    c.must('apply', changes=[{'path': f'big/{n}', 'content_base64': data, 'parents': True}
                             for n in range(4)])
    check('4 MB of binary files fit one request', c.must('get', path='big/3')['content_base64'],
          data)
    check('a page ends by size', len(c.must('list', path='big', content=True)['entries']), 2)
    c.send('status', filler=[[]] * 200000)
    check('too many JSON values are refused', c.receive(None)['ok'], False)
    stalled = Control(SOCKET)
    ids = [stalled.send('get', path='big/0') for _ in range(10)]
    check('a client that does not read blocks nobody else', c.call('get', path='g')['ok'])
    check('and loses nothing', all(stalled.receive(i)['content_base64'] == data for i in ids))


def test_raw():
    def send(head, content):
        c.socket.sendall(json.dumps(head).encode() + b'\0' + content + b'\n')

    request = {'request': 'put', 'path': 'raw', 'request_id': -1}
    for text in '', '\n', 'a\n\n"é\\n[{', '[{\n' * 200000:
        send(request, text.encode().replace(b'\n', b'\0'))
        check(f'{len(text)} characters can follow the JSON of a request',
              (c.receive(-1)['ok'], c.must('get', path='raw')['content'] == text), (True, True))
        length = c.must('get', path='raw', raw=True)['raw_bytes']
        check('and the line of a reply', c.lines.read(length) == text.encode())
    for why, head, content in [('is not UTF-8', request, b'\xff'), ('follows no object', [], b'x'),
                               ('is given twice', {**request, 'content': 'x'}, b'y')]:
        send(head, content)
        check(f'content that {why} is refused', c.receive(None)['ok'], False)
    check('nothing follows a refusal, a directory or a list',
          ['raw_bytes' in c.call(op, path=path, raw=True, content=True)
           for op, path in (('get', 'missing'), ('get', 'g'), ('list', 'g'))], [False] * 3)


def test_list():
    for name in 'b', 'a/y/z', 'a-1', 'a/x':
        rev = put('l/' + name)
    everything = ['l/a', 'l/a/x', 'l/a/y', 'l/a/y/z', 'l/a-1', 'l/b']
    for limit in 1, 2, 6:
        check(f'pages of {limit}', listed(path='l', recursive=True, limit=limit), everything)
    after = c.must('list', path='l', recursive=True, limit=3)['next']
    c.must('delete', path='l/a', recursive=True)
    check('a cursor outlives its directory', listed(path='l', recursive=True, after=after),
          ['l/a-1', 'l/b'])
    check('a listing of the past', listed(path='l', recursive=True, limit=2, at=rev), everything)


def test_scope():
    put('s/in/f')
    rev = put('s/inn', 'secret')
    c.must('put', path='s/in/link', symlink='../inn')
    scope = {'paths': ['s/in']}
    check('a scoped listing', listed(path='', recursive=True, scope=scope),
          ['s', 's/in', 's/in/f', 's/in/link'])
    proposal = dict(changes=[{'path': 's/inn', 'content': ''}])
    for name, arguments in [
        ('get', dict(path='s/in/link')), ('get', dict(path='s/in/../inn')),
        ('get', dict(path='s/none')), ('get', dict(path='s')), ('watch', dict(path='s/inn')),
        ('events', dict(path='s/inn')), ('delete', dict(path='s', recursive=True)),
        ('put', {'path': 's/in/moved', 'from': 's/inn'}), ('restore', dict(path='s', to=rev)),
        ('propose', proposal), ('apply', dict(proposal, dry_run=True)),
        ('put', dict(path='s/in/second', hardlink='s/inn')), ('undelete', dict(path='s/gone')),
        ('restore', dict(paths=[{'path': 's/in/f'}, {'path_hex': b's/inn'.hex()}], dry_run=True)),
        ('previous', dict(path='s/inn')), ('why', dict(path='s/inn', path_hex=b's/in'.hex())),
    ]:
        got = c.call(name, scope=scope, **arguments)
        check(f'{name} {arguments} is out of scope', (got.get('refusal'), 'secret' in str(got)),
              ('out_of_scope', False))
    node = c.must('get', path='s/inn')['node']
    check('so is content by inode', c.call('content', node=node, rev=rev, scope=scope)['ok'], False)
    check('a scope of one file shows its log',
          len(c.must('log', names=1, path='s/inn', scope={'paths': ['s/inn']})['changes']), 1)
    for path, want in ('s/in/f', None), ('s/inn', 'out_of_scope'):
        rev = put(path, 'on trial', confirm_s=600)
        check(f'confirming {path}', c.call('confirm', rev=rev, scope=scope).get('refusal'), want)


def test_scope_hides():
    """Asks every read that a scope admits, including future ones, about the rest of the tree."""
    mark = 'classified'
    first = put('h/in/f')
    rev = put(f'h/out/{mark}', mark, attributes={'user.a': mark}, message=mark)
    put('h/out/f', mark, confirm_s=600, message=mark)
    c.must('put', path='h/out/ruled', directory=True, attributes={'gov.approve': '1'})
    proposal = c.must('propose', message=mark, changes=[{'path': 'h/out/ruled/f', 'content': mark}])
    node = c.must('get', path='h/out')['node']
    questions = [{}, {'all': True}, {'id': proposal['proposal']}, {'names': 9}, {'from': first},
                 {'node': node, 'from': first, 'to': rev}]
    for path in '', 'h', 'h/out', 'h/out/f':
        questions += [{'path': path, **more} for more in (
            {}, {'names': 9}, {'from': first}, {'recursive': True, 'content': True},
            {'old_path': 'h/in/f'}, {'q': mark[:5]})]
    with open(os.environ['GOV_SRC'] + '/src/lib/protocol/operations.def') as f:
        names = re.findall(r'^OPERATION\("(\S+)", ANYBODY, READS, (?!WHOLE_TREE)', f.read(), re.M)

    def revealing(**scope):
        caller = Control(SOCKET, **scope)
        return {name for name in names for question in questions
                if mark in str(caller.call(name, **question))}

    check('without a scope, these questions reveal the marker',
          {'get', 'list', 'search', 'diff', 'log', 'blame', 'compare', 'proposal'} - revealing(),
          set())
    check(f'with a scope, none of {len(names)} reads does', revealing(scope={'paths': ['h/in']}),
          set())


def test_watches():
    put('w/first')
    watch, events = c.send('watch', path='w'), c.send('events', path='status')
    assert c.receive(watch)['ok'] and c.receive(events)['ok']
    ids = [c.send('put', path=f'w/{n}', content='x') for n in range(100)]
    revs = sorted(c.receive(i)['rev'] for i in ids)
    check('100 concurrent writes and their watch share a connection',
          [c.next_change(watch)['rev'] for _ in ids], revs)
    check('a watch can be cancelled', c.drain(watch)[-1]['refusal'], 'cancelled')
    watch = c.send('watch', path='w', since=revs[49])
    c.receive(watch)
    check('and resumed', [c.next_change(watch)['rev'] for _ in range(50)], revs[50:])
    c.must('put', path='status/short', directory=True, attributes={'gov.lifetime': 'ttl=100ms'})
    put('status/short/f')
    ops = []
    while 'unlink' not in ops:
        event = c.next_change(events)
        ops += [event['op']] if event['type'] == 'file' else []
    check('events include TTL files', ops, ['create', 'unlink'])


def test_rollout():
    put('o/f', 'old')
    events = c.send('events', path='o')
    c.receive(events)
    put('o/f', 'new', rollout={'rings': 'all', 'wait_s': 600})
    check('a rollout raises an event on its hosts', c.next_change(events)['op'], 'write')
    check('which serve the new content, unless asked for the committed one',
          [c.must('get', path='o/f', committed=b)['content'] for b in (False, True)],
          ['new', 'old'])


def test_lost_events():
    slow = Control(SOCKET)
    ids = [slow.send('events', path='e' if n == 0 else 'quiet') for n in range(200)]
    assert all(slow.receive(i)['ok'] for i in ids)
    c.must('apply', changes=[{'path': f'e/{n:0200}', 'content': '', 'parents': True}
                             for n in range(200)])
    check('lost events are reported', slow.drain(ids[0])[-1]['refusal'], 'events_lost')


def test_revocation():
    token = subprocess.check_output(['gov', 'token', 'create', 't', '--state', STATE], text=True)
    ids = [c.send(name, path='quiet', token=token.strip()) for name in ('watch', 'events')]
    assert all(c.receive(i)['ok'] for i in ids)
    subprocess.check_output(['gov', 'token', 'revoke', 't', '--state', STATE])
    check('revoking a token ends its watches', [c.next_change(i)['refusal'] for i in ids],
          ['unauthenticated'] * 2)


def test_reload():
    put('r/0')
    writer, answered = Control(SOCKET), {'r/0'}
    os.kill(PID, signal.SIGHUP)
    line, burst = {}, 8
    while 'again' not in line:
        try:
            for _ in range(burst):
                writer.send('put', path=f'r/{writer.last_id + 1}', content='x')
        except (BrokenPipeError, ConnectionResetError):
            pass  # the last lines are still to be read
        line, burst = json.loads(writer.lines.readline()), 1
        if line['ok']:
            answered.add(f'r/{line["request_id"]}')
    c.__init__(SOCKET)
    check('across a reload, exactly the acknowledged writes are committed',
          set(listed(path='r', sync=True)), answered)


for test in (test_get, test_large, test_raw, test_list, test_scope, test_scope_hides, test_watches,
             test_lost_events, test_rollout, test_revocation, test_reload):
    test()
print('done\t')
