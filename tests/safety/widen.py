"""widen.py FILE STEP...: truncates the file, runs the steps, and closes it."""
import os
import subprocess
import sys

ACL = 'system.posix_acl_access'

fd = os.open(sys.argv[1], os.O_WRONLY | os.O_TRUNC)
steps = {
    'write': lambda text: os.write(fd, text.encode()),
    'chmod': lambda mode: os.fchmod(fd, int(mode, 8)),
    'chown': lambda ids: os.fchown(fd, *map(int, ids.split(':'))),
    'copy-acl': lambda path: os.setxattr(fd, ACL, os.getxattr(path, ACL)),
    'remove-acl': lambda _: os.removexattr(fd, ACL),
    'stat': lambda _: print(f'{os.fstat(fd).st_mode & 0o7777:o}', flush=True),
    'become': lambda uid: (os.setgroups([]), os.setgid(int(uid)), os.setuid(int(uid))),
    'open': lambda mode: open(sys.argv[1], mode).close(),
    'run': lambda command: subprocess.run(['bash', '-c', command], check=True),
}
for step in sys.argv[2:]:
    name, _, argument = step.partition('=')
    steps[name](argument)
os.close(fd)
