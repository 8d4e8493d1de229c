"""The watchers of matrix.py: programs that reload a file when their library reports a change.

A watcher is started with a list of directories, and prints "ready" once it watches them.  After
each event on a *.json file, it reads the file and prints "MD5 PATH".  If it cannot read the file,
it prints nothing, as a program keeps its configuration in that case.
"""
import collections
import hashlib
import os
import subprocess
import threading

HERE = os.path.dirname(os.path.abspath(__file__))

# inotifywait, by the events that it subscribes to.  A watcher of a single event misses some
# kinds of save on a local disk too.
INOTIFY_EVENTS = {
    'inotifywait': 'close_write,moved_to',
    'modify': 'modify',
    'close_write': 'close_write',
    'moved_to': 'moved_to',
}
LIBRARIES = ['fsnotify', 'java', 'node', 'chokidar', 'chokidar-await', 'watchdog']
WATCHERS = LIBRARIES + list(INOTIFY_EVENTS)


def digest_of(content):
    return hashlib.md5(content).hexdigest()


def digest_of_file(path):
    try:
        with open(path, 'rb') as file:
            return digest_of(file.read())
    except OSError:
        return None


def build(name, scratch):
    """Compiles the watcher if necessary, and returns its command."""
    if name == 'fsnotify':
        go = {'GOPATH': '/usr/share/gocode', 'GO111MODULE': 'off', 'CGO_ENABLED': '0',
              'GOCACHE': f'{scratch}/go-cache'}
        subprocess.run(['go', 'build', '-o', f'{scratch}/watch', f'{HERE}/watch.go'],
                       env={**os.environ, **go}, check=True)
        return [f'{scratch}/watch']
    if name == 'java':
        subprocess.run(['javac', '-d', scratch, f'{HERE}/Watch.java'], check=True)
        return ['java', '-Xmx64m', '-XX:TieredStopAtLevel=1', '-cp', scratch, 'Watch']
    if name in ('node', 'chokidar', 'chokidar-await'):
        return ['env', 'NODE_PATH=/usr/share/nodejs', 'node', f'{HERE}/watch.js', name]
    if name == 'watchdog':
        return ['/usr/bin/python3', f'{HERE}/watch_watchdog.py']
    return ['inotifywait', '--monitor', '--format', '%w%f', '--event', INOTIFY_EVENTS[name]]


class Watcher:
    """One running watcher.  `loaded` has, for each path, the digests of all contents read."""

    def __init__(self, name, command, directories):
        self.name = name
        self.is_ready = False
        self.loaded = collections.defaultdict(list)
        self.process = subprocess.Popen(command + directories, stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self):
        for line in self.process.stdout:
            line = line.rstrip('\n')
            digest, _, path = line.partition(' ')
            if line in ('ready', 'Watches established.'):
                self.is_ready = True
            elif line.startswith('/'):
                self.reload(line)
            elif path.startswith('/'):
                self.loaded[path].append(digest)
            elif line != 'Setting up watches.':
                print(f'#\t{self.name}: {line}')

    def reload(self, path):
        """inotifywait prints only the path."""
        digest = digest_of_file(path) if path.endswith('.json') else None
        if digest is not None:
            self.loaded[path].append(digest)

    def stop(self):
        self.process.kill()
        self.process.wait()
