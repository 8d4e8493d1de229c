#!/usr/bin/env bash
# A command is lost on its way to the leader, and its caller is killed.  It is not sent again.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
cluster add observer > /dev/null && cluster ready 60
there=$(host 1)/config here=$(host 2)/config
touch "$there"/{f,next} && sync_host "$here"

ok "the host's next command does not wait for the lost one" \
    python3 - "$here" "$there" "$(state 2)" <<'PY'
import os, re, signal, subprocess, sys, time
here, there, state = sys.argv[1:]
def debug(command, *args):
    return subprocess.check_output(['gov', 'debug', command, '--state', state, *args], text=True)
def count_commands():
    return re.search(r'^govfs_commands_proposed\w* (\d+)', debug('metrics'), re.M)[1]
def prepare_chmod(name):
    if (job := os.fork()) == 0:
        fd = os.open(f'{here}/{name}', os.O_RDONLY)
        os.fchmod(fd, 0o640)
        os.kill(os.getpid(), signal.SIGSTOP)
        os.fchmod(fd, 0o644)
        os._exit(0)
    os.waitpid(job, os.WUNTRACED)
    return job
victim, survivor = prepare_chmod('f'), prepare_chmod('next')
debug('fault', '--', 'net_drop_out', '-1')
for job in victim, survivor:
    n_commands = count_commands()
    os.kill(job, signal.SIGCONT)
    while count_commands() == n_commands:
        time.sleep(0.02)
os.kill(victim, signal.SIGKILL)
assert os.WIFSIGNALED(os.waitpid(victim, 0)[1])
os.chmod(f'{there}/f', 0o600)
debug('fault', '--', 'net_drop_out', '0')
assert os.waitpid(survivor, 0)[1] == 0
PY
sync_host "$there"
is "$(stat -c %a "$there/f")" 600 "a dead process's chmod does not undo a later one"
done_testing
