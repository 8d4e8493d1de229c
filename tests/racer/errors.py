"""Finds the errors that a local disk never gives, and that the manuals do not name."""
import collections
import os
import shutil
import time

from racer.calls import STEPS, USERS, calls_in
from racer.plans import HOSTS, NAME_SETS, Plan, make_directories
from racer.race import race


def local_errors(folder, seconds):
    """The errors of each call, when the same steps race on a local disk."""
    seen, rounds = set(), NAME_SETS * 3
    for seed, names in enumerate(rounds):
        os.makedirs(f'{folder}/top', 0o777)
        # Closing an inotify descriptor takes as long as thousands of other calls.
        steps = [step for step in STEPS if step != 'watch' or seed < len(NAME_SETS)]
        plan = Plan(seed, 'plain', names.split(','), steps, USERS, processes=2, threads=1,
                    signals=True, has_roles=False, disturb='none')
        make_directories(f'{folder}/top', plan.names)
        race(None, plan, dict.fromkeys(HOSTS, f'{folder}/top'), folder,
             time.monotonic() + seconds / len(rounds))
        seen |= {f'{kind} {error}' for _, kind, error in calls_in(folder)}
        shutil.rmtree(folder)
    by_path = {pair.split()[0] for pair in seen if pair.endswith(' ENOTDIR')}
    return seen | {f'{kind} {error}' for kind in by_path for error in ('ELOOP', 'EACCES')}


def is_documented(plan, kind, error):
    commits = ('close', 'write', 'fsync', 'msync', 'ftruncate', 'fallocate', 'lock', 'sendfile',
               'copy_file_range')
    opens = ('chmod', 'fchmod', 'lchown', 'fchown', 'setxattr', 'removexattr', 'rename', 'claim',
             'swap', 'link', 'linkat')
    return any((
        plan.disturb in ('restart', 'crash', 'cut'),
        (plan.disturb, error) == ('freeze', 'EROFS'),
        (kind, error) in (('tmpfile', 'ENOTSUP'), ('mmap', 'ENODEV'), ('lock', 'EDEADLOCK')),
        (kind, error) in (('fallocate', 'ENOTSUP'), ('getdents64', 'ENOENT')),
        (kind, error) == ('fsetxattr', 'ENOENT'),  # F6: the file was replaced
        kind in commits and error in ('EISDIR', 'ELOOP'),  # F2: another type took the name
        error == 'EPERM' and plan.place in ('locks', 'session', 'process', 'open'),
        error == 'ESTALE' and kind in commits,  # F4
        (plan.place, error) in (('check', 'EINVAL'), ('quota', 'EDQUOT')),
        error == 'ECANCELED' and plan.signals,  # F11: the opener was killed
        error == 'EBUSY' and kind in opens,  # S1: after a failed save
    ))


def unexpected_errors(plan, calls, local):
    return dict(collections.Counter(
        f'{kind} {error}' for _, kind, error in calls if error != 'ok' and
        f'{kind} {error}' not in local and not is_documented(plan, kind, error)))
