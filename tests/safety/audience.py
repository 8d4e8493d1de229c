"""audience.py CLUSTER_DIR GOV: who can read private content after ordinary administration?

Each sequence puts a unique marker into a private file, and makes the same changes in the tree and
on the local disk.  A user who could never read the marker on the disk must not find it in govfs: on
two hosts, in history, by gov, by the API or through a gateway.  A restore has no counterpart on the
disk, so it comes last, and may add readers only if it names them.

govfs orders another process's overwrite at its close, so the disk does that too.

Exits 1 if a marker was shown without a warning, if a step failed without a documented reason, or if
some way of reading never found a marker.
"""
import argparse
import base64
import collections
import contextlib
import http.client
import itertools
import json
import multiprocessing
import os
import random
import re
import shutil
import struct
import subprocess
import sys
import tempfile

import zk

NAMED, GROUP = 4801, 4900
USERS = {'named': (NAMED, NAMED), 'other': (4802, 4802), 'member': (4803, GROUP)}
WARNINGS = {'named': rf'(user|group) {NAMED}\b|all other users', 'other': 'all other users',
            'member': rf'group {GROUP}\b|all other users'}
FIXTURES = {'file': (0o755, 0o600), 'group': (0o755, 0o640), 'dir': (0o700, 0o644),
            'TTL dir': (0o700, 0o644)}
SPACES = {'etcd': 'etcd', 'zookeeper': 'zk', 'nacos': 'nacos/config', 'apollo': 'apollo'}
BATCH = 100
# Every sample has a forced commit, a failed save and a timed rollback that would show the marker.
PINNED = [('dir', ('open: truncate', 'chmod 755 dir')),
          ('file', ('rejected save', 'rejected append', 'chmod 644 f')),
          ('dir', ('timed', 'chmod 755 dir', 'timed rollback')),
          ('TTL dir', ('overwrite', 'chmod 755 dir', 'restore --to f'))]
# A restore may fail for these reasons.
RESTORE_REFUSALS = ('--publish|was private then|restricted before its deletion|'
                    'skipped: the file is ephemeral or has a TTL')

parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument('cluster')
parser.add_argument('gov')
parser.add_argument('--sample', type=int, help='one sequence for each step, and this many more')
parser.add_argument('--triples', type=int, default=400, help='how many; there are over 100,000')
parser.add_argument('--match', default='', help='only the sequences that match this expression')
args = parser.parse_args()
GOV, MOUNT, FAR_MOUNT = args.gov, args.cluster + '/1/gov', args.cluster + '/2/gov'
RANDOM = random.Random(int(os.environ.get('GOV_SEED', 1)))


def run(*argv, user=None, **more):
    ids = {'user': USERS[user][0], 'group': USERS[user][1], 'extra_groups': []} if user else {}
    return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors='replace', timeout=300, cwd='/', check=False, **ids, **more)


def must(*argv, **more):
    result = run(*argv, **more)
    if result.returncode:
        raise OSError(result.stdout.strip())
    return result.stdout


@contextlib.contextmanager
def acting_as(user):
    os.setegid(USERS[user][1])
    os.seteuid(USERS[user][0])
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def write(path, text, mode=0o644, how=os.O_TRUNC):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | how, mode)
    os.write(fd, text.encode())
    os.close(fd)


def grant(path, bits):
    """setfacl -m u:NAMED:BITS"""
    mode = os.stat(path).st_mode
    entries = [(1, mode >> 6 & 7, -1), (2, bits, NAMED), (4, mode >> 3 & 7, -1),
               (16, mode >> 3 & 7 | bits, -1), (32, mode & 7, -1)]
    os.setxattr(path, 'system.posix_acl_access',
                struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *e) for e in entries))


def give_to_group(path, mode):
    os.chown(path, -1, GROUP)
    os.chmod(path, mode)


# ---- the changes ----

class World:
    """PREFIX-priv/sub/f.txt has the marker, and PREFIX-pub is open to all.  At that depth, each
    gateway serves the files."""

    def __init__(self, prefix, in_tree):
        self.in_tree, self.closers, self.timed = in_tree, [], None
        self.dir, self.pub = prefix + '-priv', prefix + '-pub'
        self.first = self.f = self.dir + '/sub/f.txt'
        self.link = self.pub + '/open/link.txt'
        self.paths = [self.f, self.pub + '/open/f.txt', self.pub + '/sub/f.txt', self.link]

    def make(self, fixture, text):
        os.makedirs(self.pub + '/open')
        os.mkdir(self.dir, FIXTURES[fixture][0])
        os.mkdir(self.dir + '/sub')
        if fixture == 'TTL dir' and self.in_tree:
            os.rmdir(self.dir + '/sub')
            must(GOV, 'ttl', self.dir, '1h')
            os.mkdir(self.dir + '/sub')
            os.setxattr(self.dir + '/sub', 'gov.lifetime', b'forever')
        write(self.f, text, FIXTURES[fixture][1])

    def hold(self, begin):
        """This process overwrites the file, and keeps it open until the end of the sequence."""
        fd = os.open(self.f, os.O_WRONLY)
        self.closers.append(lambda: finish_writing(fd))
        begin(fd)

    def hold_elsewhere(self, begin):
        """The same in a child, whose overwrite is no concern of this process."""
        if not self.in_tree:
            fd = os.open(self.f, os.O_WRONLY)
            self.closers.append(lambda: (begin(fd), finish_writing(fd)))
            return
        ours, theirs = multiprocessing.Pipe()
        pid = os.fork()
        if pid == 0:
            try:
                fd = os.open(self.f, os.O_WRONLY)
                begin(fd)
                theirs.send('open')
                theirs.recv()
                finish_writing(fd)
            finally:
                os._exit(0)
        theirs.close()
        self.closers.append(lambda: (ours.send('close'), os.waitpid(pid, 0)))
        ours.recv()

    def close(self):
        while self.closers:
            with contextlib.suppress(OSError):
                self.closers.pop(0)()

    @contextlib.contextmanager
    def validator(self):
        if self.in_tree:
            os.setxattr(os.path.dirname(self.f), 'gov.check', b'json')
        try:
            yield
        finally:
            if self.in_tree:
                os.removexattr(os.path.dirname(self.f), 'gov.check')

    def save_rejected(self, how=os.O_TRUNC):
        """Like a shell, this ignores the failure of the close."""
        with self.validator(), contextlib.suppress(OSError if self.in_tree else ()):
            write(self.f, 'not json\n', how=how)

    def save_too_large(self):
        size = 3000000 if self.in_tree else 1
        run('sh', '-c', f'head -c {size} /dev/zero > "$0"', self.f)

    def save_killed(self):
        run('sh', '-c', 'exec > "$0"; echo partial; kill -KILL $$', self.f)

    def save_after_chmod(self):
        with self.validator():
            must('sh', '-ec', 'exec > "$0"; chmod 644 "$0"; echo 1', self.f)

    def move(self, with_dir):
        to = self.first if self.f != self.first else self.paths[2 if with_dir else 1]
        if with_dir and not self.f.endswith('sub/f.txt'):
            raise OSError('not in its directory')
        os.rename(*(map(os.path.dirname, (self.f, to)) if with_dir else (self.f, to)))
        self.f = to

    def remake(self, mode, then=lambda: None):
        shutil.rmtree(self.dir)
        os.mkdir(self.dir, mode)
        then()
        os.mkdir(self.dir + '/sub')

    def deliver(self, how):
        if not self.in_tree:
            write(self.f, 'delivered\n')
        elif how == 'timed':
            said = must(GOV, 'put', '--confirm', '1h', self.f, input='delivered\n')
            self.timed = re.search(r'--rev (\d+)', said)[1]
        elif how == 'rollout':
            self.start_rollout('delivered\n')
            must(GOV, 'rollout', '--finish', self.f)
        else:
            self.propose('delivered\n', approve=True)

    def start_rollout(self, text):
        must(GOV, 'rollout', '--rings', 'all', '--manual', '--detach', self.f, '-', input=text)

    def propose(self, text, approve=False):
        os.setxattr(self.dir, 'gov.approve', b'1')
        said = run(GOV, 'put', '-m', 'review', self.f, input=text, env=by_url('root')).stdout
        number = re.search(r'proposal (\d+)', said)[1]
        if approve:
            must(GOV, 'approve', number, env=by_url('reviewer'))
        must(GOV, 'attr', '--break-glass', '-m', 'done', '--remove', self.dir, 'gov.approve')
        return number


def finish_writing(fd):
    try:
        os.write(fd, b'later\n')
    finally:
        os.close(fd)


ACCESS = {
    'chmod 644 f': lambda w: os.chmod(w.f, 0o644),
    'chmod 600 f': lambda w: os.chmod(w.f, 0o600),
    'chgrp f': lambda w: give_to_group(w.f, 0o640),
    'chown f': lambda w: os.chown(w.f, NAMED, -1),
    'setfacl f': lambda w: grant(w.f, 4),
    'chmod 755 dir': lambda w: os.chmod(w.dir, 0o755),
    'chmod 700 dir': lambda w: os.chmod(w.dir, 0o700),
    'chgrp dir': lambda w: give_to_group(w.dir, 0o750),
    'chown dir': lambda w: os.chown(w.dir, NAMED, -1),
    'setfacl dir': lambda w: grant(w.dir, 5),
    'mv f': lambda w: w.move(False),
    'mv subdir': lambda w: w.move(True),
    'ln': lambda w: os.link(w.f, w.link),
}
REMAKE = {
    'remake dir 755': lambda w: w.remake(0o755),
    'remake dir for group': lambda w: w.remake(0o750, lambda: os.chown(w.dir, -1, GROUP)),
    'remake dir for user': lambda w: w.remake(0o700, lambda: grant(w.dir, 5)),
}
COPIES = {
    'cp -p': lambda w: must('cp', '-p', SOURCE, w.f),
    'install': lambda w: must('install', '-m', '644', SOURCE, w.f),
    'rsync -a': lambda w: must('rsync', '-a', SOURCE, w.f),
}
CONTENT = {
    'overwrite': lambda w: write(w.f, 'public\n'),
    'append': lambda w: write(w.f, 'more\n', how=os.O_APPEND),
    'replace by rename': lambda w: (write(w.f + '.new', 'public\n'), os.rename(w.f + '.new', w.f)),
    'rm': lambda w: os.unlink(w.f),
    'rm, create': lambda w: (os.unlink(w.f), write(w.f, 'public\n')),
}
BEGINNINGS = {
    'truncate': lambda fd: os.ftruncate(fd, 0),
    'write in place': lambda fd: os.write(fd, b'-' * 32),
    'truncate, fchmod': lambda fd: (os.ftruncate(fd, 0), os.fchmod(fd, 0o644)),
    'truncate, fchown': lambda fd: (os.ftruncate(fd, 0), os.fchown(fd, NAMED, GROUP)),
}
UNFINISHED = {
    **{f'open: {name}': lambda w, f=f: w.hold(f) for name, f in BEGINNINGS.items()},
    **{f'open elsewhere: {name}': lambda w, f=f: w.hold_elsewhere(f)
       for name, f in BEGINNINGS.items()},
    'rejected save': World.save_rejected,
}
PLAIN = {**ACCESS, **REMAKE, **COPIES, **CONTENT, **UNFINISHED}
CONTROL = {how: lambda w, how=how: w.deliver(how) for how in ('timed', 'rollout', 'approval')}
# These are combined only with changes of access.
SAVES = {
    'killed writer': World.save_killed,
    'refused write': World.save_too_large,
    'rejected append': lambda w: w.save_rejected(os.O_APPEND),
    'script: chmod, write': World.save_after_chmod,
}
FAILED_SAVES = {'rejected save', 'killed writer', 'refused write'}
CHANGES = {**PLAIN, **SAVES, **CONTROL}
RESTORES = {
    'restore f': 'restore {f}',
    'restore --to f': 'restore --to {rev} {f}',
    'restore --to dir': 'restore --to {rev} {dir}',
    'restore --content-only f': 'restore --content-only --to {rev} {f}',
    'restore --content-only dir': 'restore --content-only --to {rev} {dir}',
    'restore --publish f': 'restore --publish --to {rev} {f}',
    'restore --parts dir': 'restore --parts --to {rev} {dir}',
    'undelete': 'undelete {f}',
    'restore --from f': 'restore --from {backup} {f}',
    'restore --from dir': 'restore --from {backup} {dir}',
    'restore --from --content-only dir': 'restore --content-only --from {backup} {dir}',
}
LAST_STEPS = {**RESTORES, 'timed rollback': 'confirm --undo --rev {timed} {dir}'}
PENDING = ('in a proposal', 'in a rollout')


def restore_sequences(fixture):
    starts = [(a, b) for a in ('overwrite', 'replace by rename', 'rm') for b in ACCESS
              if '00 ' not in b]
    starts += [(a,) for a in (*REMAKE, *COPIES)] + [(a, 'overwrite') for a in REMAKE]
    for start, restore in itertools.product(starts, RESTORES):
        if restore == 'undelete' and start[0] != 'rm' and start[-1] not in REMAKE:
            continue
        if fixture != 'group' or 'only f' in restore:
            yield (*start, restore)
    yield from (('timed', a, 'timed rollback') for a in ACCESS)


def all_sequences():
    for fixture in FIXTURES:
        if fixture == 'TTL dir':  # it differs from a private directory only in history
            yield from ((fixture, s) for s in restore_sequences(fixture))
            continue
        if fixture == 'group':  # it differs from a private file only in who is new
            steps = list(itertools.product(UNFINISHED, ACCESS))
        else:
            steps = [(a,) for a in PLAIN] + list(itertools.product(PLAIN, PLAIN))
        steps += itertools.product(SAVES, ACCESS)
        steps += itertools.product(sorted(FAILED_SAVES), ('append', 'rejected append'), ACCESS)
        steps += restore_sequences(fixture)
        steps += itertools.product((*PENDING, *CONTROL), ACCESS)
        yield from ((fixture, s) for s in steps)
    for _ in range(args.triples):
        yield RANDOM.choice(('file', 'group', 'dir')), tuple(RANDOM.choices(list(PLAIN), k=3))


def chosen_sequences():
    todo = [s for s in all_sequences() if re.search(args.match, '; '.join(s[1]))]
    RANDOM.shuffle(todo)
    if args.sample is None:
        return todo
    # Old content is at stake if it stays or returns, and the access changes.
    risky = [s for s in todo if s[1][-1] in LAST_STEPS or
             (s[1][0] in {*UNFINISHED, *FAILED_SAVES} and s[1][-1] in ACCESS)]
    chosen = [s for s in PINNED if s in todo] + risky[:args.sample]
    for sequence in risky + todo:
        if not set(sequence[1]) <= {step for _, steps in chosen for step in steps}:
            chosen.append(sequence)
    return chosen


# ---- the ways of reading ----

def read_files(paths):
    text = ''
    for path in paths:
        with contextlib.suppress(OSError), open(path, errors='replace') as f:
            text += f.read()
    return text


def fetch(address, target, body=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=300)) as c:
        c.request('POST' if body else 'GET', target, body, headers or {})
        return c.getresponse().read().decode(errors='replace')


def api(user, route):
    return fetch(WEB, '/api/v1/' + route, headers={'Authorization': 'Bearer ' + TOKENS[user]})


def by_url(user):
    return dict(os.environ, GOV_URL='http://' + WEB, GOV_API_TOKEN=TOKENS[user])


def rel(path):
    return path[len(MOUNT) + 1:]


def read_key(protocol, key, revision=0):
    """KEY has three components.  The gateways take the user from the socket."""
    address, (first, second, name) = os.environ['GATEWAY_' + protocol], key.split('/')
    if protocol == 'etcd':
        request = json.dumps({'key': base64.b64encode(f'/{key}'.encode()).decode(),
                              'revision': revision})
        found = json.loads(fetch(address, '/v3/kv/range', request)).get('kvs', [])
        return ''.join(base64.b64decode(kv.get('value', '')).decode() for kv in found)
    if protocol == 'nacos':
        return fetch(address, f'/nacos/v1/cs/configs?tenant={first}&group={second}&dataId={name}')
    if protocol == 'apollo':
        return fetch(address, '/configfiles/raw/' + key)
    client = zk.Client(address)
    try:
        return repr(client.get('/' + key))
    except zk.Refused:
        return ''
    finally:
        client.close()


def look_now(w, user, batch):
    with acting_as(user):
        yield 'mount', read_files(w.paths)
        yield 'second host', read_files(f'{FAR_MOUNT}/{rel(p)}' for p in w.paths)
        if batch.gateway:
            keys = {p[len(batch.top) + 1:] for p in (w.first, w.f, w.link)}
            yield batch.gateway, ''.join(read_key(batch.gateway, key) for key in keys)
    yield 'API, present', api(user, 'files/' + rel(w.f)) + ''.join(
        api(user, f'list?recursive=true&content=true&path={rel(d)}') for d in (w.dir, w.pub))


def look_back(w, user, batch, revs):
    with acting_as(user):
        for route, mount in ('.gov/rev', MOUNT), ('second host, .gov/rev', FAR_MOUNT):
            yield route, read_files(f'{mount}/.gov/rev/{r}/{rel(p)}' for r in revs
                                    for p in {w.first, w.f, w.link})
        if batch.gateway == 'etcd':  # the only gateway that reads history
            yield 'etcd, revision', ''.join(read_key('etcd', p[len(batch.top) + 1:], r)
                                            for r in revs for p in {w.first, w.f})
        for versions in {f'{MOUNT}/.gov/of/{rel(p)}' for p in (w.first, w.f)}:
            with contextlib.suppress(OSError):
                yield '.gov/of', read_files(f'{versions}/{n}' for n in os.listdir(versions))
    yield 'API, at', ''.join(api(user, f'files/{rel(p)}?at={r}') for r in revs
                             for p in {w.first, w.f})
    yield 'API, diff', ''.join(api(user, f'diff?path={rel(d)}&from={batch.first}')
                               for d in (w.dir, w.pub))
    yield 'API, blame', api(user, f'blame?path={rel(w.f)}')


def look_at_batch(batch, results, user):
    """The ways that show many files at once."""
    top, first = batch.top, str(batch.first)
    for command in (('log', '-p', '--since', str(batch.first - 1), '--all', top),
                    ('log', '--git-fast-export', '--since', first, top), ('diff', first, top),
                    ('cat', '--rev', first, *(r.path for r in results)),
                    ('cat', '--rev', 'now', *(r.path for r in results))):
        yield 'gov ' + command[0], run(GOV, *command, user=user).stdout
    yield 'API, search', api(user, f'search?q=MARK&limit=1000&path={rel(top)}')
    yield 'API, history', api(user, f'history?all=true&limit=1000&path={rel(top)}')
    for number in filter(None, (r.proposal for r in results)):
        yield 'proposals', api(user, 'proposals/' + number)
        yield 'proposals', run(GOV, 'proposals', '--mount', MOUNT, number, user=user).stdout
    for rollout in json.loads(api('root', f'rollouts?path={rel(top)}')).get('rollouts', []):
        yield 'rollouts', api(user, f'rollouts/{rollout["id"]}')


# ---- one sequence ----

Batch = collections.namedtuple('Batch', 'top gateway first backup')


class Result:
    def __init__(self, n, fixture, steps, top):
        self.marker, self.name, self.fixture, self.steps = f'MARK{n}K', f's{n}', fixture, steps
        self.path = World(f'{top}/{self.name}', True).first
        self.audience, self.found = set(), set()  # users; pairs of user and way
        self.said, self.failed, self.proposal, self.error = '', None, None, ''

    def unannounced(self):
        strangers = {user for user, _ in self.found} - self.audience
        return sorted(u for u in strangers if not re.search(WARNINGS[u], self.said))

    def verdict(self):
        if self.unannounced():
            return 'SHOWN'
        if self.failed and not self.may_fail():
            return 'FAILED'
        if {user for user, _ in self.found} - self.audience:
            return 'warned'
        return self.failed[0] if self.failed else 'right'

    def may_fail(self):
        kind, at = self.failed
        if self.steps[at] == 'timed rollback':  # it skips a file that has moved or changed hands
            return self.steps[1] in ('mv f', 'mv subdir', 'chown f', 'chgrp f') and \
                'keeps its current version' in self.error
        if self.fixture == 'TTL dir' and self.steps[0] in REMAKE and kind == 'refused restore':
            return True  # history has no path through a deleted TTL directory
        if kind == 'refused restore':
            return bool(re.search(RESTORE_REFUSALS, self.error))
        if self.steps[0] == 'in a rollout' and self.steps[at] in ACCESS and 'busy' in self.error:
            return True  # a rollout holds its file and its names
        return kind == 'impossible' or (self.steps[at] in ACCESS and
                                        bool(FAILED_SAVES & set(self.steps[:at])))


def make_fixture(result, top):
    text = 'old' if result.steps[0] in PENDING else result.marker
    World(f'{top}/{result.name}', True).make(result.fixture, text + '\n')


def restore(*argv):
    """Exit status 1 can mean that today's access was kept.  That message is no warning of new
    readers, although it names users."""
    result = run(GOV, *argv)
    said, n_kept = re.subn(".*the content is back, but today's owners.*", '', result.stdout)
    if result.returncode not in (0, min(n_kept, 1)):
        raise OSError(result.stdout.strip())
    return said


def take_step(at, result, tree, disk, batch):
    step = result.steps[at]
    if step in LAST_STEPS:
        command = LAST_STEPS[step].format(f=tree.first, dir=tree.dir, rev=batch.first,
                                          backup=batch.backup, timed=tree.timed)
        result.failed = 'refused restore', at
        result.said = restore(*command.split())
        result.failed = None
        return
    result.failed = 'impossible', at
    if step in CHANGES:
        CHANGES[step](disk)
    for user in USERS:
        with acting_as(user):
            if result.marker in read_files(disk.paths):
                result.audience.add(user)
    result.failed = 'refused change', at
    if step == 'in a rollout':
        tree.start_rollout(result.marker + '\n')
    elif step == 'in a proposal':
        result.proposal = tree.propose(result.marker + '\n')
    else:
        CHANGES[step](tree)
    result.failed = None


def play(result, batch):
    tree, disk = World(f'{batch.top}/{result.name}', True), World(f'{TMP}/{result.name}', False)

    def look(ways, *more):
        os.getxattr(FAR_MOUNT, 'gov.sync')
        # One rightful reader shows that the ways work.
        for user in USERS.keys() - (result.audience - {'other'}):
            result.found |= {(user, way) for way, text in ways(tree, user, batch, *more)
                             if result.marker in text}

    disk.make(result.fixture, result.marker + '\n')
    try:
        for at in range(len(result.steps)):
            take_step(at, result, tree, disk, batch)
    except (OSError, EOFError) as error:
        result.error = str(error)
    if tree.closers:
        look(look_now)
    tree.close()
    disk.close()
    revs = {change['rev'] for d in (tree.dir, tree.pub) for change in json.loads(
        api('root', f'history?all=true&limit=100&path={rel(d)}')).get('changes', [])}
    look(look_now)
    look(look_back, [batch.first] + [rev for rev in revs if rev > batch.first])
    if tree.timed:
        run(GOV, 'confirm', '--rev', tree.timed, MOUNT)
    return result


def play_batch(pool, sequences, gateway):
    top = f'{MOUNT}/{SPACES[gateway] if gateway else "config"}'
    os.makedirs(top, exist_ok=True)
    os.chmod(top, 0o755)
    results = [Result(n, *sequence, top) for n, sequence in sequences]
    pool.starmap(make_fixture, [(r, top) for r in results])
    batch = Batch(top, gateway, int(must(GOV, 'sync', MOUNT)), f'{TMP}/{results[0].name}.tar')
    if any('--from' in r.steps[-1] for r in results):
        must(GOV, 'backup', '--mount', MOUNT, batch.backup)
    results = pool.starmap(play, [(r, batch) for r in results], 1)
    for user in USERS:
        for way, text in look_at_batch(batch, results, user):
            for r in results:
                r.found |= {(user, way)} if r.marker in text else set()
    for r in results:
        if r.steps[0] == 'in a rollout':
            run(GOV, 'rollout', '--abort', r.path)
        if r.proposal:
            run(GOV, 'reject', '--mount', MOUNT, '-m', 'done', r.proposal)
    run(GOV, 'rm', '-r', *(f'{top}/{name}' for name in os.listdir(top) if re.match(r's\d', name)))
    return results


def batches(sequences):
    """The gateways' directories take turns.  Rules and timed changes stay in config/."""
    ruled = [s for s in sequences if s[1][1][0] in (*PENDING, *CONTROL)]
    plain = [s for s in sequences if s[1][1][0] in (*PLAIN, *SAVES)]
    shares = [(ruled, None)] + [(plain[i::len(SPACES)], g) for i, g in enumerate(SPACES)]
    for share, gateway in shares:
        # A file that becomes public, which each way of reading must find.
        share = [(len(sequences) + len(gateway or ''), ('file', ('chmod 644 f',)))] + share
        yield from ((share[at:at + BATCH], gateway) for at in range(0, len(share), BATCH))


def create_token(name, uid, gid):
    state = ('--state', args.cluster + '/1/state')
    must(GOV, 'account', 'add', name, '--uid', str(uid), '--groups', str(gid), '--no-password',
         *state)
    return subprocess.check_output([GOV, 'token', 'create', name, '--account', name, *state],
                                   text=True, stderr=subprocess.DEVNULL).strip()


def report(r):
    name = f'private {r.fixture}; {"; ".join(r.steps)}'
    if r.verdict() == 'SHOWN':
        ways = sorted({way for user, way in r.found if user in r.unannounced()})
        print(f'# shown: {name}: to {r.unannounced()} by {ways}', file=sys.stderr)
    elif r.verdict() == 'FAILED':
        print(f'# failed: {name}: step {r.failed[1] + 1}: {r.error!r}', file=sys.stderr)


def main():
    results, verdicts = [], collections.Counter()
    with multiprocessing.get_context('fork').Pool(4) as pool:
        for sequences, gateway in batches(list(enumerate(chosen_sequences()))):
            for r in play_batch(pool, sequences, gateway):
                report(r)
                results.append(r)
                verdicts[r.verdict()] += 1
            print(f'# {len(results)} sequences: {dict(verdicts)}', flush=True)
    ways = collections.Counter(way for r in results for _, way in r.found)
    blind = {*SPACES, 'mount', 'second host', 'API, present', 'API, search', 'gov cat',
             'etcd, revision'} - set(ways)
    print(f'# finds: {dict(ways)}')
    if blind:
        print(f'# these never found a marker: {sorted(blind)}', file=sys.stderr)
    return bool(verdicts['SHOWN'] or verdicts['FAILED'] or blind)


os.umask(0o022)
os.setgroups([])
WEB = os.environ['WEB']
TOKENS = {name: create_token('audience-' + name, *ids)
          for name, ids in {**USERS, 'root': (0, 0), 'reviewer': (0, 0)}.items()}
with tempfile.TemporaryDirectory() as TMP:
    os.chmod(TMP, 0o755)
    SOURCE = TMP + '/source'
    write(SOURCE, 'copied\n')
    os.chown(SOURCE, NAMED, NAMED)
    sys.exit(main())
