"""The client side of team.t."""
import base64
import glob
import json
import os
import select
import subprocess
import sys
import time

from client import Api, follow_link
from control import check
from mounts import synced_path

MOUNT = sys.argv[1]
LINK, STATE = sys.argv[5:7]
SLOW = b'sleep\x009.37\x00'


def gov(*words):
    return subprocess.run(['gov', *words], capture_output=True, text=True, cwd=MOUNT, check=False)


def with_token(name, **options):
    return Api(LINK, root.post('tokens', name=name, **options)['token'])


def is_validator_running():
    for name in glob.glob('/proc/[0-9]*/cmdline'):
        try:
            with open(name, 'rb') as f:
                if f.read() == SLOW:
                    return True
        except OSError:
            pass
    return False


def test_large_write():
    validator = os.path.dirname(STATE) + '/checks/slow'
    os.makedirs(os.path.dirname(validator), exist_ok=True)
    with open(validator, 'w', encoding='ascii') as f:
        f.write('#!/bin/sh\nexec sleep 9.37\n')
    os.chmod(validator, 0o755)
    os.mkdir(synced_path(MOUNT, 'config/slow'))
    os.setxattr(synced_path(MOUNT, 'config/slow'), 'gov.check', b'slow')
    first, second = with_token('first'), with_token('second')
    large = first.send('PUT', 'files/config/slow/f', 'x' * 100000)
    while not is_validator_running() and not select.select([large.sock], [], [], 0)[0]:
        time.sleep(0.02)
    second.put('config/other', '1')
    check("a large write that waits for a validator does not delay another client's",
          is_validator_running())
    large.close()
    second.put('config/other', '2')
    check('nor does it after its client has gone', is_validator_running())


def test_metrics_token():
    scraper = with_token('prometheus', metrics=True)
    gov('ttl', 'status', '1h')
    root.put('status/web/a', '1')
    Api(LINK).call('POST', 'login', {'account': 'auditor', 'password': 'wrong'})
    text = scraper.call('GET', 'metrics').body.decode()
    for line in 'instances{service="web",state="up"} 1', 'http_failed_logins_total 1':
        check('a metrics token gets ' + line, f'\ngovfs_{line}\n' in text)
    classic = Api(LINK).call('GET', '/metrics').body.decode()
    check('the alerting rules can tell the two formats apart',
          [f'\ngovfs_elections{suffix} ' in one for one in (classic, text)
           for suffix in ('', '_total')], [True, False, False, True])
    check('the token gets nothing else',
          {scraper.outcome('GET', route) for route in ('files/config/other', 'list', 'status')},
          {(403, 'out_of_scope')})


def changed_lines(old, new):
    root.put('config/text', old)
    change = {'path': 'config/text', 'content_base64': base64.b64encode(new).decode()}
    diff = root.post('changes', changes=[change], dry_run=True)['files'][0]['diff']
    return [line for line in diff.splitlines() if line[0] in '+-' and line[1] not in '+-']


def test_diffs():
    for name, old, new, want in [
        ('GBK', '张\n'.encode('gbk'), '李\n'.encode('gbk'), [r'-\xd5\xc5', r'+\xc0\xee']),
        ('text that looks like an escape', b'\xe9\n', b'\\xe9\n', [r'-\xe9', r'+\\xe9']),
        ('UTF-16', 'é\n'.encode('utf-16'), '\ufeff😀\n'.encode('utf-16-be'), ['-é', '+😀']),
        ('UTF-8', b'a\\\n', 'é\\\n'.encode(), ['-a\\', '+é\\']),
    ]:
        check('a diff shows the change: ' + name, changed_lines(old, new), want)


def test_rollout_warning():
    path = 'nacos/config/public/group/file'
    root.put(path, 'old')
    for changed, warns in (path, True), ('config/other', False):
        reply = root.post('changes', changes=[{'path': changed, 'content': 'new'}], dry_run=True)
        check('the dry run warns of a rollout of ' + changed,
              'beta release' in reply.get('rollout_warning', ''), warns)
    check('gov rollout refuses it', 'beta release' in gov(
        'rollout', path, 'config/other', '--rings=all', '--manual', '--detach').stderr)


def test_private_timed_rollback():
    for name in 'a', 'b', 'c':
        root.put('config/private/' + name, 'old')
    os.chmod(synced_path(MOUNT, 'config/private'), 0o700)
    rev = root.post('changes', confirm_s=3600, changes=[
        {'path': 'config/private/' + name, 'content': 'new'} for name in 'ab'])['rev']
    check('a pending rollback shows on its files, also private ones',
          [[t['rev'] for t in root.get('rules', path='config/private/' + name)['trials']]
           for name in 'abc'], [[rev], [rev], []])


def next_live(stream, key):
    for _, line in zip(range(6), stream):
        if live := json.loads(line).get(key):
            return {change['path'] for change in live}
    return None


def test_watch():
    def reports(text, path, change, key='live'):
        with root.stream('watch', path=os.path.dirname(path)) as stream:
            stream.readline()
            change()
            check('a watch reports ' + text, next_live(stream, key), {path})

    instance = 'status/web/b'
    reports('a new instance', instance, lambda: root.put(instance, '1'))
    reports('a changed instance', instance, lambda: root.put(instance, '2'))
    # The marker is a permanent file, so its removal is in history.
    for verb, key in ('disable', 'live'), ('enable', 'ops'):
        reports(f'that an instance is {verb}d', 'status/web/.b.disabled',
                lambda route=verb: root.post('instances/' + route, path=instance), key)
    reports('a removed instance', instance, lambda: os.unlink(synced_path(MOUNT, instance)))
    os.mkdir(synced_path(MOUNT, 'config/unkept'))
    os.setxattr(synced_path(MOUNT, 'config/unkept'), 'gov.keep', b'off')
    unkept = 'config/unkept/f'
    reports('a new file below gov.keep=off', unkept, lambda: root.put(unkept, '1'))
    reports('a changed file below gov.keep=off', unkept, lambda: root.put(unkept, '2'))
    reports('a rollout that reaches the host', 'config/text', lambda: root.post(
        'changes', changes=[{'path': 'config/text', 'content': 'canary'}],
        rollout={'rings': 'all', 'manual': True}))
    with root.stream('watch', path='config') as stream:
        stream.readline()
        root.put('config/plain', '1')
        root.must('DELETE', 'files/config/plain')
        rev = root.put('config/last', '1')
        lines = [json.loads(stream.readline())]
        while lines[-1].get('rev') != rev:
            lines.append(json.loads(stream.readline()))
        check('recorded changes are not repeated', [one for one in lines if 'live' in one], [])


def test_mistakes():
    check('breaking a free lock is no server error',
          root.outcome('POST', 'locks/break', {'path': 'config/other'}), (404, 'not_found'))


def test_shared_directory():
    def modes(name, mode, *acl, **options):
        path = f'{MOUNT}/config/{name}'
        os.mkdir(path)
        os.chown(path, 0, 50)
        os.chmod(path, mode)
        if acl:
            subprocess.run(['setfacl', '-m', *acl, path], check=True)
        root.post('changes', **options, changes=[
            {'path': f'config/{name}/new/file', 'parents': True, 'content': '1'}])
        path = synced_path(MOUNT, f'config/{name}')
        return [oct(os.stat(path + below).st_mode & 0o777) for below in ('/new', '/new/file')]

    check('new entries of a shared directory are group-writable', modes('team', 0o2775),
          ['0o775', '0o664'])
    check('but not without setgid or group write access, or in a sticky directory',
          [modes('plain', 0o775), modes('closed', 0o2755), modes('sticky', 0o3775),
           modes('mask', 0o2755, 'u:5000:rwx')], [['0o755', '0o644']] * 4)
    for name, uid in ('anna', 5001), ('bob', 5002):
        root.post('accounts', account=name, uid=uid, groups=[50])
    anna, bob = (with_token(name, account=name) for name in ('anna', 'bob'))
    file = 'config/team/mail/smtp.yaml'
    anna.put(file, '1')
    bob.put(file, '2')
    bob.must('DELETE', 'files/' + file)
    bob.post('restore', path=file)
    anna.put(file, anna.call('GET', 'files/' + file).body + b'3')
    check("teammates edit, delete and restore each other's files",
          bob.call('GET', 'files/' + file).body, b'23')


def test_accounts():
    def login(password):
        return Api(LINK).call('POST', 'login', {'account': 'cleo', 'password': password})

    def listed(*keys):
        return [[a[key] for key in keys] for a in root.get('accounts')['accounts']
                if a['account'] == 'cleo']

    root.post('accounts', account='cleo', uid=5004, password='first password')
    root.post('accounts/cleo', operator=True, groups=[50])
    check('root creates and changes an account', listed('gid', 'groups', 'operator', 'suspended'),
          [[2100005004, [50], True, False]])
    session, job = Api(LINK, login('first password').json['token']), with_token('j', account='cleo')
    script = with_token('script')
    check('mistakes are refused', [root.outcome('POST', *one)[0] for one in (
        ('accounts', {'account': 'cleo', 'uid': 1}), ('accounts', {'account': 'no-uid'}),
        ('accounts/cleo', {'password': 'short'}), ('accounts/cleo', {'paths': ['../x']}),
        ('accounts/none', {'password': 'long enough'}), ('accounts/none/suspend', {}))],
        [409, 400, 400, 400, 404, 404])
    grants = [('POST', 'accounts', {'account': 'x', 'uid': 0}),
              ('POST', 'accounts/cleo', {'uid': 0}), ('POST', 'accounts/cleo/resume')]
    check('an operator cannot manage accounts',
          {session.outcome(*one) for one in
           grants + [('POST', 'accounts/auditor/suspend'), ('DELETE', 'accounts/auditor')]},
          {(403, 'root_only')})
    check("root's API token cannot grant access", {script.outcome(*one) for one in grants},
          {(403, 'not_permitted')})
    with job.stream('watch', path='config') as stream:
        stream.readline()
        script.post('accounts/cleo/suspend')
        check('a suspension ends watches', json.loads(stream.readlines()[-1]).get('code'),
              'unauthenticated')
    check('and refuses logins, tokens and the password',
          [session.outcome('GET', 'whoami')[0], job.outcome('GET', 'whoami')[0],
           login('first password').status, listed('suspended')], [401, 401, 401, [[True]]])
    root.post('accounts/cleo/resume')
    check('a resume restores the tokens and the password, but not the logins',
          [session.outcome('GET', 'whoami')[0], job.outcome('GET', 'whoami')[0],
           login('first password').status], [401, 200, 200])
    root.post('accounts/cleo', password='second password')
    check('root sets a password', [login(p + ' password').status for p in ('first', 'second')],
          [401, 200])
    root.post('accounts/cleo', password='')
    check('and removes it', listed('has_password'), [[False]])
    root.must('DELETE', 'accounts/cleo')
    check('root deletes an account', listed('uid'), [])


def test_read_only_password():
    login = {'account': 'auditor', 'password': 'auditor-password'}
    auditor = Api(LINK, Api(LINK).post('login', **login)['token'])
    check('a read-only account can change its password',
          auditor.call('POST', 'password', {**login, 'new_password': 'another-one'}).status, 200)


root = follow_link(LINK)
for test in (test_large_write, test_metrics_token, test_diffs, test_rollout_warning,
             test_private_timed_rollback, test_watch, test_mistakes, test_shared_directory,
             test_accounts, test_read_only_password):
    test()
print('done\t')
