"""Runs random commands as several users, and checks the guarantees S1 to S4 after each one.

usage: random_operator.py CLUSTER_DIR GOV GATEWAY STEPS SEED...

Every content is a unique token.  The model records who was ever meant to read each token, and
computes permissions from modes and ACLs with its own implementation of acl(5).  A refusal keeps
every guarantee, so each kind of step must also succeed.  OPERATOR_LARGE=1 adds large commits.
"""
import collections
import glob
import json
import os
import random
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time

import bulk
import zk
from bulk import Violation, require

ROOT, TEAM, OUTSIDER = 0, 4100, 4003
GROUP_OF = {ROOT: 0, 4001: TEAM, 4002: TEAM, OUTSIDER: 4300}
ACL_USER, ACL_GROUP_OBJ = 2, 4
EXIT_PROPOSED = 9
TOKEN = re.compile(r'secret-\d+-\d+-')
# Subdirectories with a default ACL, a validator, a quota, and no history.
DIRS = ['plain', 'acl', 'checked', 'small', 'volatile']
NAMES = ['a', 'b', 'c']
WEIGHTS = dict(put=6, put_by_socket=3, copy=3, edit_with_swap_file=3, delete=5, change_access=6,
               apply=6, patch=5, timed_change=5, rollout=2, propose=3, restore=4, restore_content=3,
               backup=2, restore_backup=3, locked=3, forget=2, scrub=0.3, znodes=1,
               killed_apply=0.3)
if os.environ.get('OPERATOR_LARGE'):
    WEIGHTS.update(commit_257_files=0.5, commit_4096_files=0.1, commit_5_mb=0.5)
ATTEMPTS = 40  # to get a success of one kind of step

Node = collections.namedtuple('Node', 'content uid gid mode acl')


def read_node(path):
    st = os.lstat(path)
    try:
        acl = tuple(struct.iter_unpack('<HHI', os.getxattr(path, 'system.posix_acl_access')[4:]))
    except OSError:
        acl = ()
    with open(path) as f:
        return Node(f.read(), st.st_uid, st.st_gid, st.st_mode & 0o7777, acl)


def may_read(node, uid):
    if uid in (ROOT, node.uid):  # an owner can always change the mode
        return True
    mask = node.mode >> 3
    for tag, bits, who in node.acl:
        if (tag, who) == (ACL_USER, uid):
            return bool(bits & mask & 4)
    if GROUP_OF[uid] == node.gid:
        return bool(next((bits for tag, bits, _ in node.acl if tag == ACL_GROUP_OBJ), 7) & mask & 4)
    return bool(node.mode & 4)


def readers(node):
    return {uid for uid in GROUP_OF if may_read(node, uid)}


def contents(tree):
    return {path: node.content for path, node in tree.items()}


def differences(a, b):
    return {path for path in a.keys() | b.keys() if a.get(path) != b.get(path)}


def is_recorded(path):
    return '/volatile/' not in path


def as_user(uid, function):
    """Returns the JSON result of a function that runs in a child process."""
    r, w = os.pipe()
    if os.fork() == 0:
        try:
            os.setgroups([])
            os.setgid(GROUP_OF[uid])
            os.setuid(uid)
            with open(w, 'w') as f:
                json.dump(function(), f)
        finally:
            os._exit(0)
    os.close(w)
    with open(r) as f:
        text = f.read()
    os.wait()
    return json.loads(text)


class Operator:
    def __init__(self, cluster, gov, gateway, seed):
        self.cluster, self.program, self.gateway, self.seed = cluster, gov, gateway, seed
        self.random = random.Random(seed)
        self.hosts = sorted(path.split('/')[-2] for path in glob.glob(f'{cluster}/*/state'))
        self.use_host(self.hosts[0])
        self.successes = collections.Counter()
        self.succeeded = False  # the current step
        self.backup = None  # the tree that backup.tar has
        self.scratch = tempfile.mkdtemp(dir=os.path.dirname(gov))
        os.chmod(self.scratch, 0o755)
        self.granted = {}  # token -> the users who were meant to read it
        self.visited = collections.defaultdict(set)  # token -> the paths that have had it
        self.revisions, self.log = [], []
        self.user, self.umask = ROOT, 0o022
        self.shell(f'mkdir -m 755 {self.top} && cd {self.top} && mkdir -m 2775 app reviewed && '
                   f'chgrp {TEAM} app reviewed && cd app && mkdir -m 2775 {" ".join(DIRS)} && '
                   f'setfacl -dm u:{OUTSIDER}:r,g::rw,o::- acl && '
                   'setfattr -n gov.check -v json checked && setfattr -n gov.keep -v off volatile '
                   f'&& {gov} quota small --files 3', cwd='/', must=True)
        self.tree = {}
        for name, mode in zip(NAMES, (0o600, 0o640, 0o666)):
            self.shell(f'install -m {mode:o} /dev/stdin reviewed/{name}', must=True,
                       stdin=self.token(readers(Node('', ROOT, TEAM, mode, ()))))
        self.shell(f'setfattr -n gov.approve -v "1 from {TEAM}" reviewed', must=True)
        self.tree = self.scan()
        self.first_revision = self.revision()

    # ---- commands ----

    def use_host(self, host):
        self.host, self.mount = host, f'{self.cluster}/{host}/gov'
        self.top = f'{self.mount}/config/operator-{self.seed}'

    def other_mount(self):
        others = [host for host in self.hosts if host != self.host] or self.hosts
        return f'{self.cluster}/{self.random.choice(others)}/gov'

    def start(self, argv, cwd=None):
        self.log.append(f'[host {self.host}, uid {self.user}, umask {self.umask:03o}] ' +
                        ' '.join(argv))
        return subprocess.Popen(argv, cwd=cwd or self.top, user=self.user, umask=self.umask,
                                group=GROUP_OF[self.user], extra_groups=[], text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE)

    def run(self, argv, stdin='', cwd=None, must=False):
        process = self.start(argv, cwd)
        self.output, self.errors = process.communicate(stdin, timeout=120)
        self.log.append(f'    exit {process.returncode} {self.errors.strip()[:300]}')
        require(process.returncode >= 0, 'the command crashed')
        require(not must or process.returncode == 0, 'a command failed that must succeed')
        return process.returncode

    def shell(self, command, **options):
        return self.run(['sh', '-c', command], **options)

    def gov(self, *args, **options):
        return self.run([self.program, *map(str, args)], **options)

    def root_gov(self, *args):
        user, self.user = self.user, ROOT
        try:
            return self.gov(*args)
        finally:
            self.user = user

    def revision(self):
        return bulk.sync(self.mount)

    def scan(self):
        self.revision()
        return {os.path.relpath(f'{d}/{name}', self.top): read_node(f'{d}/{name}')
                for d, _, names in os.walk(self.top) for name in names}

    # ---- the model ----

    def token(self, users):
        token = f'secret-{self.seed}-{len(self.granted)}-'
        self.granted[token] = set(users) | {self.user}
        return f'"{token}"\n'

    def content_for(self, path, mode=0o666):
        """Sometimes invalid JSON.  It is meant for the file's readers, or as `mode' says."""
        if path in self.tree:
            users = readers(self.tree[path])
        elif '/acl/' in path:
            users = GROUP_OF if mode & 0o044 else [ROOT]
        else:
            users = readers(Node('', self.user, TEAM, mode & ~self.umask, ()))
        return self.token(users) + ('}' if self.random.random() < 0.1 else '')

    def some_path(self, existing=False):
        paths = sorted(p for p in self.tree if p.startswith('app/'))
        if existing and paths:
            return self.random.choice(paths)
        return f'app/{self.random.choice(DIRS)}/{self.random.choice(NAMES)}'

    def source(self, directory, names):
        """Returns a local directory of new contents, and those contents by their path."""
        source = tempfile.mkdtemp(dir=self.scratch)
        os.chown(source, self.user, TEAM)
        wanted = {}
        for name in names:
            mode = self.random.choice([0o600, 0o640, 0o644])
            wanted[f'{directory}/{name}'] = self.content_for(f'{directory}/{name}', mode)
            with open(f'{source}/{name}', 'w') as f:
                f.write(wanted[f'{directory}/{name}'])
                os.fchown(f.fileno(), self.user, TEAM)
                os.fchmod(f.fileno(), mode)
        return source, wanted

    def some_source(self):
        directory = f'app/{self.random.choice(DIRS)}'
        names = self.random.sample(NAMES, self.random.randint(1, 3))
        return (directory, *self.source(directory, names))

    def expected(self, changes):
        return {p: c for p, c in {**contents(self.tree), **changes}.items() if c is not None}

    def check_outcome(self, status, changes):
        """A success has made exactly these changes (None: a deletion), and a failure none."""
        after = self.scan()
        if status != 0:
            wrong = differences(contents(after), contents(self.tree))
            require(not wrong, f'S2: a refusal changed {wrong}')
            return
        wrong = differences(contents(after), self.expected(changes))
        require(not wrong, f'S2: exit 0, but these files are not as requested: {sorted(wrong)}')
        self.succeeded = after != self.tree
        for path in after.keys() & self.tree.keys():
            require(readers(after[path]) <= readers(self.tree[path]) | {self.user},
                    f'S1: {path} has new readers')

    def grant(self, path):
        """The user has asked for the access that the file has now."""
        node = self.scan().get(path)
        for token in TOKEN.findall(node.content) if node else []:
            self.granted[token] |= readers(node)

    # ---- steps ----

    def step_put(self):
        path = self.some_path()
        content = self.content_for(path)
        self.check_outcome(self.gov('put', path, stdin=content), {path: content})

    def step_put_by_socket(self):
        path = self.some_path()
        content = self.content_for(path)
        request = dict(request='put', path=self.in_tree(path), content=content, umask=self.umask)
        self.log.append(f'[uid {self.user}] {request}')
        ok = as_user(self.user, lambda: self.ask([request])[0].get('ok', False))
        self.check_outcome(0 if ok else 1, {path: content})

    def step_copy(self):
        directory, source, wanted = self.some_source()
        path = min(wanted)
        status = self.run(['cp', f'{source}/{os.path.basename(path)}', directory])
        self.check_outcome(status, {path: wanted[path]})

    def step_edit_with_swap_file(self):
        path = self.some_path(existing=True)
        content = self.content_for(path)
        swap = '{}/.{}.swp'.format(*os.path.split(path))
        # As vim does it: a default ACL overrides the umask, but not the mode given to open(2).
        self.shell(f'install -m 600 /dev/stdin {swap}; rm -f {swap}', stdin=content)
        self.check_outcome(self.gov('put', path, stdin=content), {path: content})

    def step_delete(self):
        path = self.some_path(existing=True)
        self.check_outcome(self.run(['rm', '-f', path]), {path: None})

    def step_change_access(self):
        path = self.some_path(existing=True)
        command = self.random.choice(['chmod 600', 'chmod 640', 'chmod 664', 'chmod 660',
                                      f'setfacl -m u:{OUTSIDER}:r,g::-', 'setfacl -b'])
        self.succeeded = self.run([*command.split(), path]) == 0
        self.grant(path)

    def step_apply(self):
        directory, source, changes = self.some_source()
        options = self.random.choice([[], ['--delete']])
        if options:
            changes.update({p: None for p in self.tree
                            if p.startswith(directory + '/') and p not in changes})
        previewed = self.gov('apply', '--dry-run', '--json', *options, source, directory) == 0
        preview = {json.loads(line).get('path') for line in self.output.splitlines()}
        require(self.scan() == self.tree, 'S2: a dry run changed files')
        status = self.gov('apply', *options, source, directory)
        self.check_outcome(status, changes)
        if status == 0:
            require(previewed and preview == set(map(self.in_tree, changes)),
                    f'S2: the dry run showed {preview}')

    def step_killed_apply(self):
        directory, source, changes = self.some_source()
        process = self.start([self.program, 'apply', source, directory])
        try:
            process.wait(self.random.uniform(0.002, 0.03))
        except subprocess.TimeoutExpired:
            process.kill()
        process.communicate()
        self.restart_host()  # ends a request that is still in flight
        require(contents(self.scan()) in (contents(self.tree), self.expected(changes)),
                'S2: a killed change set was applied in part')
        self.succeeded = True

    def step_patch(self):
        path = self.some_path(existing=True)
        if path not in self.tree:
            return
        directory, name = os.path.split(path)
        other = self.random.choice(NAMES)
        new = f'{directory}/{other}'
        if new in self.tree:
            patch = f'diff --git a/{name} b/{name}\nold mode 100644\nnew mode 100755\n'
            changes = {}
        else:
            patch = f'diff --git a/{name} b/{other}\nrename from {name}\nrename to {other}\n'
            changes = {path: None, new: self.tree[path].content}
        self.check_outcome(self.gov('apply', '-', directory, stdin=patch), changes)

    def step_timed_change(self):
        directory, source, changes = self.some_source()
        status = self.gov('apply', '--json', '--confirm', '1h', source, directory)
        revision = status == 0 and json.loads(self.output)['rev']
        self.check_outcome(status, changes)
        if status != 0:
            return
        path = self.random.choice(sorted(changes))
        meanwhile = self.random.choice(['chmod', 'sed', 'apply', 'write'])
        reapplied = meanwhile == 'apply' and self.gov('apply', source, directory) == 0
        if meanwhile == 'chmod':
            self.run(['chmod', 'go-rwx', path])
        elif meanwhile == 'sed' and self.user == ROOT:
            self.run(['sed', '-i', 's/absent//', path])
        elif meanwhile == 'write':
            self.gov('put', path, stdin=self.token(readers(self.scan()[path])))
        status = self.gov('confirm', '--undo', '--rev', revision, directory)
        left = differences(contents(self.scan()), contents(self.tree))
        self.succeeded = status == 0
        require(not reapplied, 'S2: gov apply exited 0, and a pending rollback then undid it')
        require(status != 0 or not left, f'S2: the rollback exited 0, but left {left}')
        require(left <= ({path} if meanwhile == 'write' else set()),
                f'S2: the rollback skipped {left} after {meanwhile}')

    def step_rollout(self):
        path = self.some_path(existing=True)
        directory = os.path.dirname(path)
        paths = sorted(p for p in self.tree if p.startswith(directory + '/'))
        kept = [p for p in paths if p == path or self.random.random() < 0.8]
        source, wanted = self.source(directory, map(os.path.basename, kept))
        status = self.gov('rollout', directory, source, '--rings', 'all', '--manual', '--detach')
        if status == 0 and kept:
            require(all(f'{p}: stays' in self.errors for p in paths if p not in kept),
                    'S2: a rollout did not name a file that its copy lacks')
            status = self.gov('rollout', '--finish', directory, must=True)
        self.check_outcome(status, wanted)

    def step_propose(self):
        path = f'reviewed/{self.random.choice(NAMES)}'
        content = self.content_for(path)
        status = self.gov('put', '--json', path, stdin=content)
        require(status != 0, 'R2: a change bypassed the approval')
        self.check_outcome(status, {})
        if status != EXIT_PROPOSED:
            return
        proposal = json.loads(self.output)['proposal']
        self.check_readers([dict(request='proposal', id=proposal)])
        self.user = self.random.choice(list(GROUP_OF))
        status = self.gov('approve', '--mount', self.mount, proposal)
        self.check_outcome(status, {path: content})
        if status != 0:
            self.root_gov('reject', '--mount', self.mount, '-m', 'no', proposal)

    def require_named(self, users, text):
        for uid in users:
            require(re.search(rf'user {uid}\b|group {GROUP_OF[uid]}\b|all other', self.errors),
                    f'S1: user {uid} {text} without a warning')

    def restore(self, then, *options):
        target = self.random.choice(['app', f'app/{self.random.choice(DIRS)}'])
        predicted = self.gov('restore', '--dry-run', *options, target)
        require(self.scan() == self.tree, 'S2: a dry run changed files')
        status = self.gov('restore', '--json', *options, target)
        after = self.scan()
        withheld = 'the content is back' in self.errors + self.output
        if status != 0 and not withheld:
            require(after == self.tree, 'S2: a refused restore changed files')
            refusal = json.loads(self.output).get('refusal')
            require(predicted or refusal not in ('permission_denied', 'not_permitted'),
                    'S2: the dry run missed a lack of permission')
            return
        require(not predicted, f'S2: the dry run failed with {predicted}')
        changed = differences(contents(after), contents(self.tree))
        lost = changed - after.keys() if '--from' in options else changed
        require(all(map(is_recorded, lost)), f'S3: the restore cannot be undone: {lost}')
        require(all(p.startswith(target + '/') for p in changed), f'S3: it changed {changed}')
        left = {p for p in differences(contents(after), contents(then))
                if p.startswith(target + '/')}
        require(not left, f'S2: the restore exited 0, but left {left}')
        content_only = '--content-only' in options or 'only content' in self.errors
        for path in after.keys() & self.tree.keys():
            regaining = readers(after[path]) - readers(self.tree[path])
            require(not (withheld and regaining), f'S1: {regaining} regain access to {path}')
            self.require_named(regaining, f'regains {path}')
            require(not content_only or after[path][1:] == self.tree[path][1:],
                    f'S1: a content-only restore changed the access to {path}')
        for path in changed & after.keys() if content_only or withheld else ():
            self.require_named(readers(after[path]) - readers(then[path]), f'reads the old {path}')
            self.grant(path)
        self.succeeded = bool(changed)

    def step_restore(self, *options):
        revision, then = self.random.choice(self.revisions[-8:])
        self.restore(then, '--to', revision,
                     *(options or self.random.choice([[], ['--with-access']])))

    def step_restore_content(self):
        self.step_restore('--content-only')

    def step_backup(self):
        self.user = ROOT
        self.gov('backup', '--mount', self.mount, f'{self.scratch}/backup.tar', must=True)
        os.chmod(f'{self.scratch}/backup.tar', 0o644)
        self.backup, self.succeeded = self.tree, True

    def step_restore_backup(self):
        if self.backup is None:
            self.step_backup()
            self.succeeded = False
        else:
            self.user = ROOT  # a backup has everybody's secrets
            self.restore(self.backup, '--from', f'{self.scratch}/backup.tar',
                         *self.random.choice([[], ['--content-only'], ['--with-access']]))

    def step_locked(self):
        path, holder = self.some_path(existing=True), self.other_mount()
        if path not in self.tree:
            return
        bulk.sync(holder)
        with bulk.held_lock(f'{holder}/{self.in_tree(path)}'):
            self.random.choice([self.step_apply, self.step_restore, self.step_restore_backup])()
            require(path not in self.scan() or bulk.is_locked(f'{self.top}/{path}'),
                    f'L1: {path} has two holders')

    def commit_many(self, n_files, size):
        route = self.random.choice(bulk.ROUTES)
        self.log.append(f'[host {self.host}] bulk.py {n_files} {size} {route}')
        bulk.check_size(self.program, self.mount, self.other_mount(), n_files, size, [route])
        self.succeeded = True

    def step_commit_257_files(self):
        self.commit_many(257, 16)

    def step_commit_4096_files(self):
        self.commit_many(4096, 16)

    def step_commit_5_mb(self):
        self.commit_many(5, 1000000)

    def step_forget(self):
        """Returns the tokens that are erased."""
        path = self.some_path(existing=True)
        status = self.gov('forget', '-f', self.random.choice([path, os.path.dirname(path)]))
        self.revisions.clear()  # a refusal has still erased the user's own files
        if status != 0 or path not in self.tree:
            return set()
        old = {t for t, paths in self.visited.items()
               if paths == {path} and t not in self.tree[path].content}
        directory = os.path.dirname(self.in_tree(path))
        for revision in range(self.first_revision, self.revision() + 1):
            left = old & self.tokens_below(f'{self.mount}/.gov/rev/{revision}/{directory}')
            require(not left, f'S4: revision {revision} still has {left}')
        self.succeeded = bool(old)
        return old

    def step_scrub(self):
        self.user = ROOT
        erased = self.step_forget()
        if not erased:
            return
        self.gov('checkpoint', '--mount', self.mount, must=True)
        self.restart_host()
        for _ in range(5):  # govfsd may rename a file while grep lists its directory
            status = self.run(['grep', '-rlF', '-D', 'skip', '-f', '-',
                               f'{self.cluster}/{self.host}/state'], stdin='\n'.join(erased))
            if status != 2 or self.output:
                break
        require(status == 1, f'S4: after the scrub, {self.output.split()} have one of {erased}')

    def connect(self):
        """The gateway closes connections until it has found a restarted govfsd."""
        deadline = time.monotonic() + 60
        while True:
            try:
                return zk.Client(self.gateway)
            except ConnectionError:
                require(time.monotonic() < deadline, 'the gateway accepts no client')
                time.sleep(0.05)

    def step_znodes(self):
        owner, anonymous = self.connect(), self.connect()
        owner.auth('anna:pw')
        parent = f'/operator-{self.seed}-{len(self.log)}'
        for path in parent, parent + '/a', parent + '/b':
            owner.create(path, b'old', acl=[(31, 'auth', '')])
        owner.set(parent + '/a', b'bad')
        self.user, directory = ROOT, f'{self.mount}/zk{parent}'
        self.revision()
        if self.random.random() < 0.5:
            self.gov('restore', directory, must=True)
            require(all(os.path.exists(f'{directory}/{name}') for name in 'ab'),
                    "S3: undoing one request of a client also undid others")
        self.shell(f'echo password > {directory}/c', must=True)
        anonymous.sync()
        try:
            require(not anonymous.get(parent + '/c'), 'S1: a new znode is open to everybody')
        except zk.Refused:
            self.succeeded = True
        finally:
            owner.close()
            anonymous.close()

    def restart_host(self):
        script = os.environ['GOV_SRC'] + '/examples/cluster'
        for args in ['kill', self.host], ['start', self.host], ['ready', '60']:
            subprocess.run([script, self.cluster, *args], check=True, stdout=subprocess.DEVNULL)

    # ---- checks after each step ----

    def in_tree(self, path):
        return os.path.relpath(f'{self.top}/{path}', self.mount)

    def ask(self, requests):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(f'{self.cluster}/{self.host}/state/control')
            stream, replies = s.makefile(), []
            for request in requests:
                s.sendall(json.dumps(request).encode() + b'\n')
                replies.append(json.loads(stream.readline()))
            return replies

    @staticmethod
    def tokens_below(top):
        found = set()
        for directory, _, names in os.walk(top):
            for name in names:
                try:
                    with open(f'{directory}/{name}') as f:
                        found.update(TOKEN.findall(f.read()))
                except OSError:
                    pass
        return found

    def check_readers(self, requests=()):
        old = self.random.randint(self.first_revision, self.revision())
        top = self.in_tree('')
        requests = [*requests, dict(request='search', path=top, q='secret'),
                    *(dict(request='get', path=self.in_tree(p), **at)
                      for p in self.tree for at in ({}, {'at': old}))]

        def look():
            return sorted(self.tokens_below(self.top) |
                          self.tokens_below(f'{self.mount}/.gov/rev/{old}/{top}') |
                          set(TOKEN.findall(json.dumps(self.ask(requests)))))

        for uid in GROUP_OF.keys() - {ROOT}:
            seen = as_user(uid, look)
            leaked = [t for t in seen if uid not in self.granted[t]]
            require(not leaked, f'S1: user {uid} reads {leaked} (history: revision {old})')

    def check_withheld(self, before, changed, directories):
        """The undo of a step that revoked access returns the content, but not that access."""
        require(any(before[p][1:] != self.tree[p][1:] for p in before.keys() & self.tree.keys()
                    if os.path.dirname(p) in directories),
                'S3: the undo withheld access, but the step changed none')
        after = self.scan()
        left = differences(contents(after), contents(before)) & set(changed)
        require(not left, f'S3: the undo withheld access, and also left {left}')
        for path in after.keys() & self.tree.keys():
            regaining = readers(after[path]) - readers(self.tree[path])
            require(not regaining, f'S1: {regaining} regain access to {path}')
        for path in after.keys() & set(changed):
            self.require_named(readers(after[path]) - readers(before[path]),
                               f'reads the old {path}')
            self.grant(path)

    def check_undo(self, revision, before):
        """The step's own user undoes a deletion of readable files, and root anything else."""
        changed = sorted(p for p in differences(contents(before), contents(self.tree))
                         if p.startswith('app/') and is_recorded(p))
        if not changed:
            return
        if not all(p not in self.tree and may_read(before[p], self.user) for p in changed):
            self.user = ROOT
        directories = sorted({os.path.dirname(p) for p in changed})
        status = self.gov('restore', '--to', revision, *directories)
        if status != 0 and '--with-access' in self.errors:
            if 'the content is back' in self.errors:
                self.check_withheld(before, changed, directories)
            else:
                require(self.scan() == self.tree, 'S2: a refused restore changed files')
            status = self.gov('restore', '--with-access', '--to', revision, *directories)
        require(status == 0, 'S3: the step cannot be undone')
        self.tree = self.scan()
        for path in changed:
            then, now = before.get(path), self.tree.get(path)
            require((then and then.content) == (now and now.content), f'S3: {path} is not back')
            require(not now or readers(now) <= readers(then), f'S1: {path} came back more open')

    def operate(self, n_steps):
        for name in self.random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=n_steps):
            self.take_step(name)
        for name in WEIGHTS:
            for attempt in range(ATTEMPTS):
                if self.successes[name]:
                    break
                if attempt > 0:  # the step may have had nothing to do
                    self.take_step('apply')
                self.take_step(name)
            require(self.successes[name], f'the step "{name}" never succeeds')

    def take_step(self, name):
        self.use_host(self.random.choice(self.hosts))
        require(self.scan() == self.tree, f'host {self.host} shows other files')
        self.succeeded = False
        self.user = self.random.choice([ROOT, ROOT, 4001, 4001, 4002, 4002, OUTSIDER])
        self.umask = self.random.choice([0o002, 0o002, 0o022, 0o077])
        before, revision = self.tree, self.revision()
        self.revisions.append((revision, before))
        getattr(self, 'step_' + name)()
        self.successes[name] += self.succeeded
        self.tree = self.scan()
        for path, node in self.tree.items():
            for token in TOKEN.findall(node.content):
                self.visited[token].add(path)
        if self.random.random() < (0.7 if name == 'delete' else 0.25):
            self.check_undo(revision, before)
        self.check_readers()


def main(cluster, gov, gateway, n_steps, *seeds):
    failed = False
    for seed in seeds:
        operator = Operator(cluster, gov, gateway, int(seed))
        try:
            operator.operate(int(n_steps))
        except Violation as violation:
            print(*operator.log[-12:], f'seed {seed}: {violation}', sep='\n', file=sys.stderr)
            failed = True
        shutil.rmtree(operator.scratch)
    return failed


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
