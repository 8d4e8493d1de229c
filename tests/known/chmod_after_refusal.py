"""chmod_after_refusal.py DIR STEPS RELOAD...: prints a file's mode after STEPS and a chmod 644.

The file is DIR/d/f, with mode 640 and a JSON validator.  STEPS has the notation of
compare/sequences.py, and the command RELOAD reloads govfsd.

One of the steps must fail, so a program that checks each result would not reach the chmod.
"""
import os
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path[0] = os.path.dirname(sys.path[0])
from compare.processes import Calls, Processes  # noqa: E402
from compare.sequences import parse  # noqa: E402

top, steps, *reload_command = sys.argv[1:]
os.makedirs(f'{top}/d')
Calls(top).save('f', 'wc', '9999999', '-')
os.setxattr(f'{top}/d', 'gov.check', b'json')
processes = Processes(top, top, '000')
results = [subprocess.check_output(reload_command) if step == 'reload' else processes.do(step)
           for step in parse(steps)]
assert 'EINVAL' in results, results
processes.do('a+ chmod f 644')
for actor in list(processes.pids):
    processes.do(f'{actor} exit')
print(f'{os.stat(f"{top}/d/f").st_mode & 0o777:o}')
