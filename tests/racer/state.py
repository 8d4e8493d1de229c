"""Judges the cluster after all callers of a round have ended."""
import os
import stat
import zlib

from clusters import poll_for
from racer.plans import HOSTS

IDLE_METRICS = {'handles': 1, 'held_bytes': 0, 'parked': 0, 'locks': 0, 'replay_queue': 0}


def describe(top, path, tree):
    """Looks names up before it lists them, because a listing refreshes the kernel's cache."""
    full = top + path
    try:
        s = os.lstat(full)
    except FileNotFoundError:
        return
    except OSError as e:
        tree[path, 'lstat'] = e.strerror
        return
    for field in ('ino', 'mode', 'nlink', 'uid', 'gid', 'size', 'mtime_ns'):
        tree[path, field] = getattr(s, 'st_' + field)
    try:
        if stat.S_ISLNK(s.st_mode):
            tree[path, 'target'] = os.readlink(full)
            return
        tree[path, 'xattrs'] = {n: zlib.crc32(os.getxattr(full, n)) for n in os.listxattr(full)}
        if stat.S_ISDIR(s.st_mode):
            for name in 'abcde':
                describe(top, f'{path}/{name}', tree)
            tree[path, 'names'] = sorted(os.listdir(full))
            for name in set(tree[path, 'names']) - set('abcde'):
                describe(top, f'{path}/{name}', tree)
        else:
            with open(full, 'rb') as f:
                tree[path, 'content'] = zlib.crc32(f.read())
    except OSError as e:
        tree[path, 'error'] = e.strerror


def sync_all(cluster):
    """The hosts' revisions; None if a replay is stuck."""
    try:
        return [os.getxattr(cluster.path(host, 'gov'), 'gov.sync') for host in HOSTS]
    except OSError:
        return None


def differences(cluster, tops):
    """Files can still expire, so a comparison counts only if nothing was committed during it."""
    for _ in range(100):
        before = sync_all(cluster)
        trees = [{} for _ in HOSTS]
        for host, tree in zip(HOSTS, trees):
            describe(tops[host], '', tree)
        keys = sorted({k for tree in trees for k in tree})
        found = [(*k, [t.get(k) for t in trees]) for k in keys
                 if any(t.get(k) != trees[0].get(k) for t in trees)]
        if not found or (before and len(set(before)) == 1 and sync_all(cluster) == before):
            break
    return found


def leftovers(cluster):
    metrics = {host: cluster.metrics(host) for host in HOSTS}
    return [f'h{host} {name}={metrics[host][name]}' for host in HOSTS
            for name, most in IDLE_METRICS.items() if metrics[host][name] > most]


def judge_state(cluster, plan, tops):
    if not poll_for(3, lambda: sync_all(cluster)):
        return ['STUCK replay']
    verdicts = []
    if not poll_for(4, lambda: not leftovers(cluster)):
        holders = cluster.run('grep', '-r', '', cluster.path(1, 'gov/.gov/locks')).stdout
        verdicts.append(f'LEAK {leftovers(cluster)} {holders[:400]}')
    # Only the host that has refreshed a TTL file shows the new time (F7).
    found = [each for each in differences(cluster, tops)
             if (plan.place, each[1]) != ('ttl', 'mtime_ns')]
    return verdicts + ([f'DIFFERS {found[:4]}'] if found else [])
