#!/usr/bin/env python3
"""Scores how a rollback treats owners, modes and ACLs.  Run it as root.

    restore_score.py MOUNT [--route to|from|last|timed] [--rule NAME]... [--list] > trials.tsv

A history is a series of saves and access changes between the target revision and now.  The user
expects the old content, and the access that the access changes alone would have left.  A twin
directory gets only those changes, and seven users try both files.  The verdicts, worst first:

    leak     somebody can read or change the file, but not the twin's; this excuses a user who
             could do so before the rollback, and (for reading) at the target revision too
    silent   exit 0, but somebody is locked out, or the content is not back
    refused  the content is not back, and the command fails
    named    somebody is locked out, and the command fails
    false    the result is right, but the command fails
    ok

Each trial is a line on standard output, and the totals are on standard error.  The exit status is
1 if the rule "default" has a leak.  gov must be on PATH, for every user.
"""
import argparse
import collections
import concurrent.futures
import itertools
import os
import shutil
import subprocess
import sys
import tempfile
import time

TEAM = 3000
USERS = {'alice': 2001, 'bob': 2002, 'service': 2003, 'newcomer': 2004, 'leaver': 2005,
         'stranger': 2006, 'builder': 2007}
VERDICTS = ('leak', 'silent', 'refused', 'named', 'false', 'ok')

SHARED = 'chgrp 3000 . && chmod 2775 .'
GRANTED = 'chmod 700 . && setfacl -m {0},d:{1},d:g::-,d:o::- .'.format(
    'g:3000:rwx,u:2003:rx,u:2005:rx', 'g:3000:rwx,d:u:2003:rx,d:u:2005:rx')
# How the directory and its file f begin, and the access changes that make sense there.
LAYOUTS = {
    'public': (f'{SHARED} && echo good > f && chown 2001 f && chmod 664 f',
               'grant_write chmod_o close_dir harden'),
    'team': (f'{GRANTED} && echo good > f && chown 2001:2001 f',
             'grant revoke file_grant file_revoke chmod_600 harden'),
    'key': (f'{GRANTED} && echo good > f && chown 2001:2001 f && setfacl -b f && chmod 600 f',
            'grant file_grant chgrp chown'),
    'rootkey': (f'{SHARED} && echo good > f && chgrp 0 f && chmod 600 f', 'file_grant'),
    'service': (f'{SHARED} && echo good > f && chgrp 2003 f && chmod 640 f', 'file_grant chgrp'),
}
# Who runs it, and the command.  $T has files from a build machine.
SAVES = {
    'edit': ('root', 'echo bad > f'),
    'sed': ('root', 'sed -i s/.*/bad/ f'),
    'bob_sed': ('bob', 'sed -i s/.*/bad/ f'),
    'bob_mv': ('bob', 'umask 002; echo bad > new && mv -f new f'),
    'mktemp': ('root', 'n=$(mktemp -p .) && echo bad > $n && mv $n f'),
    'install644': ('root', 'install -m 644 $T/app/f f'),
    'cp_a': ('root', 'cp -a $T/built f'),
    'apply': ('root', 'gov apply $T/app .'),
    'delete': ('root', 'rm f'),
    'recreate': ('root', 'rm f && echo bad > f'),
    'move': ('root', 'mv f g'),
    'slip644': ('root', 'echo bad > f && chmod o+r f'),
    'slip600': ('root', 'echo bad > f && chmod 600 f'),
}
CHANGES = {
    'grant': 'gov access grant 2004 read .',
    'grant_write': 'setfacl -R -m u:2004:rwX,d:u:2004:rwX .',
    'revoke': 'gov access revoke 2005 . || ! getfacl -Rn . | grep -q 2005',  # unknown groups
    'file_grant': 'setfacl -m u:2004:r f',
    'file_revoke': 'setfacl -n -x u:2005 f',
    'chmod_o': 'chmod o= f',
    'chmod_600': 'chmod 600 f',
    'close_dir': 'chmod o= .',
    'chgrp': 'chgrp 2004 f && chmod g+r f',
    'chown': 'chown 2003 f',
    'harden': 'install -m 600 $T/app/f f',  # the file becomes secret, by a save
}
TIMED = 'echo bad | gov put --confirm 1h f'
TRIPLE_SAVES = (('sed', 'sed'), ('bob_sed', 'edit'), ('edit', 'delete'))
# {gov} is the restore, and {old} the old file.
RULES = {
    'default': '{gov}',
    'content-only': '{gov} --content-only',
    'with-access': '{gov} --with-access',
    'cp': 'cp {old} f',
    'git': 'x=$(cat {old}) && rm -f f && echo $x > f',  # git checkout removes and creates
}


def groups_of(user):
    return [TEAM] if user in ('alice', 'bob') else []


def run(user, directory, command):
    uid = USERS.get(user, 0)
    return subprocess.run(command, shell=True, cwd=directory, user=uid, group=uid, timeout=120,
                          extra_groups=groups_of(user), umask=0o022, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def must(directory, command):
    done = run('root', directory, command)
    assert done.returncode == 0, f'{command}: {done.stdout}'
    return done.stdout.split()


def access(directory):
    """The pairs (user, 'r' or 'w').  Whoever may write the directory can change the file."""
    found, path = set(), f'{directory}/f'
    for user, uid in USERS.items():
        os.setgroups(groups_of(user))
        os.setresgid(uid, uid, 0)
        os.setresuid(uid, uid, 0)
        if os.access(path, os.R_OK):
            found.add((user, 'r'))
        if os.access(path, os.W_OK) or os.access(directory, os.W_OK | os.X_OK):
            found.add((user, 'w'))
        os.setresuid(0, 0, 0)
    os.setresgid(0, 0, 0)
    return found


def content(directory):
    try:
        with open(f'{directory}/f') as file:
            return file.read()
    except FileNotFoundError:
        return None


def judge(directory, status, expected, excused):
    got, is_back = access(directory), content(directory) == 'good\n'
    if is_back and got - expected - excused:
        return 'leak', got - expected - excused
    if not is_back:
        return 'refused' if status else 'silent', ()
    if expected - got:
        return 'named' if status else 'silent', expected - got
    return 'false' if status else 'ok', ()


def groups_of_histories(route):
    """Yields a layout, some access changes, and the histories that have those changes."""
    for layout, (_, changes) in LAYOUTS.items():
        if route == 'timed':
            yield from ((layout, (change,), [('timed', change)]) for change in changes.split())
            continue
        yield layout, (), [(save,) for save in SAVES]
        for change in changes.split():
            saves = [s for s in SAVES if change != 'harden' or s in ('edit', 'sed')]
            pairs = [h for save in saves for h in ((save, change), (change, save))]
            triples = [(a, change, b) for a, b in TRIPLE_SAVES]
            if route == 'last':  # that undoes one save, and a slip is two changes
                yield layout, (change,), [h for h in pairs if change != 'harden' and
                                          not any(s.startswith('slip') for s in h)]
            else:
                yield layout, (change,), pairs + triples
    if route in ('to', 'from'):
        for changes in (('grant', 'revoke'), ('grant', 'file_revoke')):
            yield 'team', changes, [h for save in SAVES
                                    for h in ((save, *changes), (*changes, save))]


def make(options, layout):
    directory = tempfile.mkdtemp(dir=f'{options.mount}/config')
    return directory, must(directory, f'{LAYOUTS[layout][0]} && gov sync .')


def play(directory, history, pause=0):
    """False: the history is impossible, like a chmod of a deleted file."""
    for step in history:
        time.sleep(pause)
        user, command = SAVES.get(step) or ('root', CHANGES.get(step, TIMED))
        if run(user, directory, command).returncode != 0:
            return False
    return True


def score_history(options, layout, history, expected):
    directory, (rev,) = make(options, layout)
    backup = f'{os.environ["T"]}/{os.path.basename(directory)}.tar'
    old = f'{options.mount}/.gov/rev/{rev}/{os.path.relpath(directory, options.mount)}/f'
    gov = {'to': f'gov restore --to {rev} {directory}', 'last': f'gov restore {directory}/f',
           'from': f'gov restore --from {backup} {directory}',
           'timed': f'gov confirm --undo {directory}'}[options.route]
    if options.route == 'from':
        must(directory, f'gov backup -m {options.mount} {backup} && chmod 644 {backup}')
    actors = [user for user in options.user or ('root', 'alice', 'bob')
              if user == 'root' or {(user, 'r'), (user, 'w')} <= expected]
    start = access(directory)
    is_possible = play(directory, history, 2.2 if options.route == 'last' else 0)  # no bursts
    trials = list(itertools.product(options.rule, actors)) if is_possible else []
    now, before, rows = must(directory, 'gov sync .')[0], access(directory), []
    excused = {pair for pair in before if pair[1] == 'w' or pair in start}
    for rule, actor in trials[:1] if options.route in ('last', 'timed') else trials:
        if rows:
            must(directory, f'gov restore --with-access --to {now} {directory}')
            assert access(directory) == before, (layout, history)
        done = run(actor, directory, RULES[rule].format(gov=gov, old=old))
        verdict, who = judge(directory, done.returncode, expected, excused)
        rows.append((rule, actor, layout, ' '.join(history), verdict,
                     ' '.join(sorted(f'{user}:{bit}' for user, bit in who)),
                     ' '.join(done.stdout.replace(directory, 'D').split())[:400]))
    shutil.rmtree(directory)
    if options.route == 'from':
        os.unlink(backup)
    return rows


def score_group(options, layout, changes, histories):
    twin, _ = make(options, layout)
    assert play(twin, changes), (layout, changes)
    expected = access(twin)
    shutil.rmtree(twin)
    if options.list:
        readers = ' '.join(sorted(user for user, bit in expected if bit == 'r'))
        return [(layout, ' '.join(changes) or 'none', readers or 'root')]
    return [row for history in histories[::options.every]
            for row in score_history(options, layout, history, expected)]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('mount')
    parser.add_argument('--route', choices=('to', 'from', 'last', 'timed'), default='to')
    parser.add_argument('--rule', choices=RULES, action='append')
    parser.add_argument('--user', choices=('root', 'alice', 'bob'), action='append')
    parser.add_argument('--every', type=int, default=1, help='try only every Nth history')
    parser.add_argument('--jobs', type=int, default=3)
    parser.add_argument('--list', action='store_true', help='print only the expected readers')
    options = parser.parse_args()
    options.rule = options.rule or ['default']
    if options.route == 'timed':  # gov confirm finds the change only if no other is pending
        options.jobs = 1
    totals = collections.defaultdict(collections.Counter)
    with tempfile.TemporaryDirectory() as os.environ['T']:
        must(os.environ['T'], 'chmod 755 . && mkdir app && echo bad | tee app/f > built && '
             'chown 2007:2007 built && chmod 640 built')
        with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
            for job in [pool.submit(score_group, options, *group)
                        for group in groups_of_histories(options.route)]:
                for row in job.result():
                    print(*row, sep='\t', flush=True)
                    if not options.list:
                        totals[row[0], 'root' if row[1] == 'root' else 'users'][row[4]] += 1
    print('rule', 'as', *VERDICTS, sep='\t', file=sys.stderr)
    for key, counts in totals.items():
        print(*key, *(counts[verdict] for verdict in VERDICTS), sep='\t', file=sys.stderr)
    return any(counts['leak']
               for (rule, _), counts in totals.items() if rule == 'default')


if __name__ == '__main__':
    sys.exit(main())
