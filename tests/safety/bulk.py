"""Deploys, inspects, restores and erases a directory, and requires one result for every size.

usage: bulk.py GOV MOUNT OTHER_MOUNT FILES BYTES_EACH [ROUTE...]

The routes are those of ROUTES (default: all).  thresholds_*_long.t have the sizes that matter.
"""
import contextlib
import fcntl
import json
import os
import subprocess
import sys
import tempfile

ROUTES = ['history', 'content', 'backup']
COMMIT_FILES, APPLY_BYTES, RESTORE_BYTES = 4096, 4000000, 16 << 20


class Violation(Exception):
    pass


def require(condition, text):
    if not condition:
        raise Violation(text)


def sync(mount):
    return int(os.getxattr(mount, 'gov.sync'))


@contextlib.contextmanager
def held_lock(path):
    with open(path) as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        yield


def is_locked(path):
    return subprocess.run(['flock', '-n', '-E', '75', path, 'true'], check=False).returncode == 75


class Deployment:
    def __init__(self, gov, mount, scratch, n_files, size):
        self.program, self.mount, self.scratch, self.size = gov, mount, scratch, size
        self.path = 'config/' + os.path.basename(scratch)
        self.top = f'{mount}/{self.path}'
        self.names = [f'{i:05}' for i in range(n_files)]
        self.last = f'{self.top}/{self.names[-1]}'
        self.is_huge = n_files > COMMIT_FILES or n_files * size > RESTORE_BYTES
        os.mkdir(self.top)
        self.gov('put', f'{self.top}/lock')

    def run(self, *args, stdin=''):
        return subprocess.run([self.program, *map(str, args)], input=stdin, text=True,
                              capture_output=True, check=False, cwd=self.mount)

    def gov(self, *args, **options):
        result = self.run(*args, **options)
        require(result.returncode == 0, f'gov {args}: exit {result.returncode}: {result.stderr}')
        return result.stdout

    def json(self, command, *args):
        return [json.loads(line) for line in self.gov(command, '--json', *args).splitlines()]

    def content(self, version, name):
        return f'{version}-{name}'.ljust(self.size - 1, '.') + '\n'

    def deploy(self, version):
        """In as few commits as possible.  Returns the revision and the names of the last one."""
        if self.size > APPLY_BYTES:
            content = self.content(version, *self.names)
            return int(self.gov('put', '--print-rev', self.last, stdin=content)), self.names
        step = min(COMMIT_FILES, APPLY_BYTES // self.size)
        for start in range(0, len(self.names), step):
            names = self.names[start:start + step]
            with tempfile.TemporaryDirectory(dir=self.scratch) as source:
                for name in names:
                    with open(f'{source}/{name}', 'w') as f:
                        f.write(self.content(version, name))
                revision = self.json('apply', source, self.top)[0]['rev']
        return revision, names

    def having(self, version, revision=None):
        top = f'{self.mount}/.gov/rev/{revision}/{self.path}' if revision else self.top
        found = []
        for name in self.names:
            with contextlib.suppress(OSError), open(f'{top}/{name}') as f:
                if f.read() == self.content(version, name):
                    found.append(name)
        return found

    def check_record(self, version, revision, names):
        paths = [f'{self.path}/{name}' for name in names]
        for path, n in (self.last, 1), (self.top, len(names)):
            change = self.json('log', '-n', 1, path)[0]
            require((change['rev'], change['n']) == (revision, n), f'the log of {path} is wrong')
        require(self.json('blame', self.last)[0]['rev'] == revision, 'blame names another change')
        for command in ['show', revision], ['diff', self.top]:
            shown = sorted(f['path'] for f in self.json(*command) if f'+{version}-' in f['diff'])
            require(shown == paths, f'gov {command[0]} has {len(shown)} of {len(paths)} files')
        export = self.gov('log', '--git-fast-export', '--since', revision - 1, self.top)
        exported = {line.split()[-1] for line in export.splitlines() if line.startswith('M ')}
        require(exported >= set(paths), 'the git export lacks files')

    def restore(self, route, revision, other_mount):
        options = ['--to', revision] + ['--parts'] * self.is_huge
        if route == 'backup':
            options = ['--from', f'{self.scratch}/backup.tar']
        elif route == 'content':
            options.append('--content-only')
        if route != 'content':
            self.gov('restore', '--dry-run', *options, self.top)
            require(not self.having('old'), 'S2: a dry run changed files')
        node = os.stat(self.last).st_ino
        sync(other_mount)
        with held_lock(f'{other_mount}/{self.path}/lock'):
            result = self.run('restore', *options, self.top)
            require(is_locked(f'{self.top}/lock'), f'L1: two holders after a restore by {route}')
        if route == 'backup' and self.is_huge:
            require('locked file' in result.stderr and not self.having('old'), result.stderr)
            self.gov('lock', f'{self.top}/lock', 'true')  # waits for the release
            self.gov('restore', *options, self.top)
        else:
            require(result.returncode == 0, f'restore by {route}: {result.stderr}')
            require(os.stat(self.last).st_ino == node, f'{route}: the file was replaced')
        require(self.having('old') == self.names, f'S2: a restore by {route} left files')


def check_size(gov, mount, other_mount, n_files, size, routes):
    with tempfile.TemporaryDirectory(prefix='bulk-') as scratch:
        d = Deployment(gov, mount, scratch, n_files, size)
        old, names = d.deploy('old')
        d.check_record('old', old, names)
        d.gov('backup', '--mount', mount, f'{scratch}/backup.tar')
        for route in routes:
            new, names = d.deploy('new')
            if route == routes[0]:
                d.check_record('new', new, names)
            d.restore(route, old, other_mount)
        require(d.having('new', new) == d.names, 'S3: the restore cannot be undone')
        d.gov('checkpoint', '--mount', mount)
        d.gov('forget', '-f', d.top)
        require(not d.having('new', new), 'S4: old contents are still readable')
        for start in range(0, n_files, 1000):
            d.gov('rm', *(f'{d.top}/{name}' for name in d.names[start:start + 1000]))
        removal = d.json('log', '--all', '-n', 1, d.last)[0]['changes'][0]
        require(removal['what'] == 'removed', 'the log omits a removal')


if __name__ == '__main__':
    check_size(*sys.argv[1:4], *map(int, sys.argv[4:6]), sys.argv[6:] or ROUTES)
