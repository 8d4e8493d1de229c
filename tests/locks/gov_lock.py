"""What gov_lock.t asks of gov lock: with a terminal, under signals, and that
nothing goes on without the lock."""
import os, pty, re, select, signal, subprocess, time
from actors import *

LOCK = 'locks/guarded'


def is_free(host=2):
    return subprocess.run(['flock', '-n', HOST[host] + '/' + LOCK,
        'true']).returncode == 0


def processes(mark):
    """Those that have it among their arguments."""
    return [int(p) for p in os.listdir('/proc') if p.isdigit() and
        mark in arguments(p)]


def arguments(pid):
    try:
        return read('/proc/%s/cmdline' % pid).split('\0')
    except (OSError, UnicodeDecodeError):
        return []


def background(host, *command):
    RUNNING.append(subprocess.Popen([GOV, 'lock', HOST[host] + '/' + LOCK,
        '--'] + list(command)))
    return RUNNING[-1]


class Terminal:
    """A program at a terminal, and who types there."""

    def __init__(self, *command):
        self.shown = ''
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(TERM='xterm', PS1='$ ', HISTFILE='',
                L=HOST[1] + '/' + LOCK, T=TMP)
            os.execvp(command[0], command)

    def has(self, pattern):
        """It shows that, since it was last waited for something."""
        while select.select([self.fd], [], [], 0.01)[0]:
            try:
                self.shown += os.read(self.fd, 65536).decode(errors='replace')
            except OSError:
                break
        return re.search(pattern, self.shown, re.S)

    def shows(self, pattern):
        if not until(lambda: self.has(pattern)):
            print('#\tthe terminal shows %r, not %r' % (self.shown[-500:],
                pattern), flush=True)
            return False
        self.shown = ''
        return True

    def types(self, text):
        os.write(self.fd, text.encode())

    def end(self):
        """As somebody who closes the window."""
        os.close(self.fd)
        os.waitpid(self.pid, 0)


def test_terminal():
    t = Terminal('bash', '--norc', '--noprofile', '-i')
    t.shows('\\$ $')
    t.types('gov lock $L -- sh -c \'read x; echo "got <$x>"\'\n')
    until(lambda: not is_free())
    t.types('it\n')
    ok(t.shows('got <it>'), 'a command under gov lock reads the terminal')
    t.types('gov lock $L -- vim -u NONE $T/typed\n')
    t.shows('typed')
    t.types('ihello\x1b:wq\n')
    ok(until(lambda: os.path.exists(TMP + '/typed') and
        read(TMP + '/typed') == 'hello\n'), '... an editor, too')
    t.types('gov lock $L -- seq 5000 | less\n')
    ok(t.shows('\n:'), '... and a pager behind it')
    t.types('q')
    t.shows('\\$ $')

    t.types('for i in 1 2 3; do gov lock $L -- sh -c "echo run-\\$0; sleep 99.5" '
        '$i; done\n')
    t.shows('run-1')
    until(lambda: processes('99.5')) # dash can lose a SIGINT while it starts a command
    t.types('\x03')
    ok(t.shows('\\$ $') and is_free(), '^C ends it, and the loop that it is in')
    t.types('echo "<$?>"\n')
    ok(t.shows('<130>'), '... with 130')

    t.types('gov lock $L -- sh -c \'echo on; read x; echo "got <$x>"\'\n')
    t.shows('on\r')
    t.types('\x1a')
    ok(t.shows('Stopped.*\\$ $') and not is_free(), '^Z stops it; it keeps '
        'the lock')
    t.types('fg\n')
    t.shows('gov lock')
    t.types('later\n')
    ok(t.shows('got <later>'), '... and fg continues it')
    t.types('gov lock $L -- sh -c \'read x; echo "got <$x>"\' &\n')
    until(lambda: t.types('\n') or t.has('Stopped'))
    ok(not is_free(), 'in the background it is stopped when it reads')
    t.types('fg\n')
    t.shows('gov lock')
    t.types('then\n')
    ok(t.shows('got <then>'), '... and reads in the foreground')

    t.types('gov lock $L -- sh -c \'trap "kill 0" TERM; echo on; while :; do '
        'sleep 0.1; done\'\n')
    t.shows('on\r')
    front = min(processes('trap "kill 0" TERM; echo on; while :; do sleep 0.1; '
        'done'))
    os.kill(front, signal.SIGTERM)
    ok(t.shows('\\$ $') and until(is_free), 'one that kills its group on SIGTERM '
        'ends')
    t.types('gov lock $L -- sleep 9876\n')
    until(lambda: not is_free())
    t.end()
    ok(until(lambda: is_free() and not processes('9876')),
        'when the terminal is closed, command and lock are gone')


def test_alone():
    """Without a shell, as under ssh -t, nobody could continue what is stopped."""
    t = Terminal(GOV, 'lock', HOST[1] + '/' + LOCK, '--', 'sh', '-c',
        'echo on; read x; echo "got <$x>"')
    t.shows('on\r')
    t.types('\x1a')
    t.types('it\n')
    ok(t.shows('got <it>'), '^Z does nothing where there is no shell')
    t.end()


NOTES = '''
import os, signal, sys
def note(number, frame):
    os.write(log, b"%d " % number)
log = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
for number in set(signal.Signals) - {signal.SIGKILL, signal.SIGSTOP}:
    signal.signal(number, note)
os.write(log, b"0 ")
while True:
    signal.pause()
'''


def signals(where, log, pid):
    """Whatever is sent to gov lock is the command's to answer."""
    def noted():
        return [int(n) for n in read(log).split()] \
            if os.path.exists(log) else []
    need(until(noted), 'the command runs %s' % where)
    sent = sorted(set(signal.Signals) - {signal.SIGKILL, signal.SIGSTOP,
        signal.SIGCHLD, signal.SIGCONT})
    for number in sent:
        os.kill(pid, number)
        until(lambda: number in noted())
    eq(sorted(noted()), [0] + sent, '... and gets each signal once')
    ok(processes(log) and not is_free(), '... and none of them ends gov lock')
    os.kill(pid, signal.SIGKILL)
    ok(until(lambda: is_free() and not processes(log)), '... but SIGKILL, which '
        'takes the command and the lock with it')


def test_signals():
    notes = [sys.executable, '-c', NOTES, TMP + '/signals.1']
    signals('without a terminal', notes[-1], background(1, *notes).pid)
    notes[-1] += '.2'
    t = Terminal(GOV, 'lock', HOST[1] + '/' + LOCK, '--', *notes)
    signals('at a terminal', notes[-1], t.pid)
    t.end()


def test_late_interrupt():
    """The command dies of ^C before gov lock is scheduled again."""
    t = Terminal(GOV, 'lock', HOST[1] + '/' + LOCK, '--', 'sh', '-c',
        'echo running; exec sleep 99')
    t.shows('running')
    guard = read('/proc/%d/task/%d/children' % (t.pid, t.pid)).split()[0]
    suspend(t.pid)
    t.types('\x03')
    need(until(lambda: ') Z ' in read('/proc/%s/stat' % guard)), 'the command has ended')
    os.kill(t.pid, signal.SIGCONT)
    eq(os.waitpid(t.pid, 0)[1], signal.SIGINT, 'gov lock dies of ^C, so that a script stops too')
    os.close(t.fd)


def test_killed():
    """A signal that ends the command alone, and not what it has started."""
    mark = TMP + '/child-of-killed'
    p = background(1, 'sh', '-c', 'sh -c "while :; do sleep 0.05; done" %s & wait' % mark)
    need(until(lambda: processes(mark)), 'the command has started another process')
    holder = subprocess.run([GOV, 'lock', '-n', HOST[2] + '/' + LOCK, '--', 'true'],
        stderr=subprocess.PIPE, universal_newlines=True)
    ok(holder.returncode == 4 and 'comm=gov' in holder.stderr,
        'gov lock -n says who has the lock', holder.stderr)
    p.send_signal(signal.SIGUSR1)
    eq(p.wait(60), 128 + signal.SIGUSR1, 'SIGUSR1 ends the command')
    ok(not processes(mark), 'L4: ... and what it has started, before the lock is free')


STAMP = 'while :; do cut -d" " -f1 /proc/uptime >> %s; sleep 0.01; done'


def test_descendants():
    """A stopped gov lock, and a process that has left its group and session."""
    one, two = TMP + '/one', TMP + '/two'
    first = background(1, 'sh', '-c', 'setsid sh -c \'trap "" TERM; %s\' & '
        'wait' % (STAMP % one))
    need(until(lambda: os.path.exists(one)), 'a descendant runs')
    second = background(2, 'sh', '-c', STAMP % two)
    suspend(first.pid)
    cut_off(1)
    need(until(lambda: os.path.exists(two) and read(two), 30), 'cut off, '
        'another host gets the lock')
    last, begun = read(one).split()[-1], read(two).split()[0]
    ok(float(last) <= float(begun), 'L4: ... when the last descendant of the '
        'command is dead', 'last %s, begun %s' % (last, begun))
    os.kill(first.pid, signal.SIGCONT)
    eq(first.wait(60), 1, '... and gov lock says 1')
    second.terminate()
    second.wait(60)


try:
    run_tests(globals(), 600, restore)
    print('done', flush=True)
finally:
    restore()
