"""Sends each request of /api/control with tokens that must not be able to use it; see access.t."""
import http.client
import json
import os
import re

from control import check

ENV = os.environ
OLD, CHANGE, PROPOSAL, TRIAL, ROLLOUT = (
    int(ENV[name]) for name in ('OLD', 'CHANGE', 'PROPOSAL', 'TRIAL', 'ROLLOUT'))
OUT, FILE, INSIDE = 'config/out', 'config/out/file', 'config/team/in'
with open(ENV['GOV_SRC'] + '/src/lib/protocol/operations.def') as table:
    TABLE = table.read()
OFFERED = set(re.findall(r'REMOTE\("([a-z-]+)"', TABLE))
OPERATIONS = set(re.findall(r'OPERATION\("([a-z-]+)"', TABLE))


def send(who, operation, arguments):
    connection = http.client.HTTPConnection(ENV['URL'].split('/')[2], timeout=120)
    connection.request('POST', '/api/control/' + operation, json.dumps(arguments),
                       {'X-Govfs-Token': ENV['TOKEN_' + who]} if who else {})
    return connection, connection.getresponse()


def text_of(who, operation, arguments):
    connection, response = send(who, operation, arguments)
    endless = operation == 'events' or (operation == 'feed' and 'ends' not in arguments)
    text = response.readline() if endless else response.read()
    connection.close()
    return text.decode()


def text_of_all_pages(who, operation, arguments):
    """A page of the log ends early on a busy host."""
    text = page = text_of(who, operation, arguments)
    while operation == 'log' and (cursor := json.loads(page).get('at')):
        page = text_of(who, operation, {**arguments, 'at': cursor})
        text += page
    return text


def call(who, operation, /, **arguments):
    return json.loads(text_of(who, operation, arguments).split('\n')[0])


def outcome(who, operation, /, **arguments):
    reply = call(who, operation, **arguments)
    return 'ok' if reply['ok'] else reply.get('refusal', reply.get('code'))


def node(path):
    return call('root', 'get', path=path, content=False)['node']


NOW = call('root', 'barrier')['rev']
WRITE = [{'path': FILE, 'content': 'x'}]
GATED = [{'path': OUT + '/gated/other', 'content': 'x'}]
# The reply to root contains a secret.
SECRET_READS = [
    ('get', {'path': FILE}),
    ('get', {'path': INSIDE + '/link/file', 'at': NOW}),
    ('list', {'path': 'config', 'recursive': True, 'content': True}),
    ('access', {'path': OUT + '/many'}),
    ('access', {'path': INSIDE + '/link/many', 'gid': 78}),
    ('access-plan', {'path': OUT + '/many', 'gid': 78, 'level': 'read'}),
    ('read-set', {'inputs': [{'kind': 'content', 'name': FILE}]}),
    ('read-set', {'inputs': [{'kind': 'content', 'name': INSIDE + '/link/file'}],
                  'watched': [{'path': ''}]}),
    ('read-set', {'inputs': [{'kind': 'names', 'name': OUT + '/many'}]}),
    ('read-set', {'inputs': [{'kind': 'prefetch', 'name': OUT}]}),
    ('read-set', {'inputs': [{'kind': 'service', 'name': 'hidden'}]}),
    ('rules', {'path': FILE}),
    ('log', {'path': '', 'names': 100}),
    ('log', {'path': OUT, 'names': 100, 'all': True, 'skip': 1}),
    ('compare', {'path': FILE, 'from': OLD, 'to': NOW}),
    ('compare', {'node': node(OUT + '/many'), 'from': 0, 'to': NOW, 'new': True}),
    ('content-inline', {'node': node(FILE), 'rev': CHANGE}),
    ('blame', {'path': FILE, 'at': CHANGE}),
    ('feed', {'path': '', 'since': OLD, 'ends': True}),
    ('pending', {'path': ''}),
    ('proposal', {'id': PROPOSAL}),
    ('rollout', {'id': ROLLOUT}),
    ('reloaders', {'path': FILE}),
    ('services', {'instances': True}),
]
# These name the hidden directory to root.
LISTINGS = [('proposals', {'all': True}), ('rollouts', {'all': True})]
# Root may make these, and a token with other paths may not.
SCOPED_READS = [
    ('usage', {'path': OUT}), ('previous', {'path': FILE}), ('events', {'path': OUT}),
    ('feed', {'path': OUT}), ('status', {}), ('snapshot', {}), ('health', {}), ('hosts', {}),
    ('alarm-history', {}), ('history', {}), ('compare', {'path': FILE, 'from': NOW, 'to': NOW}),
]
PUBLIC_READS = [('whoami', {}), ('barrier', {}), ('revision', {'rev': OLD}),
                ('names', {'users': 'root'})]
# In an order in which each succeeds for root.
WRITES = [
    ('put', WRITE[0]),
    ('apply', {'changes': WRITE, 'dry_run': True}),
    ('apply', {'changes': [{'path': INSIDE + '/twin', 'hardlink': FILE}]}),
    ('apply', {'changes': [{'path': INSIDE + '/moved', 'from': OUT + '/many'}]}),
    ('restore', {'paths': [{'path': FILE, 'to': OLD}], 'publish': True}),  # through the link
    ('undelete', {'path': OUT + '/SECRETgone'}),
    ('confirm', {'rev': TRIAL}),
    ('propose', {'changes': GATED}),
    ('review', {'id': PROPOSAL, 'verdict': 'reject', 'message': 'no'}),
    ('rollout-check', {'id': ROLLOUT, 'checker': 2 ** 40}),
    ('rollout-promote', {'id': ROLLOUT}),
    ('rollout-abort', {'id': ROLLOUT}),
    ('instance', {'path': 'status/hidden/one', 'disabled': True}),
    ('quota', {'path': OUT, 'files': 1000}),
]
WHOLE_HOST = 'host-instances', {'host': 'h1', 'disabled': True}
ALL = SECRET_READS + LISTINGS + SCOPED_READS + PUBLIC_READS + WRITES + [WHOLE_HOST]


def test_routes():
    check('every offered operation has a case here', {name for name, _ in ALL}, OFFERED)
    check('no other operation has a route, even for root',
          {outcome('root', name) for name in OPERATIONS - OFFERED}, {'unknown_request'})
    for who in None, 'revoked':
        check(f'every route refuses the token {who}',
              {outcome(who, name, **arguments) for name, arguments in ALL}, {'unauthenticated'})
    check('a metrics token can only ask who it is',
          {name for name, arguments in ALL
           if outcome('metrics', name, **arguments) != 'out_of_scope'}, {'whoami'})


def test_identity():
    claims = {'token': ENV['TOKEN_root'], 'as': 'ci', 'by': 'root', 'sudo_user': 'x', 'sudo_uid': 5,
              'scope': {}, 'request': 'accounts', 'request_id': 1}
    for key, value in claims.items():
        for who in 'stranger', 'scoped':
            check(f'{who}: "{key}" in the body changes no identity',
                  [call(who, 'whoami', **{key: value}),
                   outcome(who, 'put', path=INSIDE + '/claimed', content='', **{key: value})],
                  [call(who, 'whoami'), 'invalid'])


def test_reads():
    for cases, secret in (SECRET_READS, 'SECRET'), (LISTINGS, OUT):
        for name, arguments in cases:
            check(f'{name} {list(arguments)}: only root sees the secret',
                  [who for who in ('read_only', 'scoped', 'ci', 'stranger')
                   if secret in text_of_all_pages(who, name, arguments)], ['read_only'])
    for name, arguments in SCOPED_READS:
        check(f'{name}: needs a token that covers the path',
              [outcome(who, name, **arguments) for who in ('read_only', 'scoped')],
              ['ok', 'out_of_scope'])
        check(f'{name}: shows an ordinary account no secret',
              'SECRET' in text_of('stranger', name, arguments), False)
    check('the search for displaced files finds only readable ones',
          [who for who in ('read_only', 'scoped', 'stranger')
           if call(who, 'log', path=FILE, displaced=True)['displaced']], ['read_only'])
    check('compare does not reveal whether a path exists',
          outcome('scoped', 'compare', path=OUT + '/none', to=NOW), 'out_of_scope')
    check('a restore cannot name a directory outside of the allowed paths',
          outcome('scoped', 'apply', changes=[{'path': INSIDE + '/x', 'content': ''}],
                  restores=OUT), 'out_of_scope')


def test_events():
    for who in 'scoped', 'stranger':
        connection, stream = send(who, 'events', {'path': 'config'})
        stream.readline()
        os.mkdir(f'{ENV["OUT"]}/SECRET{who}')
        os.mkdir(f'{ENV["IN"]}/{who}')
        paths = (json.loads(line).get('path') for line in stream)
        check(f'{who}: events omit hidden names', next(filter(None, paths)), f'{INSIDE}/{who}')
        connection.close()


def test_checkers():
    def report(checker):
        return outcome('root', 'rollout-check', id=ROLLOUT, checker=checker)

    check('two remote health checks of one rollout exclude each other, and neither claims a PID',
          [report(2 ** 40), report(2 ** 41), report(2 ** 40), report(1)],
          ['ok', 'checker_running', 'ok', 'invalid'])


def test_writes():
    name, arguments = WHOLE_HOST
    check(f'{name}: needs an unrestricted token, and skips a private service',
          [outcome(who, name, **arguments) for who in ('read_only', 'scoped')] +
          [call('stranger', name, **arguments)['n_instances']],
          ['read_only_token', 'out_of_scope', 0])
    for name, arguments in WRITES:
        if name == 'rollout-abort':  # the promotion has ended the first rollout
            arguments['id'] = call('root', 'apply', changes=WRITE,
                                   rollout={'rings': 'all', 'manual': True})['rollout']
        before = call('root', 'barrier')['rev']
        refusals = [outcome(who, name, **arguments) for who in ('read_only', 'scoped', 'stranger')]
        check(f'{name} {list(arguments)}: refused as {refusals}',
              [refusals[0], set(refusals) - {'read_only_token', 'out_of_scope', 'root_only',
                                             'permission_denied', 'not_permitted'},
               call('root', 'barrier')['rev']], ['read_only_token', set(), before])
        check(f'{name}: root may', outcome('root', name, **arguments), 'ok')


for test in test_routes, test_identity, test_reads, test_events, test_checkers, test_writes:
    test()
print('done')
