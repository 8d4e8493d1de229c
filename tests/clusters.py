"""examples/cluster for Python programs that start, crash and replace whole clusters."""
import collections
import os
import re
import subprocess
import time

SRC = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = os.environ.get('GOV_BUILD', f'{SRC}/build')
BUG_SIGNS = ': Assertion ', 'SUMMARY: Address', ': runtime error: ', 'draft.h lacks a transition'


def bug_reports(log):
    return [line for sign in BUG_SIGNS if sign in log for line in log.splitlines() if sign in line]


def read(path):
    """The text of a file that may be gone, for example below /proc."""
    try:
        with open(path, errors='replace') as file:
            return file.read()
    except OSError:
        return ''


def poll_for(seconds, condition):
    """As in lib.sh: false only after ten times as long as an idle machine needs."""
    end = time.monotonic() + 10 * seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.1)
    return True


class Cluster:
    def __init__(self, directory, build, **environment):
        self.dir, self.build = directory, build
        self.environment = {**os.environ, 'GOV': f'{build}/gov', 'GOVFSD': f'{build}/govfsd',
                            **environment}

    def run(self, *command):
        return subprocess.run(['timeout', '-k', '5', '180', *map(str, command)], text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, umask=0o022,
                              env=self.environment)

    def do(self, *words):
        """A command of examples/cluster."""
        done = self.run(f'{SRC}/examples/cluster', self.dir, *words)
        if done.returncode != 0:
            raise RuntimeError(f'{words}: {done.stderr}')

    def gov(self, *words):
        return self.run(f'{self.build}/gov', *words)

    def delete(self):
        if os.path.isdir(self.dir):
            self.do('down')
            self.run('rm', '-rf', '--one-file-system', self.dir).check_returncode()

    def path(self, host, name):
        return f'{self.dir}/{host}/{name}'

    def pid(self, host):
        return int(read(self.path(host, 'pid')))

    def children(self, host):
        return read(f'/proc/{self.pid(host)}/task/{self.pid(host)}/children').split()

    def is_alive(self, host):
        return re.search(r'\) [^ZX]', read(f'/proc/{self.pid(host)}/stat')) is not None

    def log(self, host):
        return read(self.path(host, 'log'))

    def debug(self, host, *words):
        done = self.gov('debug', '--state', self.path(host, 'state'), '--', *words)
        done.check_returncode()
        return done.stdout

    def metrics(self, host):
        rows = re.findall(r'(?m)^govfs_(\w+) (\d+)$', self.debug(host, 'metrics'))
        return collections.Counter({name: int(value) for name, value in rows})
