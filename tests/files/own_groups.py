"""A process changes its groups between two writes, without running another program."""
import os

from actors import HOST, Actor, eq, run_tests

USER, TEAM = 1234, 5678
FILE = HOST[1] + '/config/team'
CLONE_NEWUSER = 0x10000000


def write_as_team(actor):
    """Anybody may open the file, so it is govfsd that checks the groups, at the commit."""
    with open(FILE, 'w'):
        os.chown(FILE, 0, TEAM)
    os.chmod(FILE, 0o666)
    actor(f'fd = opened({FILE!r}, os.O_WRONLY); os.write(fd, b"x")')
    os.chmod(FILE, 0o660)
    return actor('os.close(fd)')


def test_setgroups():
    actor = Actor(HOST[1])
    for groups, want, text in (([TEAM], None, 'a member may write'),
                               ([], 'EACCES', 'not after it has dropped the group'),
                               ([*range(1, 5001), TEAM], None, 'again among 5,000 new groups'),
                               ([TEAM + 1], 'EACCES', 'not after it has changed them')):
        actor(f'os.seteuid(0); os.setgroups({groups}); os.setegid({USER}); os.seteuid({USER})')
        eq(write_as_team(actor), want, text)


def test_user_namespace():
    actor = Actor(HOST[1])
    actor(f'os.setgroups([{TEAM}]); os.setgid({USER}); os.setuid({USER})')
    eq(write_as_team(actor), None, 'a member without capabilities may write')
    actor('import ctypes')
    if actor(f'ctypes.CDLL(None).unshare({CLONE_NEWUSER})') != 0:
        print('0\t# SKIP users may not create user namespaces')
        return
    for name in 'uid_map', 'gid_map':
        with open(f'/proc/{actor.pid}/{name}', 'w') as f:
            f.write(f'{USER} {USER} 1')
    eq(actor('os.setgroups([])'), None, 'it drops its groups in a user namespace')
    eq(write_as_team(actor), 'EACCES', 'and may not write any more')


run_tests(globals(), 120)
print('done')
