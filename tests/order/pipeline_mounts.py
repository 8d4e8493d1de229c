"""The programs of pipeline_mounts.t.  They run on the second host, a restricted observer."""
import errno
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import etcd_client
import zk
from control import Control, check
from mounts import debug, sync

LEADER, MOUNT = sys.argv[1:3]
STATE = os.path.join(os.path.dirname(MOUNT), 'state')
LARGEST = 3 << 20
WRITER = '''import errno, os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_TRUNC)
os.write(fd, sys.stdin.buffer.read(int(sys.argv[2])))
print('written', flush=True)
sys.stdin.buffer.read()
try:
    print(os.close(fd) or 'ok')
except OSError as e:
    print(errno.errorcode[e.errno])'''
pool = ThreadPoolExecutor()


def count(name):
    return int(re.search(rf'^govfs_commands_{name}\w* (\d+)', debug(STATE, 'metrics'), re.M)[1])


def lose(call):
    """Starts the call, and drops the frame with its first command."""
    debug(STATE, 'fault', '--', 'net_drop_out', -1)
    before = count('proposed')
    future = pool.submit(call)
    while count('proposed') == before and not future.done():
        pass
    assert count('proposed') > before, f'no command was sent: {future.result()}'
    debug(STATE, 'fault', 'net_drop_out', 0)
    return future


def later_change():
    return os.path.isdir(tempfile.mkdtemp(dir=f'{MOUNT}/config'))


def prepare_save(path, data):
    """In another process: each child of this one would flush an inherited descriptor."""
    writer = subprocess.Popen([sys.executable, '-c', WRITER, f'{MOUNT}/{path}', str(len(data))],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    writer.stdin.write(data)
    writer.stdin.flush()
    writer.stdout.readline()
    return lambda: writer.communicate()[0].decode().strip()


def prepare_above_quota(path, data):
    """The write itself would fail if the quota were low from the start."""
    def set_quota(size):
        subprocess.run(['gov', 'quota', os.path.dirname(f'{LEADER}/{path}'), '--bytes', size],
                       check=True, stdout=subprocess.DEVNULL)
        sync(MOUNT)
    set_quota('1M')
    close = prepare_save(path, data)
    set_quota('1K')
    return close


def prepare_chmod(path, _):
    fd = os.open(f'{MOUNT}/{path}', os.O_RDONLY)

    def chmod():
        try:
            os.fchmod(fd, 0o600)
        except OSError as e:
            return errno.errorcode[e.errno]
    return chmod


def check_no_repeat(what, call, want):
    sync(MOUNT)
    proposed, applied = count('proposed'), count('applied')
    check(f'{what} makes the host repeat nothing',
          (call(), later_change(), count('applied') - applied),
          (want, True, count('proposed') - proposed))


def check_command(what, prepare, path, data, want):
    check_no_repeat(what, prepare(path, data), want)
    lost = lose(prepare(path, data[::-1]))
    check(f'if {what} is lost, it blocks nothing', (later_change(), lost.result()), (True, want))


def apply_oversized():
    change = {'path': 'config/large', 'content': 'x' * (LARGEST + 1)}
    return Control(f'{STATE}/control').call('apply', changes=[change]).get('refusal')


def check_zookeeper():
    """A resend makes the state machine drop results, eight at a time.  Try each position."""
    client = zk.Client(os.environ['ZOOKEEPER'])
    client.create('/queue')
    names = []

    def send(n):
        for _ in range(n):
            client.ask(15, '/queue/n', b'', zk.OPEN, zk.SEQUENTIAL)

    for _ in range(8):
        debug(STATE, 'fault', '--', 'net_drop_out', -1)
        before = count('proposed')
        send(1)
        while count('proposed') == before:
            pass
        debug(STATE, 'fault', 'net_drop_out', 0)
        send(3)
        later_change()
        names += [client.answer().text() for _ in range(4)]
    check('pipelined ZooKeeper requests behind a lost one take effect once, in their order',
          names, [f'/queue/n{n:010}' for n in range(32)])


def check_etcd():
    first, second = (etcd_client.Client(os.environ['ETCD']) for _ in range(2))
    first.call('kv/put', key=b'/key', value=b'0')
    lost = lose(lambda: first.call('kv/put', key=b'/key', value=b'1' * 900000))
    later = second.call('kv/put', key=b'/other', value=b'2')
    check('an etcd put follows a lost one, which takes effect once',
          later['header']['revision'] - lost.result()['header']['revision'], 1)


large = os.urandom(LARGEST)
check_command('an invalid save', prepare_save, 'config/validated/f', b'wrong', 'EINVAL')
check_command('a validated save', prepare_save, 'config/validated/f', b'123', 'ok')
check_command('a save above the quota', prepare_above_quota, 'config/quota/f', bytes(5000),
              'EDQUOT')
check_command('a chmod outside the allowed paths', prepare_chmod, 'forbidden', b'', 'EACCES')
check_no_repeat('an oversized change', apply_oversized, 'too_large')
check_command('a save of 3 MiB', prepare_save, 'config/large', large, 'ok')
sync(LEADER)
with open(f'{LEADER}/config/large', 'rb') as f:
    check('and arrives intact', f.read() == large[::-1])
check_zookeeper()
check_etcd()
print('done')
