"""Uses the HTTP API on one host, and validates every reply against its OpenAPI document."""
import fcntl
import json
import os
import re
import signal
import subprocess
import sys

import jsonschema
import yaml
from client import Api, follow_link
from control import check
from mounts import synced_path

MOUNT, LINK, DAEMON = sys.argv[1], sys.argv[5], int(sys.argv[6])
SPEC = yaml.safe_load(Api(LINK).call('GET', 'openapi.yaml').body)
OPERATIONS = {(method.upper(), path[1:]): operation
              for path, item in SPEC['paths'].items() for method, operation in item.items()}
INVALID = 400, 'invalid'


def schema_of(part):
    return part.get('content', {}).get('application/json', {}).get('schema', {})


def make_strict(node):
    """A reply key that the document lacks is an error here, although clients must ignore it."""
    if isinstance(node, dict):
        if node.get('type') == 'object' and 'properties' in node:
            node['additionalProperties'] = False
        if node.get('nullable') is True:
            node['type'] = [node['type'], 'null']
    if isinstance(node, (dict, list)):
        for child in node.values() if isinstance(node, dict) else node:
            make_strict(child)


class Checked(Api):
    def call(self, method, route, body=None, **arguments):
        response = super().call(method, route, body, **arguments)
        for (its_method, pattern), operation in OPERATIONS.items():
            regex = re.sub(r'{\w+}', '[^/]+', pattern.replace('{path}', '.+'))
            if its_method == method and re.fullmatch(regex, os.fsdecode(route)):
                part = (operation['responses'][str(response.status)] if response.status < 400
                        else SPEC['components']['responses']['Error'])
                jsonschema.Draft4Validator({**SPEC, **schema_of(part)}).validate(response.json)
        return response


def log_in(name):
    return Checked(LINK, anonymous.post('login', account=name,
                                        password=name + '-password')['token'])


def has_required_arguments(operation):
    return any(parameter['required'] for parameter in operation['parameters'])


def test_plain_reads():
    plain = [key for key in OPERATIONS if key[0] == 'GET' and '{' not in key[1]
             and key[1] not in ('watch', 'events') and not has_required_arguments(OPERATIONS[key])]
    check('every GET without required arguments succeeds',
          [key for key in plain if root.call(*key).status != 200], [])


def test_busy_replies():
    """Fills the lists that are empty in a new cluster, so that their entries are validated."""
    root.put('status/web/one', 'up')
    root.post('instances/disable', path='status/web/one', message='test')
    root.post('tokens', name='listed')
    root.put('config/timed', '1')
    root.put('config/timed', '2', confirm_s=3600)
    root.post('changes', changes=[{'path': 'config/w/file', 'content': 'new'}],
              rollout={'rings': 'all', 'manual': True})
    root.post('freeze', path='config/d')
    fcntl.flock(os.open(synced_path(MOUNT, 'locks/listed'), os.O_CREAT | os.O_WRONLY),
                fcntl.LOCK_EX)
    test_plain_reads()
    check('lists have entries to validate',
          [route for route, key, query in [
              ('services', 'instances', {'instances': True}),
              ('tokens', 'tokens', {'logins': True}),
              ('proposals', 'proposals', {'all': True}), ('rollouts', 'rollouts', {'all': True}),
              ('list', 'entries', {'attributes': True, 'content': True, 'path': 'config'}),
              ('history', 'changes', {'all': True})] if not root.get(route, **query)[key]], [])
    check('a dry run describes its files',
          root.post('restore', path='config/b/file', dry_run=True)['files'][0]['what'], 'changed')


def test_description():
    ids = [operation['operationId'] for operation in OPERATIONS.values()]
    check('each operation has its own ID', len(set(ids)), len(ids))
    requests = {key: (key[0], re.sub(r'{\w+}', '1', key[1])) for key in OPERATIONS}
    check('the server has each route, and refuses unknown arguments',
          [r for r in requests.values() if root.outcome(*r, request='status') != INVALID], [])
    check('only login, health and the description are public',
          {key[1] for key, op in OPERATIONS.items() if op.get('security') == []},
          {'login', 'healthz', 'openapi.yaml'})
    check('all other routes return 401 without a token',
          [key for key, op in OPERATIONS.items() if 'security' not in op
           and anonymous.outcome(*requests[key]) != (401, 'unauthenticated')], [])
    test_plain_reads()
    check('unknown routes are 404, and wrong methods 405 with Allow',
          (root.call('GET', 'none').status, root.call('POST', 'files/x').headers['Allow']),
          (404, 'GET, PUT, DELETE'))
    bodies = ['{', '[]', {}, {'path': 1}, {'path_hex': 'x'}, {'path': 'config', 'token': ''}]
    check('malformed bodies are refused', {root.outcome('POST', 'freeze', b) for b in bodies},
          {INVALID})


def test_files():
    file = 'files/config/file'
    for name, content in [(b'empty', b''), (b'a b+%41#?\xff', bytes(range(256))),
                          (b'form', b'dry_run=true\r\n'), (b'large', b'\1' * 1000000)]:
        root.must('PUT', b'files/config/' + name, content,
                  headers={'Content-Type': 'application/x-www-form-urlencoded'})
        check(f'the file {ascii(name[:5])} keeps its bytes',
              root.call('GET', b'files/config/' + name).body, content)
    tag = root.call('PUT', file, '<script>', headers={'If-None-Match': '*'}).headers['ETag']
    headers = root.call('HEAD', file).headers
    check('PUT and HEAD return the same ETag', headers['ETag'], tag)
    check('raw content cannot run as a page',
          [headers['Content-Type'], headers['Content-Disposition'],
           headers['X-Content-Type-Options'], 'sandbox' in headers['Content-Security-Policy']],
          ['application/octet-stream', 'attachment', 'nosniff', True])
    for text, method, header, value, status in [
        ('an unchanged file', 'GET', 'If-None-Match', tag, 304),
        ('U1: creating an existing file', 'PUT', 'If-None-Match', '*', 412),
        ('an empty condition', 'PUT', 'If-Match', '', 400),
        ('a partial upload', 'PUT', 'Content-Range', 'bytes 1-1/2', 400),
        ('a current ETag, weakened by a proxy', 'PUT', 'If-Match', 'W/' + tag, 200),
        ('U1: writing with a stale ETag', 'PUT', 'If-Match', tag, 412),
        ('U1: deleting with a stale ETag', 'DELETE', 'If-Match', tag, 412),
        ('a write from another site', 'DELETE', 'Sec-Fetch-Site', 'cross-site', 403),
        ('deleting', 'DELETE', 'Sec-Fetch-Site', 'same-origin', 200),
        ('updating a deleted file', 'PUT', 'If-Match', tag, 412),
    ]:
        body = 'x' if method == 'PUT' else None
        check(f'{text}: {status}', root.call(method, file, body, headers={header: value}).status,
              status)
    check('old content stays readable',
          root.call('GET', file, at=tag[1:].split('-')[0]).body, b'<script>')
    check('missing files, directories, NUL bytes and oversized files have their statuses',
          [root.call('GET', file).status, root.call('GET', 'files/config').status,
           root.call('PUT', file + '\0').status, root.call('PUT', file, b'x' * (5 << 20)).status],
          [404, 409, 400, 413])


def shell(script: str) -> str:
    return subprocess.check_output(['sh', '-ec', script], cwd=synced_path(MOUNT, '.'), text=True)


def test_access() -> None:
    shell("""install -d -m 700 shared; mkdir shared/d; touch shared/d/f shared/g
        install -m 600 -o 5002 /dev/null shared/d/key""")
    grant = {'path': 'shared', 'uid': 5001, 'level': 'write'}
    root.post('changes', changes=root.pages('access/plan', 'changes', limit=1, **grant))
    check('a plan is a change set', [(row['path'], row['may']) for row in ann.pages(
        'access', 'rows', path='shared', uid=5001)],
        [('shared', ['read', 'write']), ('shared/d/key', ['replace'])])
    check('a report does not depend on its paging',
          root.pages('access', 'rows', path='shared', limit=1),
          root.pages('access', 'rows', path='shared'))
    check('bad plans are refused', {root.outcome('GET', 'access/plan', **{**grant, **bad}) for bad
          in ({'gid': 1}, {'uid': 0}, {'uid': 2 ** 32}, {'level': 'all'}, {'after': 'x'})},
          {INVALID})


def test_grants() -> None:
    def listed(api: Api, **query: int) -> list:
        return sorted((row['uid'], row['prefix'], row['read_only'])
                      for row in api.pages('grants', 'grants', **query))
    check('without /etcd, there are no grants', listed(root), [])
    account = f'gov account --state {MOUNT}/../state'
    shell(f"""{account} grant --read-only ann /a/; {account} grant ann /a/b/.c/
        {account} grant bob /a/; {account} grant bob bare/; setfacl -dm u:7:r etcd""")
    rows = [json.loads(line) for line in shell(f'{account} grants --json').splitlines()]
    wanted = sorted((row['uid'], row['prefix'], row['read_only']) for row in rows)
    check('govfsd and gov list the same grants', (listed(root), len(wanted)), (wanted, 5))
    check('pages add up to them', (listed(root, limit=1), 'next' in root.get('grants', limit=1)),
          (wanted, True))
    check('uid selects grants', listed(root, uid=5001),
          [(5001, '/a/', True), (5001, '/a/b/.c/', False)])
    check('a user learns no names in a private directory', listed(bob, uid=5001), [])
    shell('setfacl -m u:5001:rx etcd')
    check('nor below one', listed(ann, uid=5002), [(5002, '/a/', False)])
    check('the reply says so', [api.get('grants')['incomplete'] for api in (root, ann, bob)],
          [False, True, True])
    shell('''mkdir -p acls/d && touch acls/f acls/g && setfacl -m u:77:rw acls/f
        setfacl -dm u:77:r acls/d && setfacl -m u:77:-,g:77:r,u:78:r acls/g''')
    for uid, paths in (77, [('acls/d', True), ('acls/f', False)]), (7, []):
        check(f'acls lists the entries of user {uid} outside /etcd', [
            (row['path'], row['read_only'])
            for row in root.pages('grants', 'grants', uid=uid, acls=True, limit=1)], paths)
    check('bad paging is refused',
          {root.outcome('GET', 'grants', **bad) for bad in ({'limit': 0}, {'after': 'xx'})},
          {INVALID})


def test_if_access() -> None:
    def chmod(mode: str) -> dict:
        tag = root.get('entry', path='config/tagged/d', attributes=True)['access_tag']
        return {'changes': [{'path': 'config/tagged/d', 'mode': mode, 'if_access': tag}]}
    shell('mkdir -p config/tagged/d')
    for command in ('rmdir d; mkdir d', 'chmod 750 d', 'chown 5002 d', 'chgrp 1 d',
                    'setfacl -m u:7:r d', 'setfacl -dm u:7:r d'):
        body = chmod('0777')
        shell('cd config/tagged; ' + command)
        check(f'if_access sees {command}', root.outcome('POST', 'changes', body), (412, 'conflict'))
    body = chmod('0755')
    root.put('config/tagged/d/new', 'x')
    check('but no new entry', root.outcome('POST', 'changes', body), (200, None))
    body['changes'][0]['if_access'] = 'x'
    check('a malformed tag is refused', root.outcome('POST', 'changes', body), INVALID)
    # Only the state machine can refuse a change that was compiled earlier.
    shell('setfattr -n gov.approve -v 1 config/tagged')
    proposal = f"proposals/{bob.post('proposals', message='open', **chmod('0777'))['proposal']}"
    root.post('changes', break_glass=True, message='close', **chmod('0700'))
    check('a change of access makes a proposal stale', root.get(proposal)['state'], 'stale')
    check('and the commit checks the tag again',
          (root.outcome('POST', proposal + '/review', {'verdict': 'approve'}),
           root.get('entry', path='config/tagged/d')['mode']), ((412, 'conflict'), '0700'))


def test_if_access_ignores_content() -> None:
    path = 'config/written/f'

    def chmod(mode: str) -> dict:
        old = root.get('entry', path=path, attributes=True)
        return {'changes': [{'path': path, 'mode': mode, 'if_access': old['access_tag']}],
                'base': old['at']}
    root.put(path, '1')
    body = chmod('0666')
    root.put(path, '2')
    check('if_access allows a write after base', root.outcome('POST', 'changes', body), (200, None))
    shell(f'chown 5002 {path}; setfattr -n gov.approve -v 1 config/written')
    proposal = f"proposals/{bob.post('proposals', message='close', **chmod('0600'))['proposal']}"
    root.post('changes', break_glass=True, message='m', changes=[{'path': path, 'content': '3'}])
    check('and one while a proposal is open',
          (root.get(proposal)['state'],
           root.outcome('POST', proposal + '/review', {'verdict': 'approve'}),
           root.get('entry', path=path)['mode']), ('open', (200, None), '0600'))


def test_search():
    root.put('config/s/a/redis.conf', 'port 1\r\nHost REDIS redis\r\n')
    root.put('config/s/b', ('é' * 999 + 'xredis' + 'é' * 999).encode())
    root.put('config/s/binary', b'redis\0')
    root.put('config/s/private', 'redis\n' * 9, mode='0600')

    def search(api, q='Redis', **query):
        return {os.path.basename(e['path']): e['matches']
                for e in api.pages('search', 'entries', q=q, path='config/s', **query)}
    found = search(root)
    check('search ignores case and binary files', list(found), ['redis.conf', 'b', 'private'])
    check('it returns each line once', found['redis.conf'],
          [{'line': 2, 'text': 'Host REDIS redis'}])
    check('it limits lines, and cuts them between characters',
          (len(found['private']), found['b'][0]['text'].strip('é')), (5, 'xredis'))
    check('pages add up to the same result', search(root, limit=1), found)
    check('unreadable content never matches', list(search(bob)), ['redis.conf', 'b'])
    check('match_case and in restrict it',
          [search(root, match_case=True), search(root, **{'in': 'path'})], [{}, {'redis.conf': []}])
    root.put('config/s/latin', 'a\nGRÜSSE\n'.encode('latin1'))
    root.put('config/s/wide', 'a\ngrüsse\n'.encode('utf-16'))
    check('it ignores the case of accents, in any encoding', search(root, q='Grüsse'),
          {'latin': [{'line': 2, 'text': 'GRÜSSE'}], 'wide': [{'line': 2, 'text': 'grüsse'}]})


def test_diff():
    for side in 'old', 'new':
        root.put(f'config/d/{side}/same', 'same\n')
        root.put(f'config/d/{side}/secret', 'same\n', mode='0600')
        root.put(f'config/d/{side}/{side}/file', 'only\n')
        rev = root.put(f'config/d/{side}/value', side + '\n')

    def diff(api, path='config/d/new', **query):
        return [(f['path'].removeprefix('config/d/new/'), f['what'], f.get('diff', '?')[-10:])
                for f in api.pages('diff', 'files', path=path, **query)]
    check('two directories are compared', [f[:2] for f in diff(root, old_path='config/d/old')],
          [('new', 'created'), ('new/file', 'created'), ('old', 'removed'),
           ('old/file', 'removed'), ('value', 'changed')])
    check('the equality of unreadable files stays unknown',
          diff(bob, 'config/d/new/secret', old_path='config/d/old/same'),
          [('secret', 'changed', '?')])
    later = root.put('config/d/new/value', 'two\n')
    check('two revisions are compared, in either direction',
          diff(bob, '', **{'from': rev}) + diff(bob, to=rev),
          [('value', 'changed', '-new\n+two\n'), ('value', 'changed', '-two\n+new\n')])
    names = sorted(f'many/{n}' for n in range(1100))
    root.post('changes', changes=[{'path': 'config/d/new/' + name, 'content': '', 'parents': True}
                                  for name in names])
    check('a diff of several pages has each file once',
          [f[0] for f in diff(root, **{'from': later})], ['many'] + names)


def test_blame():
    root.post('changes', changes=[{'path': 'config/b', 'directory': True, 'mode': '0777'}])
    first = root.put('config/b/file', 'a\nb\nc\n', mode='0666')
    second = ann.put('config/b/file', 'a\nB\nc\nd\n')
    with open(synced_path(MOUNT, 'config/b/.file.tmp'), 'w') as f:
        f.write('z\na\nB\nc\nd\n')
    os.rename(f.name, synced_path(MOUNT, 'config/b/file'))
    for n in range(300):  # more than one page of the log
        last = root.put('config/b/file', f'z\na\nB\nc\nd\n{n}')
    lines = bob.get('blame', path='config/b/file')['lines']
    check('blame follows a file through an editor\'s save',
          [(line['text'], line['rev']) for line in lines[1:]],
          [('a', first), ('B', second), ('c', first), ('d', second), ('299', last)])
    check('and agrees with gov blame',
          [{key: value for key, value in line.items() if key != 'uid'} for line in lines],
          [json.loads(line) for line in subprocess.check_output(
              ['gov', 'blame', '--json', synced_path(MOUNT, 'config/b/file')]).splitlines()])
    moved = ann.put('config/b/old', 'x\n')  # one user's write and rename would be a save
    os.rename(synced_path(MOUNT, 'config/b/old'), synced_path(MOUNT, 'config/b/new'))
    check('a rename changes no line', bob.get('blame', path='config/b/new')['lines'][0]['rev'],
          moved)
    root.put('config/b/private', 'x', mode='0600')
    root.put('config/b/binary', b'\0')
    check('blame refuses unreadable, binary and missing files, and directories',
          [bob.call('GET', 'blame', path='config/b/' + name).status
           for name in ('private', 'binary', 'none', '')], [403, 400, 404, 400])
    below = Checked(LINK, root.post('tokens', name='below', paths=['config/b/file/x'])['token'])
    check('a token for a path below a file cannot read that file',
          below.outcome('GET', 'blame', path='config/b/file'), (403, 'out_of_scope'))


def test_review_and_rollout():
    path = 'config/team/app.json'
    root.post('changes', changes=[
        {'path': 'config/team', 'directory': True, 'gid': 6000, 'mode': '0775'},
        {'path': path, 'content': '1', 'gid': 6000, 'mode': '0664'}])
    root.post('changes', changes=[
        {'path': 'config/team', 'attributes': {'gov.check': '*.json:json', 'gov.approve': '1'}}])
    for asked in path, 'config/team/not/yet.json':
        rules = ann.get('rules', path=asked)
        check(f'the rules of {asked} are shown',
              [rules[key] for key in ('validators', 'approvals', 'frozen', 'writable')],
              [['json'], 1, False, True])
    refused = ann.call('PUT', 'files/' + path, '\n{]', propose=True)
    check('a validator error has its line', (refused.status, refused.json['errors'][0]['line']),
          (422, 2))
    proposed = ann.call('POST', 'proposals', {'changes': [{'path': path, 'content': '2'}],
                                              'rollout': {'rings': 'all', 'wait_s': 3600}})
    proposal = f'proposals/{proposed.json["proposal"]}'
    check('a proposal is 202, and has a diff',
          (proposed.status, '+2' in bob.get(proposal)['files'][0]['diff']), (202, True))
    before = bob.call('GET', 'files/' + path).headers['ETag']
    rollout = f'rollouts/{bob.post(proposal + "/review", verdict="approve")["rollout"]}'
    check('a host that the rollout has reached serves the new version under a new ETag',
          bob.call('GET', 'files/' + path, headers={'If-None-Match': before}).body, b'2')
    ann.post(rollout + '/abort')
    check('an abort brings the old version back',
          (ann.get(rollout)['actor'], bob.call('GET', 'files/' + path).body), ('ann', b'1'))


def test_sudo():
    def gov(user, *words):
        return subprocess.run([os.environ['GOV_BUILD'] + '/gov', *words, '--mount', MOUNT],
                              env={**os.environ, 'SUDO_USER': user}, capture_output=True, text=True)

    def propose(api, content):
        return str(api.must('PUT', 'files/config/sudo/file', content, propose=True)['proposal'])

    def approve(api, proposal):
        return api.call('POST', f'proposals/{proposal}/review', {'verdict': 'approve'}).status
    root.put('config/sudo/file', '0')
    os.setxattr(synced_path(MOUNT, 'config/sudo'), 'gov.approve', b'1')
    author, other = (follow_link(gov(user, 'web').stdout.strip(), Checked)
                     for user in ('daemon', 'bin'))
    tokens = [Checked(LINK, token) for token in (
        author.post('tokens', name='by-login')['token'],
        gov('daemon', 'token', 'create', 'by-sudo').stdout.strip())]
    proposal = propose(author, '1')
    check('a login from sudo gov web cannot approve its proposal by sudo or a token',
          [gov('daemon', 'approve', proposal).returncode] + [approve(t, proposal) for t in tokens],
          [1, 403, 403])
    check('a second administrator can, in the console', approve(other, proposal), 200)
    check('or with sudo', gov('bin', 'approve', propose(tokens[0], '2')).returncode, 0)


def test_steering():
    first = root.put('config/f/file', '1')
    root.post('confirm', rev=root.put('config/f/file', '2', confirm_s=3600))
    root.post('restore', path='config/f', to=first)
    check('restore rolls a directory back', root.get('entry', path='config/f/file')['content'], '1')
    root.post('freeze', path='config/f', why='audit')
    freeze = bob.get('rules', path='config/f/file')['freezes'][0]
    check('a freeze is shown and enforced',
          (freeze['by'], freeze['why'], root.outcome('PUT', 'files/config/f/file', '3')),
          ('root', 'audit', (423, 'frozen')))
    root.post('thaw', path='config/f')
    pending = root.put('config/f/file', '3', confirm_s=3600)
    check('a misspelled or mistyped undo does not confirm',
          [root.call('POST', 'confirm', {'rev': pending, **wrong}).status
           for wrong in ({'udno': True}, {'undo': 'true'})], [400, 400])
    fcntl.flock(os.open(synced_path(MOUNT, 'locks/job'), os.O_CREAT | os.O_WRONLY), fcntl.LOCK_EX)
    check('a lock is not broken with a stale fencing token',
          root.call('POST', 'locks/break', {'path': 'locks/job', 'fencing_token': 999}).status,
          412)
    paused = os.open(synced_path(MOUNT, 'locks/paused'), os.O_CREAT | os.O_WRONLY)
    fcntl.flock(paused, fcntl.LOCK_EX)
    fcntl.ioctl(paused, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))  # GOVFS_IOC_LEASE
    broken = root.post('locks/break', path='locks/paused')
    which = {'path': 'locks/paused', 'fencing_token': broken['fencing_token']}
    status = {**which, 'node': broken['node']}
    check('L7: a break is answered at its commit, with the time that remains',
          (broken['released'], broken['remaining_ms'] > 0,
           root.get('locks/break', **status)['released']), (False, True, False))
    scoped = Checked(LINK, root.post('tokens', name='one-lock', paths=['locks/job'])['token'])

    def follows(api, path='locks/job'):
        return api.call('GET', 'locks/break', **{**status, 'path': path}).status
    check('a break is shown to readers of the file, within their scope',
          [follows(bob, 'locks/paused'), follows(scoped)], [200, 403])
    os.fchmod(paused, 0o600)
    check('and not to other users', [follows(bob), follows(bob, 'locks/paused')], [403, 403])
    os.link(MOUNT + '/locks/paused', MOUNT + '/locks/paused2')
    check('a token can follow a break by any link in its scope', follows(
        Checked(LINK, root.post('tokens', name='link', paths=['locks/paused2'])['token']),
        'locks/paused2'), 200)
    os.unlink(MOUNT + '/locks/paused2')
    check('L7: force frees the lock at once',
          (root.post('locks/break', force=True, **which)['released'],
           root.get('locks/break', **status)['released']), (True, True))
    bobs = Checked(LINK, bob.post('tokens', name='own-lock', paths=['locks/gone'])['token'])
    for uid, breaker, want in (bob.get('whoami')['uid'], bobs, 200), (0, root, 403):
        gone = os.open(MOUNT + '/locks/gone', os.O_CREAT | os.O_WRONLY, 0o200)
        os.fchown(gone, uid, -1)
        fcntl.flock(gone, fcntl.LOCK_EX)
        fcntl.ioctl(gone, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))
        broken = breaker.post('locks/break', path='locks/gone')
        status = {'node': broken['node'], 'fencing_token': broken['fencing_token']}
        os.unlink(MOUNT + '/locks/gone')
        check(f'a user follows the break of a deleted file only as its owner ({uid})',
              [follows(api, 'locks/gone') for api in (bobs, bob, root)], [want, want, 200])
    for route, body in [('confirm', {'rev': pending, 'undo': True}),
                        ('freeze', {'path': 'config/f'}), ('thaw', {'path': 'config/f'}),
                        ('locks/break', {'path': 'locks/job'})]:
        check(f'the route {route} runs with the permissions of the token',
              [api.call('POST', route, body).status for api in (bob, root)], [403, 200])
    root.post('changes', changes=[
        {'path': 'config/f', 'attributes': {'gov.freeze': '2020-01-01 - 2090-01-01'}}])
    os.mkdir(synced_path(MOUNT, 'config/guarded'))
    os.setxattr(synced_path(MOUNT, 'config/guarded'), 'gov.guard', b'/locks/job')
    check('a required lock is a rule', bob.get('rules', path='config/guarded/file')['rules'],
          [{'rule': 'gov.guard', 'value': '/locks/job', 'path': 'config/guarded'}])
    check('a freeze window counts as frozen', bob.get('rules', path='config/f/file')['frozen'])


def test_streams():
    revs = [root.put('config/w/file', str(n)) for n in range(3)]
    lines = [json.loads(x) for x in root.stream('watch', path='config/w', since=revs[0], ends=True)]
    check('U2: a watch resumes after a revision',
          [line['rev'] for line in lines[1:-1]], revs[1:])
    events = root.stream('watch', path='config/w', ends=True, headers={
        'Accept': 'text/event-stream', 'Last-Event-ID': revs[1]}).read().decode()
    check('also as server-sent events', re.findall(r'^id: (\d+)', events, re.M)[:2],
          [str(rev) for rev in revs[1:]])
    slow = root.stream('watch', path='config/w')
    revs = [root.post('changes', changes=[
        {'path': f'config/w/{i:0250}', 'content': str(n)} for i in range(200)])['rev']
        for n in range(30)]
    changes = (line['rev'] for line in map(json.loads, slow) if not line.keys() & {'ok', 'at'})
    check('U2: a client that stopped reading gets every change once',
          [next(changes) for _ in revs], revs)
    job = Api(LINK, ann.post('tokens', name='job', read_only=True)['token'])
    streams = [job.stream('events') for _ in range(10)] + [job.stream('watch')]
    check('requests work beside ten status streams', job.get('whoami')['person'], 'ann')
    ann.must('DELETE', 'tokens/job')
    check('U3: revoking the token ends all its streams',
          all(b'"code":"unauthenticated"' in s.read().strip().splitlines()[-1] for s in streams))


def test_stalled_daemon():
    os.kill(DAEMON, signal.SIGSTOP)
    try:
        root.send('PUT', 'files/config/cancelled', 'x').close()
        check('/healthz fails while govfsd is stalled', anonymous.call('GET', '/healthz').status,
              503)
    finally:
        os.kill(DAEMON, signal.SIGCONT)
    root.put('config/later', 'x')
    check('a write that was cancelled meanwhile is never made',
          root.call('GET', 'files/config/cancelled').status, 404)


make_strict(SPEC)
anonymous, root = Checked(LINK), follow_link(LINK, Checked)
ann, bob = log_in('ann'), log_in('bob')
for test in (test_description, test_files, test_search, test_diff, test_blame,
             test_review_and_rollout, test_sudo, test_steering, test_streams,
             test_grants, test_if_access, test_if_access_ignores_content, test_busy_replies,
             test_access, test_stalled_daemon):
    test()
print('done\t')
