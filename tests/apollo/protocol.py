"""Lookup, notifications, access keys, bad input and the record of fetches."""
import json
import random
import select
import shutil
import subprocess
import time

from apollo_client import DIR, ENDPOINTS, TOP, get, notified, poll, receive, save, values
from control import Control, acting_as, check

control = Control(f'{DIR}/1/state/control')


def test_lookup():
    check('discovery returns the dialled address', get('/services/config')[1][0]['homepageUrl'],
          f'http://{ENDPOINTS[-1]}/')
    client = {'dataCenter': 'dc', 'ip': '10.0.0.1', 'label': 'a b/c'}
    check('a missing namespace is 404', values('shop/east/db', **client), 404)
    for directory in ('default', 'default@10.0.0.1', 'dc', 'east', 'east@10.0.0.1', 'east@a b%2Fc'):
        save(f'shop/{directory}/db.properties', f'from={directory}')
        check(f'P1: {directory} takes precedence at once, on another host',
              values('shop/east/db', **client), {'from': directory})
    check('other clients get no gray release', values('shop/east/db', label='a'), {'from': 'east'})
    check('the data center precedes default', values('shop/default/db', **client), {'from': 'dc'})
    save('shop/west@127.0.0.1/db.properties', 'from=peer')
    check('without an ip, the connection counts', values('shop/west/db', ip='undefined'),
          {'from': 'peer'})
    save('%public/default/DB.properties', 'from=public\nport=1')
    save('%public/default/application.properties', 'a=1')
    release = get('/configs/shop/north/Db.PROPERTIES')[1]
    key = release.pop('releaseKey')
    check('own keys override public ones, and names ignore case', release, {
        'appId': 'shop', 'cluster': 'default', 'namespaceName': 'Db.PROPERTIES',
        'configurations': {'from': 'default', 'port': '1'}})
    check('release keys work on any gateway', values('shop/x/db', releaseKey=key, host=1), 304)
    save('%public/default/DB.properties', 'port=2')
    check('and cover the public file', values('shop/x/db', releaseKey=key)['port'], '2')
    check('any application gets a public namespace', values('other/x/db'), {'port': '2'})
    check('"application" is never public', values('other/x/application'), 404)


def test_formats():
    save('json/default/配置.yaml', '\ufeffa: é\r\n')
    path = 'json/default/%E9%85%8D%E7%BD%AE.yaml'
    check('YAML is served whole', values(path), {'content': 'a: é\r\n'})
    check('also by the three /configfiles routes',
          [get(f'//configfiles/{kind}{path}')[1] for kind in ('', 'json/', 'raw/')],
          ['content=a\\: é\\r\\n\n', {'content': 'a: é\r\n'}, 'a: é\r\n'])
    save('json/default/p.properties', b'\xef\xbb\xbf# caf\xe9\na=1')
    check('a BOM and a Latin-1 comment are ignored', values('json/default/p'), {'a': '1'})
    for bad, reason in (('a=1\r\nb=C:\\users', 'line 2: \\u'), ('a=\\ud83d', 'surrogate'),
                        ('a=1'.encode('utf-16'), 'UTF-16'), ('a=中'.encode('gbk'), 'not UTF-8')):
        save('json/east/p.properties', bad)
        status, body = get('/configs/json/east/p')
        check(f'P3: an error, not a fallback: {reason}', (status, reason in body['message']),
              (500, True))


def is_held(connection):
    values('sync/sync/sync')
    return not select.select([connection.sock], [], [], 0)[0]


def test_notifications():
    waiting = poll('n', {'Ns.properties': -1}, 'east')
    check('a poll for a missing namespace waits', is_held(waiting))
    save('n/default/ns.properties', 'a=1')
    ids = notified(waiting)
    check("until it is created, and echoes the client's case", list(ids), ['Ns'])
    file = TOP / 'n/default/ns.properties'
    for what, change in {
        'a save': lambda: save(file, 'a=2'),
        'gov restore': lambda: subprocess.check_output(['gov', 'restore', file]),
        'a gray release by label': lambda: save('n/east@canary/ns.properties', 'a=3'),
        'renaming its directory': lambda: (TOP / 'n/east@canary').rename(TOP / 'n/west'),
        'renaming it back': lambda: (TOP / 'n/west').rename(TOP / 'n/east'),
        'deleting an override': (TOP / 'n/east/ns.properties').unlink,
        'a public file': lambda: save('%public/default/ns.properties', 'b=1'),
        'deleting the application': lambda: shutil.rmtree(TOP / 'n'),
    }.items():
        waiting = poll('n', ids, 'east')
        was_held = is_held(waiting)
        change()
        woken = notified(waiting)
        # A change can take several commits, and unlike a fetch, a poll does not wait for the last.
        values('sync/sync/sync', host=1)
        late = notified(poll('n', ids, 'east', host=1))
        check(f'P2: {what} reaches a waiting client, and one between polls',
              was_held and late['Ns'] >= woken['Ns'] > ids['Ns'])
        ids = late

    for name in ('default/a', 'default/b', 'default/c', 'west/a'):
        save(f'm/{name}.properties', 'v=1')
    waiting = poll('m', notified(poll('m', {'a': '-1', 'b': 0}, host=1)))
    foreign = poll('m', {'a': 10 ** 12})
    save('m/default/c.properties', 'v=2')
    save('m/west/a.properties', 'v=2')
    check('other namespaces and clusters wake nobody', is_held(waiting) and is_held(foreign))
    rev = control.must('apply', changes=[
        {'path': f'apollo/m/default/{name}.properties', 'content': 'v=3'} for name in 'ab'])['rev']
    check('P2: one revision is one notification', notified(waiting), {'a': rev, 'b': rev})
    check("P2: an ID from another server does not hide a change", notified(foreign), {'a': rev})


def test_access_keys():
    path = 'bank/default/application'
    save(f'{path}.properties', 'pin=1')
    save('bank/%secrets', '\ufeffold \r\n\r\n# note\r\nnew')
    for key in ('old', 'new'):
        check(f'the {key} key works', values(path, key=key, label='a b+é'), {'pin': '1'})
    for wrong in ({}, {'key': 'x'}, {'key': ''}, {'key': '# note'}, {'key': 'new', 'skew_s': -99},
                  {'key': 'new', 'skew_s': 999}, {'headers': {'Authorization': ':'}}):
        check(f'P4: refused with {wrong}'.replace('#', ''), [
            values(path, **wrong), get(f'/configfiles/raw/{path}', **wrong)[0],
            receive(poll('bank', {'application': -1}, **wrong))[0]], [401] * 3)
    check('P4: other spellings reach neither the file nor the keys', {values(p) for p in (
        'BANK/default/application', 'bank%2F/default/application', 'x/..%2Fbank/%25secrets',
        'x/..%2Fbank%2Fdefault/application')} | {values('bank/./%25secrets', key='new')}, {404})
    save('bank/%secrets', '')
    check('P4: an empty key file admits nobody', [values(path), values(path, key='')], [401, 401])


def test_bad_requests():
    check('bad requests get an error', [
        get('/configs/a/b')[0], get('/configs/a/b/c', method='PUT')[0], values('a/b/%00'),
        values('a/%ff/c'), values('a' * 256 + '/b/c'), values('a/b/c', label='x' * 17000),
        get('/health', body='x' * 5000)[0], get('/notifications/v2')[0],
    ], [404, 405, 400, 400, 400, 431, 413, 400])
    check('so do bad subscriptions', {
        get('/notifications/v2', appId='a', cluster='b', notifications=text)[0] for text in (
            '', '{}', '[]', '[null]', '[' * 4000, json.dumps([{'namespaceName': 'a'}] * 257))},
          {400})
    rnd = random.Random(1)

    def name():
        return ''.join(rnd.choices(['shop', 'db', '%', '%25' * 120, 'x' * 244, '@', '.', '%2F',
                                    '%C3%A9', '.properties', '.json', '~'], k=rnd.randint(1, 3)))
    check('random names are handled', {
        get(f'/configs/{name()}/{name()}/{name()}?ip={name()}&label={name()}')[0]
        for _ in range(300)} | {200}, {200, 400, 404})


def await_fetches(path, total, outdated):
    deadline = time.monotonic() + 100
    while True:
        reply = control.must('fetches', path=f'apollo/{path}')
        if (reply['total'], reply['outdated']) == (total, outdated):
            return reply
        assert time.monotonic() < deadline, reply
        time.sleep(0.05)


def test_fetches():
    path = 'f/default/a.properties'
    save(path, 'v=1')
    for i in range(1001):
        values('f/default/a', ip=f'client{i:04}', label='<é>')
    reply = await_fetches(path, 1001, 0)
    check('another host lists the clients', [reply['fetches'][0][field] for field in (
        'protocol', 'client', 'app', 'label', 'host', 'rev')],
          ['apollo', 'client0000', 'f', '<é>', 'h2', reply['rev']])
    check('at most 1,000', len(reply['fetches']), 1000)
    check('fetches create no revision', reply['at'], reply['rev'])
    subprocess.check_call(['sed', '-i', 's/1/2/', TOP / path])
    values('f/default/a', ip='client0000', label='<é>', host=1)
    check('outdated clients come first, also after the file was replaced',
          {row['current'] for row in await_fetches(path, 1001, 1000)['fetches']}, {False})
    save('f/default@client0001/a.properties', 'v=3')
    subprocess.check_output(['gov', 'freeze', '-m', 'test', TOP])
    values('f/default/a', ip='client0001', label='<é>')
    await_fetches(path, 1000, 999)
    check('a client moves to its gray release, even during a freeze',
          await_fetches('f/default@client0001/a.properties', 1, 0)['fetches'][0]['current'])
    subprocess.check_output(['gov', 'thaw', TOP])
    token = control.must('token-create', name='other', paths=['config'])['token']
    check("a token's scope applies",
          control.call('fetches', path=f'apollo/{path}', token=token)['refusal'], 'out_of_scope')
    (TOP / path).chmod(0o600)
    with acting_as(4001):
        stranger = Control(f'{DIR}/1/state/control')
    check('so does the mode', stranger.call('fetches', path=f'apollo/{path}')['error'], 'EACCES')
    check('other paths have no clients', control.must('fetches', path='config')['fetches'], [])


test_lookup()
test_formats()
test_notifications()
test_access_keys()
test_bad_requests()
test_fetches()
print('done\t')
