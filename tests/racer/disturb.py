"""What happens to the daemons during a round."""
import os
import random
import signal
import time

from clusters import poll_for
from racer.plans import HOSTS

FAULTS = {'lag': ('replay_delay_ms', 20), 'overflow': ('replay_queue', 2),
          'disk': ('wal_sync_delay_ms', 50)}
DISTURBANCES = ('none', 'reload', 'leader', 'restart', 'crash', 'forget', 'cut', 'freeze',
                'restore', *FAULTS)


def set_faults(cluster, host, seconds, faults):
    for name, value in faults:
        cluster.debug(host, 'fault', name, value)
    time.sleep(max(0, seconds))
    for name, _ in faults:
        cluster.debug(host, 'fault', name, 0)


def disturb_once(cluster, kind, host, top, seconds):
    if kind == 'reload':
        cluster.do('restart', host)
    elif kind == 'leader':
        cluster.gov('transfer', f'h{host}', '--state', cluster.path(host, 'state'))
    elif kind == 'cut':
        set_faults(cluster, host, seconds, [('net_drop_in', -1), ('net_drop_out', -1)])
    elif kind == 'freeze':
        cluster.gov('freeze', '-m', 'racer', top)
        cluster.gov('thaw', top)
    elif kind == 'restore':
        revision = cluster.metrics(host)['revision']
        time.sleep(0.2)
        cluster.gov('restore', '--publish', '--to', revision, top)
    elif kind == 'forget':  # a remount makes the kernel drop its unused names
        cluster.run('mount', '-i', '-o', 'remount', cluster.path(host, 'gov'))
    else:
        os.kill(cluster.pid(host), {'restart': signal.SIGTERM, 'crash': signal.SIGKILL}[kind])
        poll_for(10, lambda: not cluster.is_alive(host))
        cluster.do('start', host)


def disturb(cluster, plan, tops, end):
    r = random.Random(plan.seed)
    if plan.disturb in FAULTS:
        set_faults(cluster, r.choice(HOSTS), end - time.monotonic(), [FAULTS[plan.disturb]])
    while plan.disturb != 'none' and time.monotonic() < end - 0.8:
        time.sleep(r.uniform(0.1, 0.8))
        if not all(map(cluster.is_alive, HOSTS)):
            return
        host, seconds = r.choice(HOSTS), r.uniform(0, end - time.monotonic())
        disturb_once(cluster, plan.disturb, host, tops[host], seconds)
