"""The client side of revert.t.  Each undo is judged by the tree as find(1) listed it before."""
import os
import subprocess
import sys

from client import Api, follow_link
from control import check
from mounts import sync

MOUNT, LINK = sys.argv[1], sys.argv[5]
root = follow_link(LINK)
anna, scoped = (Api(LINK, root.post('tokens', name='test', account=name)['token'])
                for name in ('anna', 'scoped'))


def shell(top, script):
    sync(MOUNT)
    os.makedirs(f'{MOUNT}/config/{top}', exist_ok=True)
    return subprocess.run(['bash', '-euc', script], cwd=f'{MOUNT}/config/{top}', check=True,
                          encoding='latin-1', stdout=subprocess.PIPE).stdout.strip()


def tree(top):
    return shell(top, "find . -printf '%p %y %m %U %l\\n' | sort; grep -r '' . | sort")


def last(top):
    return root.get('history', path='config/' + top, limit=1)['changes'][0]['rev']


def change(top, *changes, api=root):
    return api.post('changes', changes=[
        {**one, **{key: f'config/{top}/{one[key]}' for key in ('path', 'from') if key in one}}
        for one in changes])['rev']


def undo(rev, api=root, **options):
    """As the console does it: a preview, and then exactly that.  Returns the last reply."""
    preview = api.call('POST', 'restore', {'revert': rev, 'dry_run': True, **options})
    if preview.status != 200:
        return preview.json
    return api.call('POST', 'restore',
                    {'revert': rev, 'if_rev': preview.json['base'], **options}).json


def put(path, content='new'):
    return {'path': path, 'content': content + '\n', 'parents': True}


def remove(path):
    return {'path': path, 'delete': True, 'recursive': True}


os.environ['SETUP'] = '''mkdir -p d/sub other
    for f in a b d/{1..6} d/sub/x 'd/old~'; do echo "$f" > "$f"; done
    ln -s a link; chmod 600 d/2; chmod 755 b'''
CHANGES = {
    'edits and new files': [put('a'), put('b'), put('new'), put('deep/er/new'), put('deep/new~')],
    'a deleted directory': [remove('d')],
    'a rename': [{'path': 'renamed', 'from': 'a'}],
    'a moved directory': [{'path': 'other/d', 'from': 'd'}],
    'a move with edits': [{'path': 'e', 'from': 'd'}, put('e/1'), put('e/new'), remove('link')],
    'a directory for a file': [remove('a'), put('a/inner'), remove('d'), put('d')],
    'an exchange': [{'path': 'd', 'from': 'other', 'exchange': True}],
    'many files': [put(f'many/{n % 7}/{n}') for n in range(600)] + [put('a')],
    'rm -r': 'rm -r d',
    'sed -i': 'sed -i s/a/z/ a',
    'mv': 'mv d e',
    'mv onto a file': 'mv a d/1',
    'a new file': 'echo new > new',
    'a name that is not UTF-8': r"echo new > $'\xff'",
    'a restore': 'echo 2 | tee a d/1 new; gov restore --to "$(cat ../before)" . 2>&1',
}


def test_kinds_of_change():
    for n, (title, how) in enumerate(CHANGES.items()):
        top = f'kind{n}'
        # Another author, because one user's quick changes count as the steps of one save.
        shell(top, 'SUDO_USER=setup bash -euc "$SETUP"; gov sync . > ../before')
        before = tree(top)
        if title == 'a restore':
            shell(top, how.split(';')[0])
            before, how = tree(top), how.split(';')[1]
        if isinstance(how, str):
            shell(top, how)
        else:
            change(top, *how)
        changed = tree(top)
        reply = undo(last(top))
        check(f'one revision undoes {title}', (changed != before, reply.get('cause'), tree(top)),
              (True, None, before))
        check('and can be undone itself', (undo(reply['rev']).get('cause'), tree(top)),
              (None, changed))


def test_later_changes():
    top = 'later'
    change(top, put('a', '0'), put('b', '0'))
    first = change(top, put('a', '1'), put('b', '1'), put('dir/c', '1'))
    second = change(top, put('b', '2'), put('dir/d', '2'))
    preview = root.post('restore', revert=first, dry_run=True)
    check('a path that has changed again is skipped, and so is a directory with a newer file',
          [(one['path'], one['refusal']) for one in preview['skipped']],
          [(f'config/{top}/{name}', 'changed_since') for name in ('b', 'dir')])
    change(top, put('a', '3'))
    check('a write after the preview is a conflict', root.outcome(
        'POST', 'restore', {'revert': first, 'if_rev': preview['base']}), (412, 'conflict'))
    for rev in last(top), second, first:
        assert undo(rev)['ok']
    check('revisions are undone one after the other', shell(top, 'ls; cat *').split(), list('ab00'))
    check('but not twice', undo(first)['code'], 'changed_since')
    moved = change(top, {'path': 'sub/a', 'from': 'a', 'parents': True})
    shell(top, 'chmod 600 sub/a')
    check('a move is not undone after a restriction', undo(moved)['code'], 'changed_since')
    renamed = change(top, {'path': 'c', 'from': 'b'})
    inode = shell(top, 'echo later > c; stat -c %i c')
    check('a renamed file keeps its identity and its later content',
          undo(renamed)['ok'] and shell(top, 'stat -c %i b; cat b').split(), [inode, 'later'])
    rule = change(top, {'path': 'sub', 'attributes': {'gov.check': '*.json: json'}})
    check('a rule is not undone, and the refusal says so', 'changed a rule' in undo(rule)['cause'])
    check('a revert takes no path, and a revision that exists', [
        root.outcome('POST', 'restore', body)[0]
        for body in ({'revert': rule, 'path': 'config'}, {'revert': 10**9}, {'revert': 0})],
        [400, 404, 404])


def test_attributes():
    def refusal(top, setup, *changes):
        shell(top, setup)
        rev, changed = change(top, *changes), tree(top)
        reply = undo(rev)
        return tree(top) == changed and reply.get('cause', '')

    check('a moved directory with a TTL keeps its files', 'has a lifetime' in refusal(
        'ttl', 'mkdir d o; echo 1 > d/f; gov ttl d 1h', {'path': 'o/d', 'from': 'd'}))
    check('a moved directory keeps its quota', 'has a quota' in refusal(
        'quota', 'mkdir d o; gov quota d --bytes 1M', {'path': 'o/d', 'from': 'd'}))
    check('an exchange is not undone without its rules', 'changed a rule' in refusal(
        'exchange', 'mkdir d o; gov attr d gov.check json',
        {'path': 'd', 'from': 'o', 'exchange': True}))
    top = 'strict'
    shell(top, """mkdir -p d/sub; echo 1 > d/sub/f; gov attr d gov.check json
        chmod 555 d/sub; chown -R 5001:6000 .""")
    before = tree(top)
    check('a deleted directory gets its mode and rules after its files',
          (undo(change(top, remove('d')), anna).get('cause'), tree(top)), (None, before))
    top = 'modes'
    change(top, put('f'))
    first, second = (change(top, {'path': 'f', 'mode': mode}) for mode in (0o664, 0o666))
    check('a chmod is undone only after a later one',
          ([undo(rev).get('code') for rev in (first, second, first)], shell(top, 'stat -c %a f')),
          (['changed_since', None, None], '644'))


def test_formerly_private():
    top = 'guess'
    shell(top, 'install -m 600 /dev/null pin')
    rev = change(top, put('pin', '1234'))
    change(top, put('pin', 'wiped'))
    shell(top, 'chown 5001 pin')
    codes = []
    for guess in '0000', '1234':
        change(top, put('pin', guess), api=anna)
        codes.append(undo(rev, anna)['code'])
    check('a refusal does not confirm a guess at old content', codes, ['changed_since'] * 2)
    top = 'proposed'
    shell(top, 'echo old | tee open > key; chmod 600 key; gov attr . gov.approve 1')
    ids = [root.post('changes', propose=True, message='rotate',
                     changes=[put(f'config/{top}/{name}', 'secret')])['proposal']
           for name in ('open', 'key')]
    root.post('changes', break_glass=True, message='publish',
              changes=[{'path': f'config/{top}/key', 'mode': 0o644}])
    check('a reader sees a proposal, except for a file that was private when it was made',
          ['secret' in str(anna.get(f'proposals/{n}')) for n in ids], [True, False])


def test_access():
    top = 'access'
    change(top, put('key', 'old'), put('other', 'old'))
    rev = change(top, put('key'), put('other'))
    shell(top, 'chmod 600 key')
    check('the rule for restores keeps a later restriction',
          (undo(rev)['code'], shell(top, 'cat key; stat -c %a key').split()),
          ('incomplete', ['old', '600']))
    shell(top, 'mkdir -m 700 private; mkdir own; chown 5001 own')
    both = change(top, put('own/f'), put('private/hidden-name'))
    only = change(top, put('private/hidden-name', 'secret'))
    replies = [undo(rev, anna) for rev in (both, only)]
    check('a change with hidden paths is refused without naming them',
          ([one['code'] for one in replies], 'hidden-name' in str(replies)),
          (['permission_denied', 'not_found'], False))
    check('a path that the user may not write is refused',
          undo(change(top, put('other', 'mine')), anna)['code'], 'permission_denied')
    shell('scope', 'mkdir in out; chown 5001 in out')
    inside, outside = (change('scope', put(name + '/f'), api=anna) for name in ('in', 'out'))
    check('allowed paths limit an undo',
          [undo(rev, scoped).get('code') for rev in (inside, outside)], [None, 'not_found'])


def test_deleted_names():
    def found(api, text, **query):
        return [one['path'] for one in api.get('search', q=text, deleted=True, **query)['deleted']]

    change('gone', put('dir/lost.conf'), put('private/lost.key'), put('lost-and-found'))
    change('scope', put('in/lost'), put('out/lost'))
    shell('gone', 'chmod 700 private')
    change('gone', remove('dir'), remove('private/lost.key'))
    change('scope', remove('in/lost'), remove('out/lost'))
    check('a search finds deleted names, also in a deleted directory',
          found(root, 'LOST', path='config/gone'),
          ['config/gone/dir/lost.conf', 'config/gone/private/lost.key'])
    check('and after hundreds of other names', found(root, 'out/lost'), ['config/scope/out/lost'])
    check('but only those that the user could list',
          [found(anna, 'lost', path='config/gone'), found(scoped, 'lost')],
          [['config/gone/dir/lost.conf'], ['config/scope/in/lost']])


test_attributes()
test_formerly_private()
test_kinds_of_change()
test_later_changes()
test_access()
test_deleted_names()
print('done')
