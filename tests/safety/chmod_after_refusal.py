"""chmod_after_refusal.py DIR REMOTE_DIR STEPS RELOAD...: prints the last result and the mode.

The file is DIR/d/f, with mode 640 and a JSON validator.  STEPS has the notation of
compare/sequences.py, and the command RELOAD reloads govfsd.
"""
import os
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path[0] = os.path.dirname(sys.path[0])
from compare.processes import Calls, Processes  # noqa: E402
from compare.sequences import parse  # noqa: E402

top, remote_top, steps, *reload_command = sys.argv[1:]
os.makedirs(f'{top}/d')
Calls(top).save('f', 'wc', '9999999', '-')
os.setxattr(f'{top}/d', 'gov.check', b'json')
processes = Processes(top, remote_top, '000')
os.getxattr(remote_top, 'gov.sync')
for step in parse(steps):
    if step == 'reload':
        subprocess.check_output(reload_command)
        continue
    result = processes.do(step)
    os.getxattr(top, 'gov.sync')  # a file that is put back appears only after the replay
    os.getxattr(remote_top, 'gov.sync')
for actor in list(processes.pids):
    processes.do(f'{actor} exit')
print(result, f'{os.stat(f"{top}/d/f").st_mode & 0o777:o}')
