"""large.py MOUNT... TMP: many programs close large files at once, beside all else."""
import os

from actors import (DEADLINES, HOST, Actor, cluster, cut_off, eq, fault, ok, others, read, restore,
                    run_tests, synced, until)

SIZE = 1 << 20
TRIES = 5  # a machine that stalls lets all go at once


def metric(name, hosts=(1, 2, 3)):
    return sum(int(line.split()[1]) for host in hosts
               for line in read(HOST[host] + '/.gov/metrics').splitlines()
               if line.startswith('govfs_%s ' % name))


def is_asleep_in_call(writer):
    return read('/proc/%d/wchan' % writer.pid) == 'request_wait_answer'


def written(hosts, each):
    """Programs with a new file each, still open; and disks that are slow."""
    writers = [Actor(HOST[host]) for _ in range(each) for host in hosts]
    for w in writers:
        w.path = 'config/large.%d' % w.pid
        w.open(w.path)
        w('os.write(fd, b"%%08d" %% %d * %d)' % (w.pid, SIZE // 8))
    for host in (1, 2, 3):
        fault(host, 'wal_sync_delay_ms', 30)
    return writers


def begin(writers, call='os.close(fd)', hosts=(1, 2, 3)):
    """One after the other comes to wait for its turn."""
    for w in writers:
        before = metric('large_commits', hosts)
        w.start(call)
        until(lambda: is_asleep_in_call(w) or metric('large_commits', hosts) > before)


def all_there(writers, host, text):
    said = [w.wait(10) for w in writers]
    synced(host)
    eq(said, [None] * len(writers), text)
    ok(all(read(HOST[host] + '/' + w.path) == '%08d' % w.pid * (SIZE // 8) for w in writers),
       'F2: and each of their files is committed, whole')


def revision(path):
    return int(os.getxattr(HOST[1] + '/' + path, 'gov.rev'))


def overtaken(call):
    writers = written((1, 2, 3), 6)
    stalls = metric('large_stalls')
    begin(writers, call)
    with open(HOST[1] + '/config/small', 'w') as f:
        f.write(writers[0].path)
    for w in writers:
        w.wait(10)
    synced(1)
    later = [w for w in writers[::3] if revision(w.path) > revision('config/small')]
    return len(later) >= 2 and metric('large_stalls') == stalls


def test_small_first():
    for call in ('close', 'fsync') if DEADLINES else ():
        ok(any(overtaken('os.%s(fd)' % call) for _ in range(TRIES)),
           "a small write doesn't wait for all large files in %s(2) on its host" % call)


def test_renamed_and_killed():
    writers = written((1,), 8)
    begin(writers)
    writers.pop().end()
    os.rename(HOST[1] + '/' + writers[-1].path, HOST[1] + '/config/renamed')
    writers[-1].path = 'config/renamed'
    synced(2)
    eq(len(read(HOST[2] + '/config/renamed')), SIZE,
       'F2: a file that waits for its turn is committed before it gets another name')
    all_there(writers, 2, 'a program that is killed while it waits holds up nobody')


def test_restart():
    writers = written((1, 2), 5)
    begin(writers)
    cluster('restart', '1')
    all_there(writers, 3, 'they go on when another govfsd takes over')


def test_leader_killed():
    leader = int(cluster('leader'))
    writers = written(others(leader), 5)
    begin(writers)
    cluster('kill', str(leader))
    all_there(writers, others(leader)[0], 'O5: they go on when the leader is killed')


def test_cut_off():
    host = others(int(cluster('leader')))[0]
    writers = written((host,), 3)
    stalls = metric('large_stalls')
    cut_off(host)
    begin(writers)
    ok(until(lambda: metric('large_stalls') > stalls),
       "O7: nobody waits for ever for a turn that doesn't come")


run_tests(globals(), 600, restore)
print('done\t')
