"""The client side of conditions.t."""
import base64
import glob
import sys
from concurrent.futures import ThreadPoolExecutor

from client import Api, follow_link
from control import check

LINK, STATE = sys.argv[5:7]
FILE = 'files/config/file'


def etag(*request, **query):
    return root.call(*request, **query).headers['ETag']


def test_swapped_directories():
    live = 'files/config/live/f'
    root.post('changes', changes=[{'path': f'config/{name}/f', 'content': name, 'parents': True}
                                  for name in ('live', 'next')])
    tag = etag('GET', live)
    for old, new in ('live', 'old'), ('next', 'live'):
        root.post('changes', changes=[{'from': 'config/' + old, 'path': 'config/' + new}])
    check('U1: a poller notices another file of the same revision',
          root.call('GET', live, headers={'If-None-Match': tag}).body, b'next')
    check('U1: a writer does not overwrite that file',
          root.call('PUT', live, 'x', headers={'If-Match': tag}).status, 412)


def test_etag_of_put():
    for text, content, query in [('new content', 'a', {}), ('the same content', 'a', {}),
                                 ('only a new mode', 'a', {'mode': '0600'}),
                                 ('binary content', b'\0\xff', {}), ('no content', '', {})]:
        check(f'a PUT with {text} returns the ETag', etag('PUT', FILE, content, **query),
              etag('GET', FILE))
    rev = root.put('config/file', 'b')
    check('a bare revision is a condition too',
          [root.call('PUT', FILE, 'c', headers={'If-Match': rev}).status for _ in range(2)],
          [200, 412])


def test_raw_content():
    contents = [b'', b'\n', b'{"request_id":1,"ok":true}\n' * 3, bytes(range(256)) * 4000,
                'é"\\\n'.encode() * 200000]
    for i, content in enumerate(contents):
        root.put(f'config/raw/{i}', content)
    with ThreadPoolExecutor(8) as pool:
        lists = pool.map(lambda _: len(root.get('list', path='config/raw')['entries']), range(20))
        read = pool.map(lambda i: root.call('GET', f'files/config/raw/{i % 5}').body, range(40))
        check('files and lists that share a connection to govfsd arrive intact',
              (list(read) == contents * 8, set(lists)), (True, {5}))
    check('a route for gov returns JSON, even if it is asked for raw content',
          root.post('../control/get', path='config/raw/3', raw=True).get('content_base64'),
          base64.b64encode(contents[3]).decode())
    check('a list has only its own keys', list(root.get('list', path='config/raw', limit=1)),
          ['ok', 'at', 'path', 'entries', 'next'])


def test_put_to_link():
    link = 'files/config/link'
    root.post('changes', changes=[{'path': 'config/link', 'symlink': 'file'}])
    tag = etag('GET', link)
    check('U1: a PUT to a link accepts the ETag of its GET once',
          [root.call('PUT', link, text, headers={'If-Match': tag}).status for text in 'de'],
          [200, 412])
    check('and writes the target', root.call('GET', FILE).body, b'd')


def test_misplaced_arguments():
    changes = {'changes': [{'path': 'config/file', 'content': 'x'}]}
    root.put('config/file', 'intact')
    for text, request, headers in [
        ('a date condition', ('PUT', FILE, 'x'),
         {'If-Unmodified-Since': 'Sat, 01 Jan 2000 00:00:00 GMT'}),
        ('If-Match on a change set', ('POST', 'changes', changes), {'If-Match': '"1"'}),
        ('dry_run in the body of a DELETE', ('DELETE', FILE, {'dry_run': True}), {}),
    ]:
        check(f'U1: {text} is refused', root.outcome(*request, headers=headers), (400, 'invalid'))
    connection = root.send('GET', 'whoami')
    connection.getresponse().read()
    connection.request('PUT', f'/api/v1/{FILE}?dry_run=false&dry_run=true', 'x', root.headers)
    check('a repeated parameter is refused', connection.getresponse().status, 400)
    check('nothing was written', root.call('GET', FILE).body, b'intact')


def test_limits():
    check('a body with too many values is not parsed',
          root.outcome('POST', 'changes', '{"changes":[' + '{},' * 100000),
          (413, 'request_too_large'))


def test_scope():
    before = root.put('config/other/secret', 'needle')
    root.put('config/app/file', 'needle')
    job = Api(LINK, root.post('tokens', name='job', paths=['config/app'])['token'])
    check('a search stays within the allowed paths',
          [e['path'] for e in job.pages('search', 'entries', q='needle')], ['config/app/file'])
    check('other queries are refused outside them',
          {job.outcome('GET', route, path='config/other/secret')
           for route in ('diff', 'rules', 'fetches')} | {job.outcome('GET', 'alarms/history')},
          {(403, 'out_of_scope')})
    check('a trailing slash does not change the paths of a diff',
          [f['path'] for f in job.pages('diff', 'files', path='config/app/', to=before)],
          ['config/app', 'config/app/file'])


def test_watch_gap():
    check('U2: a watch does not resume from a revision that is not retained',
          root.outcome('GET', 'watch', since=1, ends=True), (410, 'not_retained'))


def test_rejected_dry_run():
    root.post('changes', changes=[
        {'path': 'config/checked', 'directory': True, 'attributes': {'gov.check': '*:json'}}])
    for text, dry_run, copies in ('dry run saves no', True, 0), ('write saves one', False, 1):
        reply = root.call('PUT', 'files/config/checked/f', '{', dry_run=dry_run)
        check(f'a rejected {text} copy',
              (reply.status, reply.json.get('code'), reply.json.get('cause', '').count('is saved'),
               len(glob.glob(STATE + '/refused/*/f')), 'files' in reply.json),
              (422, 'validation_failed', copies, copies, dry_run))
    root.post('changes', changes=[
        {'path': 'config/reviewed', 'directory': True, 'attributes': {'gov.approve': '1'}}])
    put = 'PUT', 'files/config/reviewed/f', 'x'
    check('a dry run that needs approval fails like the write',
          root.outcome(*put, dry_run=True), root.outcome(*put))
    for way in 'propose', 'break_glass':
        check(f'and succeeds with {way}',
              root.call(*put, dry_run=True, message='test', **{way: True}).status, 200)


root = follow_link(LINK)
for test in (test_swapped_directories, test_etag_of_put, test_misplaced_arguments, test_limits,
             test_scope, test_watch_gap, test_rejected_dry_run, test_put_to_link,
             test_raw_content):
    test()
print('done\t')
