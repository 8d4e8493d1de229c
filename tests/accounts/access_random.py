"""Grants and revokes in untidy random trees.  Processes with each user's IDs then open and rename
the files on another host, and their results must match what gov access has promised and shows."""
import collections
import json
import os
import random
import subprocess
import sys
import traceback

from control import check
from mounts import sync

A, B = sys.argv[1:3]
GROUPS = [7101, 7102, 7103]
USERS = {7001: [7101], 7002: [7102], 7003: [7103], 7004: [7101, 7102], 7005: [], 7006: [7102, 7103]}
NAMES = ['', '/f0', '/d', '/d/f1', '/d/f2', '/d/f3', '/d/d1', '/d/d1/f4', '/d/d1/f5', '/d/d2',
         '/d/d2/f6']
DIRECTORY_MODES = [0o755, 0o755, 0o750, 0o700, 0o2770, 0o2775, 0o711, 0o1777]
FILE_MODES = [0o644, 0o644, 0o640, 0o600, 0o660, 0o664, 0o755, 0o604]
WANTED = {'read': {'read'}, 'write': {'read', 'write'}}
outcomes = collections.Counter()


def run(*words, check=True):
    return subprocess.run([str(word) for word in words], capture_output=True, text=True,
                          check=check)


def is_directory(path):
    return not os.path.basename(path).startswith('f')


def is_below(path, top):
    return (path + '/').startswith(top + '/')


def works(call, *args):
    try:
        call(*args)
        return True
    except PermissionError:
        return False


def opens(path, flags):
    return works(lambda: os.close(os.open(path, flags)))


def try_paths(paths, renames):
    may, movable = {}, set()
    for path in paths:
        full = f'{B}/{path}'
        writes = (os.access(full, os.W_OK | os.X_OK) if is_directory(path)
                  else opens(full, os.O_WRONLY))
        if os.path.dirname(path) in movable:
            movable.add(path)
        elif renames and works(os.rename, full, full + 'x'):
            os.rename(full + 'x', full)
            movable.add(path)
        may[path] = (['read'] * opens(full, os.O_RDONLY) + ['write'] * writes +
                     ['replace'] * (path in movable and not writes))
    return may


def probe(uid, paths, renames):
    reader, writer = os.pipe()
    if os.fork() == 0:
        try:
            os.setgroups(USERS[uid])
            os.setgid(uid)
            os.setuid(uid)
            os.write(writer, json.dumps(try_paths(paths, renames)).encode())
        except OSError:
            traceback.print_exc()
        os._exit(0)
    os.close(writer)
    with open(reader) as pipe:
        may = json.load(pipe)
    os.wait()
    return {path: set(words) for path, words in may.items()}


def kernel(paths, renames=False):
    sync(B)
    return {uid: probe(uid, paths, renames) for uid in USERS}


def make_node(rng, path, is_top):
    full = f'{A}/{path}'
    modes = DIRECTORY_MODES if is_directory(path) else FILE_MODES
    if is_directory(path):
        os.mkdir(full)
    else:
        open(full, 'w').close()
    if rng.random() < .4 and not is_top:
        uid = rng.choice([0, *USERS])
        os.chown(full, uid, rng.choice([uid, *GROUPS]))
    os.chmod(full, rng.choice(modes + [0o755] * 8 * is_top))
    if rng.random() < .5:
        entries = [f'{"g" if who in GROUPS else "u"}:{who}:{rng.choice(["rwX", "rwX", "rX", "-"])}'
                   for who in rng.sample([*GROUPS, *USERS], 2)]
        entries += ['d:' + entry for entry in entries if is_directory(path) and rng.random() < .6]
        run('setfacl', '-m', ','.join(entries), full)
        if rng.random() < .3:
            os.chmod(full, rng.choice(modes))


def expand(rows, paths, uid=None, gid=None):
    """One subject's abilities at each path; None above its first row."""
    may = {row['path']: set(row['may']) for row in rows
           if (row.get('uid'), row.get('gid')) == (uid, gid)}
    for path in paths:
        may.setdefault(path, may.get(os.path.dirname(path)))
    return may


def judge_show(paths):
    def show(*options):
        output = run('gov', 'access', 'show', '--json', *options, f'{B}/{paths[0]}').stdout
        return [json.loads(line) for line in output.splitlines()]

    truth, rows = kernel(paths, renames=True), show()
    for uid, groups in USERS.items():
        own, named = expand(show('--who', uid), paths, uid), expand(rows, paths, uid)
        shared = [expand(rows, paths, gid=gid) for gid in (None, uid, *groups)]
        for path, real in truth[uid].items():
            if own[path] != real:
                yield 'show --who is wrong', uid, path, own[path], real
            if named[path] not in (None, real):
                yield 'show is wrong', uid, path, named[path], real
            listed = set().union(*(may[path] or () for may in (named, *shared)))
            if 'write' in real and not listed & {'write', 'replace'}:
                yield 'show omits a writer', uid, path


def judge_change(rng, paths):
    who, level = rng.choice([*GROUPS, *GROUPS, *USERS]), rng.choice(['read', 'write', None])
    top, before, name = paths[2], kernel(paths), '@' * (who in GROUPS) + str(who)
    stats = {path: os.stat(f'{B}/{path}') for path in paths}
    words = ['grant', '--public', name, level] if level else ['revoke', name]
    done = run('gov', 'access', '--json', *words, f'{A}/{top}', check=False)
    outcomes[words[0], done.returncode] += 1
    if done.returncode and not any(s in done.stderr for s in ('can still', 'closed', 'would end')):
        yield 'it failed', words, done.stderr
    after = kernel(paths)
    skipped = [row['path'] for row in json.loads(done.stdout).get('private', [])]
    for path, old in stats.items():
        new, is_inside = os.stat(f'{B}/{path}'), is_below(path, top)
        if new.st_uid != (0 if is_inside and not level and old.st_uid == who else old.st_uid):
            yield 'wrong owner', words, path
        if level and path != top and not old.st_mode & 0o77 and new.st_mode != old.st_mode:
            yield 'a private path opens', words, path
        is_promised = (done.returncode == 0 and is_inside and
                       not any(is_below(path, private) for private in skipped))
        for uid, groups in USERS.items():
            was, now = before[uid][path], after[uid][path]
            if who not in (uid, *groups) and was != now:
                yield "a bystander's access changes", words, uid, path
            if was - now if level else now - was:
                yield 'a grant takes, or a revocation gives', words, uid, path
            if uid == who and is_promised and (WANTED[level] - now if level else now):
                yield 'exit 0 is false', words, path


def main():
    for uid, groups in USERS.items():
        run('gov', 'account', 'add', '--mount', A, f'u{uid}', '--uid', uid, '--no-password',
            '--groups', ','.join(map(str, groups)))
    first = int(os.environ['GOV_SEED'])
    for seed in range(first, first + int(os.environ.get('ACCESS_TREES', 12))):
        rng, paths = random.Random(seed), [f'config/t{seed}{name}' for name in NAMES]
        for path in paths:
            make_node(rng, path, path == paths[0])
        check(f'seed {seed}: three changes do what they promise',
              [fault for _ in range(3) for fault in judge_change(rng, paths)], [])
        check(f'seed {seed}: show agrees with the kernel', list(judge_show(paths)), [])
    check(f'some grants succeeded: {dict(outcomes)}', outcomes['grant', 0] > 0, True)
    print('done')


main()
