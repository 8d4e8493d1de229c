"""What a seed selects for one round."""
import collections
import os
import random

from racer.calls import STEPS, USERS

HOSTS = (1, 2, 3)
PLACES = {
    'plain': None, 'locks': None, 'quota': None, 'ttl': ('gov.lifetime', b'ttl=1s'),
    'session': ('gov.lifetime', b'session'), 'process': ('gov.lifetime', b'process'),
    'open': ('gov.lifetime', b'open'), 'check': ('gov.check', b'*: json'),
    'deliver': ('gov.deliver', b'rename'),
}
# No name or link target leads upwards, so no call leaves the round's directory.
NAME_SETS = ('a', 'a,b', 'a,b,c', 'a,d/a,e/a', 'a,b,d,d/a', 'd,e,d/a,e/a,d/e,e/d')
CREATING_STEPS = ('save', 'append', 'excl', 'create', 'touch', 'replace', 'mkdir')

# processes: on each host.  has_roles: each process repeats only one of the steps.
Plan = collections.namedtuple(
    'Plan', 'seed place names steps users processes threads signals has_roles disturb')


def make_plan(seed, disturbances):
    """A small subset of the steps reaches states that the whole set dilutes."""
    r = random.Random(seed)
    steps = r.sample(STEPS, r.choice((2, 4, 8, 16, len(STEPS))))
    steps += [r.choice(CREATING_STEPS), r.choice(('unlink', 'rename'))]
    plan = Plan(seed, place=r.choice(['plain'] * 5 + list(PLACES)),
                names=r.choice(NAME_SETS).split(','), steps=sorted(steps),
                users=r.choice((USERS[:1], USERS)), processes=2, threads=r.choice((1, 1, 2)),
                signals=r.random() < 0.4, has_roles=False, disturb=r.choice(disturbances))
    if seed % 4 != 0:
        return plan
    # Only tight loops on one name put its creation and its deletion into one batch of commands.
    steps = ['create', 'unlink', r.choice(CREATING_STEPS[:-1]), r.choice(STEPS)]
    return plan._replace(names=['a'], steps=steps, processes=len(steps), threads=1, has_roles=True)


def make_directories(top, names):
    for name in {n.split('/')[0] for n in names if '/' in n}:
        os.mkdir(f'{top}/{name}', 0o777)
