"""The client side of directory.t."""
import fcntl
import os
import subprocess
import sys

from client import Api, follow_link
from control import check
from mounts import synced_path

MOUNT, LINK = sys.argv[1], sys.argv[5]


def shell(script):
    subprocess.run(['bash', '-euc', script], cwd=synced_path(MOUNT, 'config'), check=True,
                   stdout=subprocess.DEVNULL, umask=0o022)


def with_token(name, **options):
    return Api(LINK, root.post('tokens', name=name, **options)['token'])


def reasons(api, path, **query):
    return {os.path.basename(one['path']): one.get('last_change', {}).get('message')
            for one in api.pages('list', 'entries', path=path, last_change=True, **query)}


def test_last_change():
    shell('''install -d -m 700 shop; mkdir shop/sub
        echo 1 | gov put --message early shop/old; echo 1 | gov put --message early shop/changed
        gov access grant @5100 write shop''')
    rev = member.put('config/shop/changed', '2', message='sale')
    member.put('config/shop/sub/deep', '1', message='deep')
    want = {'changed': 'sale', 'old': 'early', 'sub': None}
    check("a listing has each file's reason, which a grant does not replace",
          reasons(root, 'config/shop'), want)
    check('also page by page, and recursively',
          reasons(root, 'config/shop', limit=1, recursive=True), {**want, 'deep': 'deep'})
    check('a grantee gets none from before the grant', reasons(member, 'config/shop'),
          {**want, 'old': None})
    check('a token gets those of its paths',
          reasons(with_token('one', paths=['config/shop/changed']), 'config/shop'),
          {'changed': 'sale'})
    logged = member.get('history', path='config/shop/changed', limit=1)['changes'][0]
    del logged['n'], logged['names']
    check('the change is that of the log', logged,
          member.get('list', path='config/shop', last_change=True)['entries'][0]['last_change'])
    check('only on request', 'last_change' in root.get('list', path='config/shop')['entries'][0],
          False)
    check('and not for an old revision',
          root.call('GET', 'list', path='config/shop', last_change=True, at=rev).status, 400)


def test_other_names():
    shell('''install -d -m 700 stage; mkdir public; cd stage
        for name in moved linked; do echo 1 | gov put --message private $name; done
        ln linked ../public/; echo 2 | gov put --message private linked
        mkdir ../public/ttl; gov ttl ../public/ttl 1h; echo 1 > ../public/ttl/instance''')
    root.post('changes', message='publish',
              changes=[{'path': 'config/public/moved', 'from': 'config/stage/moved'}])
    check('a moved file has the reason of its move; a hard link and a TTL file have none',
          reasons(reader, 'config/public', recursive=True),
          {'moved': 'publish', 'linked': None, 'ttl': None, 'instance': None})


def test_rollouts():
    root.put('config/rolled/f', '1', message='first')
    for route, options, want in ('abort', {}, 'first'), ('promote', {'full': True}, 'second'):
        rollout = root.post('changes', message='second', rollout={'rings': 'all', 'manual': True},
                            changes=[{'path': 'config/rolled/f', 'content': '2'}])['rollout']
        check('an open rollout is no change yet', reasons(reader, 'config/rolled'), {'f': 'first'})
        root.post(f'rollouts/{rollout}/{route}', **options)
        check(f"the reason after a rollout's {route}", reasons(reader, 'config/rolled'),
              {'f': want})


def test_proposals():
    def found(api, path):
        return [sorted(entry['name'] for entry in one['entries']) if 'entries' in one else '?'
                for one in api.get('proposals', path=path)['proposals']]

    shell('''mkdir -p app/{a,ab,b,c}; touch app/a/{old,same}
        gov access grant --public @5100 write app; gov attr app gov.approve 1''')
    member.post('proposals', message='work', changes=[
        {'path': 'config/app/a/new', 'content': '1'}, {'path': 'config/app/a/two', 'content': '2'},
        {'path': 'config/app/b/moved', 'from': 'config/app/a/old'}])
    check('a proposal names the entries that it changes',
          [found(member, 'config/' + path) for path in ('app', 'app/a', 'app/b/', 'app/a/new')],
          [[['a', 'b']], [['new', 'old', 'two']], [['moved']], [[]]])
    check('also of the root', found(member, '/'), [['config']])
    check('and is not listed for other paths',
          [found(member, 'config/' + path) for path in ('app/ab', 'app/a/same', 'shop')], [[]] * 3)
    check('a user who may not see its changes learns only its directory',
          [found(reader, path) for path in ('config', 'config/app/a', 'config/app/c', 'status')],
          [['?'], ['?'], ['?'], []])
    check('without a path, the list is as before',
          ['entries' in one for one in member.get('proposals')['proposals']], [False])


def test_locks():
    def lock(api, name):
        return api.call('GET', 'rules', path='config/team/' + name).json.get('lock')

    shell('''install -d -m 700 team; touch team/{job,free}; gov access grant @5100 write team
        install -m 600 /dev/null team/private''')
    with open(synced_path(MOUNT, 'config/team/job'), 'rb') as job, \
            open(synced_path(MOUNT, 'config/team/private'), 'rb') as private:
        fcntl.flock(job, fcntl.LOCK_EX)
        fcntl.flock(private, fcntl.LOCK_EX)
        seen = lock(member, 'job')
        check('a member sees the holder in a closed directory',
              [(one['host'], one['pid']) for one in seen['holders']], [('h1', os.getpid())])
        check("as root's status report has it", seen in root.get('snapshot')['locks'])
        check('so does a token for that file',
              lock(with_token('job', account='member', paths=['config/team/job']), 'job'), seen)
        check('but not a token for another file, or an outsider',
              [lock(with_token('free', paths=['config/team/free']), 'job'), lock(reader, 'job')],
              [None, None])
        check('an unreadable, a free and a missing file show no lock',
              [lock(member, name) for name in ('private', 'free', 'none')], [None] * 3)
        check("a member's status report still omits it", member.get('snapshot')['locks'], [])


def test_frozen_services():
    shell('''cd ../status; mkdir shown; mkdir -m 700 hidden
        for service in shown hidden; do gov freeze -m incident $service; done''')
    check('a user sees the freeze of a TTL directory, if it is readable',
          [one['path'] for one in reader.get('locks')['frozen']], ['status/shown'])
    shell('gov thaw ../status/shown; gov thaw ../status/hidden')


root = follow_link(LINK)
member, reader = (with_token(name, account=name) for name in ('member', 'reader'))
test_last_change()
test_other_names()
test_frozen_services()
test_rollouts()
test_proposals()
test_locks()
print('done')
