"""The client side of etcd_leases.t.  Each difference from etcd is one that govfs-etcd(7) states."""
import itertools
import sys

from etcd_client import Client, Refused, check

ALL = {b'/db/', b'/other/', b'/private/'}
WRITES = {'root': ALL, 'db': {b'/db/'}, 'peer': {b'/db/'}, 'reader': {b'/other/'},
          'other': {b'/other/'}}
READS = {**WRITES, 'reader': {b'/db/', b'/other/'}}
OWNERS = 'root', 'db', 'other'
KEY_SETS = [set(keys) for n in range(4) for keys in itertools.combinations(sorted(ALL), n)]
numbers = itertools.count()


def log_in(endpoint, name):
    client = Client(endpoint)
    token = client.call('auth/authenticate', name=name, password='password')['token']
    client.headers = {'Authorization': token}
    return client


def renew(client, lease, key):
    answer = next(client.stream('lease/keepalive', {'ID': lease}))
    if 'TTL' not in answer:
        raise Refused(str(answer))


def put(client, lease, key):
    client.put(key, lease=lease)


def nested_put(client, lease, key):
    inner = {'success': [{'request_put': {'key': key, 'lease': lease}}]}
    client.call('kv/txn', success=[{'request_txn': inner}])


def lock(client, lease, key):
    client.call('lock/lock', name=key, lease=lease)


def revoke(client, lease, key):
    client.call('lease/revoke', ID=lease)


def find_in_list(client, lease, key):
    if {'ID': lease} not in client.call('lease/leases').get('leases', []):
        raise Refused('permission denied')


def allows(clients, operation, caller, owner, prefixes):
    lease = clients[owner].call('lease/grant', TTL=3600)['ID']
    for prefix in prefixes:
        clients['root'].put(b'%s%d' % (prefix, next(numbers)), lease=lease)
    try:
        operation(clients[caller], lease, b'%s%d' % (min(WRITES[caller]), next(numbers)))
        return True
    except Refused as error:
        assert 'permission denied' in str(error), error
        return False
    finally:
        clients['root'].attempt('lease/revoke', ID=lease)


def expected(operation, on_etcd, caller, owner, prefixes):
    owns = caller in (owner, 'root')
    if operation is renew:
        return on_etcd or (owns and bool(prefixes & WRITES[caller]))
    if operation is revoke:
        return owns
    if operation is find_in_list:
        return owns or bool(prefixes & READS[caller])
    return on_etcd or owns


real, gateway = ({name: log_in(endpoint, name) for name in WRITES} for endpoint in sys.argv[5:7])
for operation in renew, put, nested_put, lock, revoke, find_in_list:
    rows = [(allows(real, operation, *case), allows(gateway, operation, *case), case)
            for case in itertools.product(WRITES, OWNERS, KEY_SETS)]
    name = operation.__name__
    print(f'#\t{name}: of {len(rows)}, etcd allows {sum(row[0] for row in rows)}, '
          f'and govfs {sum(row[1] for row in rows)}')
    check({row[0] for row in rows}, {False, True}, f'{name}: etcd allows some, and refuses some')
    check([(got, case) for on_etcd, got, case in rows
           if got != expected(operation, on_etcd, *case)], [], f'{name}: govfs follows its manual')
print('done\t')
