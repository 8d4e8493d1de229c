"""The client side of trace_chain.t.  The console is on h1, and the gateways are on h2."""
import http.client
import json
import os
import secrets
import sys
import time

from client import Api, follow_link
from control import check
from nacos_client import Grpc, Http
from zk import Client

MOUNT, OTHER, _, TMP, LINK, ETCD, NACOS, APOLLO, ZOOKEEPER = sys.argv[1:]
LOG_STAGES = ('proposal', 'disk', 'peers', 'apply')
CALLER = '00f067aa0ba902b7'


def new_context(flags='01'):
    return f'00-{secrets.token_hex(16)}-{CALLER}-{flags}'


def eventually(function, want=True):
    deadline = time.monotonic() + 30
    while (got := function()) != want and time.monotonic() < deadline:
        time.sleep(0.05)
    return got


def spans(context=None):
    with open(TMP + '/spans', encoding='utf-8') as f:
        found = [json.loads(line) for line in f if line.endswith('\n')]
    return [s for s in found if context is None or s.get('traceId') == context.split('-')[1]]


def outline(context):
    """Each span as the path from the root of its trace, without the stages of the Raft log."""
    by_id = {s['spanId']: s for s in spans(context)}

    def path(span):
        parent = span.get('parentSpanId', CALLER)
        if parent == CALLER:
            above = ''
        else:
            above = path(by_id[parent]) + '/' if parent in by_id else 'missing/'
        details = [span[key] for key in ('govfs.verdict', 'govfs.ring', 'govfs.gateway',
                                         'govfs.notifications', 'error.type') if key in span]
        if span['name'] == 'replay':
            details = [span['host']]
        return above + ':'.join(map(str, [span['name'], *details]))

    return sorted(path(s) for s in by_id.values()
                  if s['name'] not in LOG_STAGES or 'missing' in path(s))


def check_outline(text, context, *want):
    check('H5: ' + text, eventually(lambda: outline(context), sorted(want)), sorted(want))


def send(api, context, route, **body):
    return api.must('POST', route, body, headers={'traceparent': context} if context else {})


def change(context, path, **options):
    return send(author, context, 'changes', **options,
                changes=[{'path': path, 'content': secrets.token_hex(4)}])


def review(proposal, verdict, context=None):
    send(root, context, f'proposals/{proposal}/review', verdict=verdict, message='text')


def recorded(path):
    return root.get('history', path=path, sync=True)['changes'][0].get('traceparent')


def create(path, needs_approval=False):
    root.put(path, 'old', mode='0666')
    if needs_approval:
        os.getxattr(MOUNT, 'gov.sync')
        os.setxattr(os.path.dirname(f'{MOUNT}/{path}'), 'gov.approve', b'1')
    os.getxattr(OTHER, 'gov.sync')


def test_approval():
    path, context, reviewer = 'config/approved/f', new_context(), new_context()
    create(path, needs_approval=True)
    proposal = change(context, path, propose=True)['proposal']
    review(proposal, 'comment')
    review(proposal, 'approve', reviewer)
    commit = 'request/review:approve/commit'
    check_outline("reviews and the commit join the proposer's trace", context,
                  'request', 'request/review:comment', 'request/review:approve', commit,
                  commit + '/replay:h1', commit + '/replay:h2')
    check("the approval links to the reviewer's trace",
          [link['traceId'] for s in spans(context) for link in s.get('links', [])],
          [reviewer.split('-')[1]])
    check('the request names the proposal and the path',
          [(s['govfs.proposal'], s['govfs.path']) for s in spans(context)
           if s['name'] == 'request'], [(proposal, path)])
    check("H5: history and the file have the proposer's context",
          (recorded(path), os.getxattr(f'{OTHER}/{path}', 'user.traceparent').decode()),
          (context, context))

    unsampled = new_context('00')
    review(change(unsampled, path, propose=True)['proposal'], 'approve')
    proposal = change(None, path, propose=True)['proposal']
    review(proposal, 'reject')

    def traces():
        return [s['traceId'] for s in spans() if s.get('govfs.proposal') == proposal]

    eventually(lambda: len(traces()), 2)
    check_outline('a proposal without a context has one trace too', '00-' + traces()[0],
                  'request', 'request/review:reject')
    check('an unsampled proposal has no spans', spans(unsampled), [])


def test_rollout():
    path, context = 'config/ringed/f', new_context()
    create(path, needs_approval=True)
    review(change(context, path, propose=True,
                  rollout={'rings': 'host=h2,all', 'wait_s': 0})['proposal'], 'approve')
    first = 'request/review:approve/ring:host=h2'
    check_outline('one trace has the approval, each ring and the commit', context,
                  'request', 'request/review:approve', first, first + '/replay:h2',
                  'request/ring:all', 'request/ring:all/replay:h1', 'request/commit',
                  'request/commit/replay:h1', 'request/commit/replay:h2')
    check("H5: the commit records the author's context", recorded(path), context)

    path, context = 'config/aborted', new_context()
    create(path)
    rollout = change(context, path, rollout={'rings': 'host=h1,all', 'manual': True})['rev']
    root.post(f'rollouts/{rollout}/abort')
    check_outline('an aborted rollout ends with an error', context,
                  'request', 'request/ring:host=h1', 'request/ring:host=h1/replay:h1',
                  'request/request', 'request/request/rollback:aborted',
                  'request/request/rollback:aborted/replay:h1')


def request(address, route, body=None, context=None):
    connection = http.client.HTTPConnection(address, timeout=60)
    connection.request('GET' if body is None else 'POST', route, body and json.dumps(body),
                       {'traceparent': context} if context else {})
    return connection


def test_gateways():
    contexts = {name: new_context() for name in ('etcd', 'nacos', 'grpc', 'apollo', 'zookeeper')}
    watches = [request(ETCD, '/v3/watch', {'create_request': {'key': 'L2s='}}).getresponse()
               for _ in range(2)]
    for watch in watches:
        watch.readline()
    request(ETCD, '/v3/kv/put', {'key': 'L2s=', 'value': 'MQ=='}, contexts['etcd']).getresponse()
    check('a malformed traceparent is ignored', request(
        ETCD, '/v3/kv/put', {'key': 'L2w='}, 'x' * 300).getresponse().status, 200)

    poll = Http(NACOS).listen('polled\x02shop\x02\x01')
    Http(NACOS).call('GET', 'cs/configs', dataId='polled', group='shop')
    Http(NACOS).call('POST', 'cs/configs', {'traceparent': contexts['nacos']}, dataId='polled',
                     group='shop', content='1')
    poll.receive()
    publisher = Grpc(NACOS)
    publisher.headers['traceparent'] = contexts['grpc']
    publisher.call('ConfigPublish', dataId='unwatched', group='shop', content='1')

    path = 'apollo/shop/default/application.properties'
    create(path)
    route = ('/notifications/v2?appId=shop&cluster=default&notifications='
             '[{"namespaceName":"application","notificationId":%d}]').replace('"', '%%22')
    current = json.load(request(APOLLO, route % -1).getresponse())[0]['notificationId']
    poll = request(APOLLO, route % current)
    request(APOLLO, route % -1).getresponse()
    change(contexts['apollo'], path)
    poll.getresponse()

    client = Client(ZOOKEEPER)
    client.create('/node', b'old')
    client.get('/node', watch=True)
    root.must('GET', 'entry', path='zk/node', sync=True)
    send(root, contexts['zookeeper'], 'changes', changes=[{'path': 'zk/node', 'content': 'new'}])

    for name, text, more in [
        ('etcd', 'an etcd put', ['replay:h1', 'push:etcd:2']),
        ('nacos', 'a Nacos publish over HTTP', ['replay:h1', 'push:nacos:1']),
        ('grpc', 'a Nacos publish over gRPC, without listeners', ['replay:h1']),
        ('apollo', 'a write to an Apollo namespace', ['replay:h2', 'push:apollo:1']),
        ('zookeeper', 'a write to a znode', ['replay:h2', 'push:zookeeper:1']),
    ]:
        check_outline('the trace of ' + text, contexts[name], 'request',
                      *('request/' + one for one in more))
    check("H5: history has a gateway client's context", recorded('etcd/k'), contexts['etcd'])


root = follow_link(LINK)
root.post('accounts', account='author', uid=5001)
author = Api(LINK, root.post('tokens', name='author', account='author')['token'])
for test in test_approval, test_rollout, test_gateways:
    test()
check('all spans are valid OTLP', [s for s in spans() if 'wrong' in s], [])
print('done\t')
