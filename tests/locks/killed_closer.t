#!/usr/bin/env bash
# A process with a byte range is killed while its close waits for a commit.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
MALLOC_PERTURB_=221 GLIBC_TUNABLES=glibc.malloc.tcache_count=0 patient_up 1
touch "$(host 1)/config/f"

ok 'L3: the range is released, and govfsd survives' \
    timeout 100 python3 - "$(host 1)/config/f" "$(state 1)" <<'PY'
import fcntl, os, re, signal, subprocess, sys, time
path, state = sys.argv[1:]
def debug(command, *args):
    return subprocess.check_output(['gov', 'debug', command, '--state', state, *args], text=True)
def count_commands():
    return re.search(r'^govfs_commands_proposed (\d+)', debug('metrics'), re.M)[1]
if (job := os.fork()) == 0:
    fd = os.open(path, os.O_WRONLY | os.O_APPEND)
    fcntl.lockf(fd, fcntl.LOCK_EX)
    n_commands = count_commands()
    debug('fault', '--', 'wal_sync_hold', '1')
    os.write(fd, b'first\n')
    while count_commands() == n_commands:
        time.sleep(0.02)
    os.write(fd, b'second\n')
    os.kill(os.getpid(), signal.SIGSTOP)
    os.close(fd)
    os._exit(0)
os.waitpid(job, os.WUNTRACED)
os.kill(job, signal.SIGCONT)
while open(f'/proc/{job}/stat').read().split()[2] not in 'SD':
    time.sleep(0.02)
count_commands()  # govfsd has read the FLUSH by then
os.kill(job, signal.SIGKILL)
os.waitpid(job, 0)
count_commands()  # and the RELEASE
debug('fault', '--', 'wal_sync_hold', '0')
fcntl.lockf(os.open(path, os.O_WRONLY), fcntl.LOCK_EX)
PY
done_testing
