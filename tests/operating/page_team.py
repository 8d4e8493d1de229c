"""The browser side of page_team_long.t."""
import contextlib
import fcntl
import json
import os
import subprocess
import urllib.parse
from pathlib import Path

import etcd_client
import zk
from selenium.webdriver.common.keys import Keys

from page_driver import (DIR, LINK, TMP, browser, case, check, choose, cluster, find, go, inspect,
                         log_in, look, press, replace, run, says, says_acl, shell, shoot, shown,
                         submit, type_in, until, whoami)

DUBBO = 'dubbo://192.0.2.1:20880/org.shop.Cart?version=1'


def start():
    browser.get(LINK)
    assert says('Overview')


def log_in_as_root():
    if not says('root', where='header', seconds=0):
        browser.get(cluster('web', '1'))
        assert says('root', where='header')


def buttons(view, *expected):
    """Returns the view's actions once it shows the expected words and has no request left."""
    go(view)
    assert says(*expected), expected
    count = 'return performance.getEntriesByType("resource").filter((r) => r.name.includes("%s"))'
    browser.execute_script('performance.clearResourceTimings()')
    assert until(lambda: len(browser.execute_script(count % 'snapshot')) >= 2)
    return [one.text.rstrip('…') for one in find('main button, main .button')]


def toggle(label):
    browser.find_element('xpath', '//dialog//label[contains(., "%s")]' % label).click()


def propose(path, old, new):
    go('edit/' + path)
    replace(old, new)
    press('Review and save')
    type_in('message', 'tune')
    assert submit('Propose') == '' and says('Proposed by')
    return browser.current_url.split('#/')[1]


@case
def names():
    log_in_as_root()
    shell('''install -d -o www-data -g staff -m 2770 config/named; cd config/named
        touch of-anna of-nobody; chown 2001 of-anna; chown 7777:7778 of-nobody
        setfacl -m u:2002:rx,d:g:staff:rwx .''')
    go('files/config/named')
    check('owners and groups have the names of local users', says('owner www-data', 'group staff'))
    inspect('names')
    go('files/config/named/of-anna?access')
    check('and of accounts', says('owner anna · group staff', 'Mode 0644'))
    go('files/config/named/of-nobody')
    check('an ID without a name stays a number', says('owner 7777 · group 7778'))
    go('files/config/named')
    press('Access')
    check('the ACL is shown by name', says('User bert\tlist, enter', 'Everyone else\tnothing',
                                           'For a new entry', 'Group staff\tread, write, enter'))
    check('and as text on request', says_acl('default ACL user::rwx'))
    inspect('access')
    rev = shell('''cd config/named; setfacl -m u:2002:r of-anna; echo 1 > of-anna
        getfattr --only-values -n gov.rev of-anna; setfacl -b of-anna''')
    go('files/config/named/of-anna')
    press('Roll back…')
    type_in('version', rev)
    press('Preview', '//dialog')
    check('a diff shows an ACL as getfacl does', says_acl('user::rw-, user:bert:r--', 'dialog'))
    press('Cancel', '//dialog')


@case
def keys():
    log_in_as_root()
    client = zk.Client(os.environ['ZOOKEEPER'])
    short, long = (urllib.parse.quote(DUBBO + rest, safe='')
                   for rest in ('', '&methods=' + 'add,' * 60 + 'checkout'))
    for path in '/dubbo', '/dubbo/' + short, '/dubbo/' + long, '/dubbo/.env', '/dubbo/4913':
        client.create(path, b'value')
    etcd_client.Client(os.environ['ETCD']).put(b'app/50%/' + b'k' * 300 + b'end', b'1')
    shell('touch zk/dubbo/%61 config/%2Eenv')
    go('files/zk/dubbo')
    check('znodes have their own names', until(lambda: {one.text for one in find('td a')}),
          {'(value)', '.env', '4913', short, long, '%61'})
    check('an encoded URL is also shown decoded', says(DUBBO))
    inspect('keys')
    press('.env')
    check("a key's page names its file", says('stored as /zk/dubbo/%2Eenv', 'value'))
    go('files/config')
    check('other directories keep their names', says('%2Eenv'))
    for text, n, result in [(short, 2, short), ('dubbo://192.0.2.1', 2, DUBBO),
                            ('add,checkout', 1, long), ('dubbo/.env', 1, '/zk/dubbo/.env'),
                            ('kend', 1, '/etcd/(no leading slash)/app/50%/' + 'k' * 300 + 'end')]:
        go('search?&' + urllib.parse.urlencode({'q': text}))
        check('a search finds the key by %.20s' % text, says('%d result' % n, result))
    go('search?&q=dubbo://')
    inspect('key-search')


@case
def metadata():
    log_in_as_root()
    line = '192.0.2.4:80 weight=5 note='.ljust(1016, 'n') + ' zone=a'
    shell('''mkdir status/web; gov ttl status/web 1h; cd status/web
        echo "$JSON" > a; printf 'addr=192.0.2.2:80\\nzone = b\\n' > b; echo '{"cut": ' > c
        echo "$LINE" > d''', LINE=line,
          JSON=json.dumps({'weight': 2.5, 'metadata': {'id': 2 ** 63 - 1, 'zone': '<b>a'},
                           'tls': {'on': True}, 'tags': ['x'], 'last': None}))
    go('services/web')
    pairs = until(lambda: browser.execute_script('''return [...document.querySelectorAll('td dt')]
        .map((key) => `${key.textContent}: ${key.nextSibling.textContent}`)'''))
    check('JSON and KEY=VALUE metadata are tables', pairs,
          ['weight: 2.5', 'id: %d' % (2 ** 63 - 1), 'zone: <b>a', 'tls.on: true', 'tags: ["x"]',
           'last: null', 'addr: 192.0.2.2:80', 'zone: b'])
    check('other content stays text', says('{"cut":'))
    check('the longest instance line is shown in full', says(line))
    inspect('metadata')
    look(360, 740)
    check('a phone shows hosts and metadata, and buttons for a finger',
          says('h1', 'zone', where='table') and find('td button')[0].size['height'] >= 44)
    shoot('instances-phone')
    look(1280, 900)


def start_copy(source, destination):
    go('files/' + source)
    press('Copy to')
    type_in('destination', destination + Keys.ENTER)


@case
def copy():
    shell('''mkdir -p config/env/{staging/{sub/deep,empty},prod/old}; cd config/env
        echo pool=8 > staging/app; echo pool=4 > prod/app; echo same | tee {staging,prod}/same
        echo test > staging/password; echo real > prod/password; touch prod/old/a prod/extra
        printf '\\xff\\0' > staging/sub/deep/$'\\xfe'; ln -s app staging/link
        echo key > staging/key; echo root > staging/closed; chmod 600 staging/{key,closed}
        chown -Rh 2001 .; chown 0 staging/closed''')
    log_in('anna')
    start_copy('config/env/staging', 'staging/sub')
    check('a directory is not copied into itself', says('outside the source', where='dialog'))
    type_in('destination', 'prod' + Keys.ENTER)
    check('unreadable files are named', says('may not read', 'staging/closed', where='dialog'))
    check('equal files and the parents of new files are not listed',
          [text for text in ('same', 'deep/\n') if text in shown('dialog')], [])
    toggle('prod/password')
    toggle('prod/old')
    inspect('copy-selection')
    press('Show the diff')
    check('the copy shows its diff', says('-pool=4', '+pool=8', where='dialog'))
    check('only the selected differences are copied', submit('Copy') or shell('''cd config/env
        LC_ALL=C diff -rq --no-dereference staging prod || :''').splitlines(),
          ['Only in staging: closed', 'Only in prod: extra',
           'Files staging/password and prod/password differ'])
    check('a private file stays private', shell('stat -c %a config/env/prod/key'), '600')
    shell('setfattr -n gov.approve -v 1 config/env/prod; echo pool=9 > config/env/staging/app')
    start_copy('config/env/staging', '/config/env/prod')
    press('Show the diff')
    type_in('message', 'release')
    check("the destination's rules apply", submit('Propose') or says('Proposed by', '+pool=9'))
    start_copy('config/env/staging/sub', '/config/env/new/sub')
    press('Show the diff')
    check('a missing destination is created',
          submit('Copy') or shell('diff -r config/env/{staging,new}/sub'), '')


@case
def export():
    shell('''mkdir -p config/out/{empty,$LONG}; cd config/out; ln -s $LONG/é link
        echo text > $LONG/é; printf '\\xff\\0' > $'\\xfe'; : > nothing; install /dev/null program
        for i in 1 2 3; do head -c 700000 /dev/urandom > large$i; done
        install -m 600 /dev/null secret''', LONG='long' * 40)
    log_in('auditor')
    go('files/config/out')
    press('Export')
    check('an export names what it leaves out', says('8 files', 'out/secret', where='dialog'))
    inspect('export')
    submit('Download')
    assert until(Path(TMP, 'out.tar').exists)
    check('tar unpacks the same tree, over several pages', shell('''tar -C "$T" -xf "$T/out.tar"
        LC_ALL=C diff -r --no-dereference config/out "$T/out" || :; stat -c %a "$T/out/program"''',
                                                                 T=TMP),
          'Only in config/out: secret\n755')


@case
def stale_proposal():
    shell('''install -d -g staff -m 775 config/ruled; cd config/ruled
        printf 'a=1\\n\\n\\n\\nb=1\\n' > f; echo old > g; chgrp staff f g; chmod 664 f g
        setfattr -n gov.approve -v 1 .''')
    override = 'printf "%s" | gov put --break-glass -m test config/ruled/f 2> /dev/null'
    log_in('anna')
    first = propose('config/ruled/f', 'a=1', 'a=2')
    shell(override % r'a=1\n\n\n\nb=2\n')
    assert says('Update it to merge')
    press('Update')
    check('an update shows only the change against the present file',
          says('+a=2', where='dialog') and '-b=2' not in shown('dialog'))
    check('and replaces the proposal', submit('Propose') or until(
        lambda: not browser.current_url.endswith(first)))
    second = browser.current_url.split('#/')[1]
    go(first)
    check('which is closed', says('replaced', 'Replaced by'))
    shell(override % r'a=3\n\n\n\nb=2\n')
    go(second)
    press('Update')
    assert says('resolve conflicts', where='dialog')
    inspect('conflict')
    check('conflict markers are refused', 'still has conflict' in submit('Show the diff'))
    type_in('conflict0', 'a=5\n\n\n\nb=2\n')
    press('Show the diff')
    assert says('-a=3', '+a=5', where='dialog') and submit('Propose') == ''
    assert until(lambda: not browser.current_url.endswith(second))
    third = browser.current_url.split('#/')[1]
    check('the author cannot approve', buttons(third, 'Discussion'), ['Comment', 'Withdraw'])
    gone = propose('config/ruled/g', 'old', 'new')
    shell('GOV_MESSAGE="break-glass: test" rm config/ruled/g')
    press('Update')
    check('a deleted file is not brought back unasked', 'No change is left' in submit('Show'))
    choose('conflict0', 'keep')
    press('Show the diff')
    check('unless the author keeps the change', says('created', '+new', where='dialog'))
    press('Cancel')
    log_in('bert')
    check('a reviewer cannot update', buttons(gone, 'must update'), ['Comment', 'Reject'])
    check('nor read the merged files', browser.execute_async_script('''
        fetch(arguments[0], {headers: {'X-Govfs-CSRF': localStorage['govfs-csrf /']}})
            .then((response) => arguments[1](response.status))''',
          'api/v1/proposals/%s?merge=true' % gone.split('/')[1]), 403)
    go(third)
    press('Approve')
    check('the approved update has both changes', submit('Approve') or shell('cat config/ruled/f'),
          'a=5\n\n\n\nb=2')


@case
def offers():
    shell('''install -d -g staff -m 775 config/team; mkdir config/closed status/db
        install -o 2001 -g staff -m 664 /dev/null config/team/f; touch config/closed/f locks/db
        gov ttl status/db 1h; touch status/db/a; gov freeze -m test config/closed
        cp -p config/team/f config/team/frozen; gov freeze -m test config/team/frozen
        echo 1 > config/timed; echo 2 | gov put --confirm 1h config/timed 2> /dev/null''')
    with subprocess.Popen(['flock', '--no-fork', DIR + '/1/gov/locks/db', 'cat'],
                          stdin=subprocess.PIPE):
        team = ['Rename', 'Delete', 'Roll back', 'Edit']
        for account, on_file, on_lock, on_instance in [
            ('anna', ['Freeze', *team], [], []), ('bert', team, [], []),
            ('oncall', ['Freeze'], ['Break'], ['Disable']), ('auditor', [], [], []),
        ]:
            log_in(account)
            check(account + ' is offered only what is allowed', [
                buttons('files/config/team/f', 'is empty'), buttons('locks', 'flock', 'closed'),
                buttons('services/db', 'Up (1)'),
                set(buttons('files/config/timed?history', 'will be rolled back', 'Diff')) &
                {'Confirm', 'Roll back'}],
                  [on_file + ['Download'], on_lock, on_instance, set()])
    log_in('anna')
    shell('echo 1 | gov put --confirm 1h config/team/f 2> /dev/null')
    check('H6: a teammate who may write the file is offered to confirm its change',
          'Confirm' in buttons('files/config/team/f?history', 'will be rolled back', 'Diff'))
    check('a frozen file offers no change', buttons('files/config/team/frozen', 'is empty'),
          ['Download'])
    log_in('scoped')
    go('changes')
    check('an account with allowed paths sees their changes', says('/config/timed'))


@case
def access_and_rules():
    shell('install -d -o 2001 -g 2001 -m 755 config/mine')
    log_in('bert')
    for tab, text in ('access', 'Everyone else'), ('rules', 'No rules'):
        check('only the owner can change ' + tab, buttons('files/config/mine?' + tab, text),
              ['Show access'] if tab == 'access' else [])
    log_in('anna')
    go('files/config/mine?access')
    press('Change access')
    type_in('group', 'no-such-group')
    check('an unknown group is refused', 'knows no group' in submit('Continue'))
    type_in('group', 'staff')
    for bit in '20', '2000':
        find('[name=bit%s]' % bit)[0].click()
    inspect('access-dialog')
    press('Continue')
    assert says('group staff', 'rwxrwsr-x', where='dialog')
    check('the owner sets group and mode', submit('Change') or shell('stat -c %G:%a config/mine'),
          'staff:2775')
    go('files/config/mine?rules')
    press('Set rules')
    type_in('gov.freeze', 'whenever')
    check('a bad rule is refused', 'gov.freeze' in submit('Continue'))
    type_in('gov.freeze', '')
    type_in('gov.check', '*.json: json')
    type_in('gov.approve', '1 from staff')
    inspect('rules-dialog')
    press('Continue')
    check('the owner sets rules', submit('Set rules') or says('*.json: json', '1 from staff'))
    inspect('rules')
    press('Set rules')
    type_in('gov.approve', '')
    press('Continue')
    check('and removes one', submit('Set rules') or shell('getfattr -m "^gov.(c|a)" config/mine'),
          '# file: config/mine\ngov.check')
    log_in_as_root()
    go('files/config/mine?access')
    press('Change access')
    type_in('owner', 'bert' + Keys.ENTER)
    assert says('owner bert', where='dialog')
    check('root sets the owner', submit('Change') or shell('stat -c %u config/mine'), '2002')


@case
def accounts():
    log_in('anna')
    check('only root has the Accounts view', 'Accounts' in shown('aside'), False)
    log_in_as_root()
    press('Accounts')
    press('New account')
    for name, text in [('account', 'carla'), ('uid', '2010'), ('groups', 'staff, 77'),
                       ('password', 'carla-password')]:
        type_in(name, text)
    toggle('Operator')
    inspect('account-dialog')
    check('root creates an account', submit('Create') or says('carla\tactive\tOperator'))
    inspect('accounts')
    press('carla')
    press('New token')
    type_in('name', 'deploy' + Keys.ENTER)
    token = until(lambda: find('[name=token]'))[0].get_attribute('value')
    bearer = {'Authorization': 'Bearer ' + token}
    press('Close')
    check('and a token for it', (whoami(bearer)['account'], sorted(whoami(bearer)['groups'])),
          ('carla', [50, 77]))
    press('Edit')
    type_in('paths', '/gov/config/app')
    check('and edits it', submit('Save') or whoami(bearer)['paths'], ['config/app'])
    press('Suspend')
    check("a suspended account's token is refused", submit('Suspend') or whoami(bearer), 401)
    assert says('suspended', where='h1')
    inspect('suspended')
    press('Resume')
    check('until it is resumed', submit('Resume') or whoami(bearer)['account'], 'carla')
    press('Revoke', '//tr[td="deploy"]')
    check('root revokes its token', submit('Revoke') or whoami(bearer), 401)
    log_in('carla')
    log_in_as_root()
    go('accounts/carla')
    press('Remove')
    check('and removes the account',
          submit('Remove') or 'carla' in shell('gov account list'), False)


@case
def changed_role():
    shell('gov account add dora --uid 2011 --read-only <<< dora-password')
    press('Log out')
    type_in('account', 'dora ')
    type_in('password', 'dora-password' + Keys.ENTER)
    check('a name may have a trailing space', says('dora', 'read-only', where='header'))
    go('cluster')
    check('Backups shows its command', says('gov backup FILE'))
    shell('gov account set dora --read-write')
    check('a change of role reaches an open tab', until(lambda: 'read-only' not in shown('header')))
    shell('mkdir config/role; gov account set dora --operator')
    go('files/config/role')
    check('and so do its buttons', says('Freeze'))
    shell('gov account set dora --read-only')
    check('which also go again', until(lambda: 'Freeze' not in shown()))


@case
def frozen_services():
    log_in('oncall')
    shell('mkdir status/probed; gov ttl status/probed 20s')
    with subprocess.Popen(['gov', 'probe', '--content', '192.0.2.1:80',
                           DIR + '/1/gov/status/probed/a', 'true']) as probe:
        try:
            assert until(lambda: shell('ls status/probed'))
            go('files/status/probed')
            press('Freeze')
            type_in('why', 'incident')
            shell('touch status/probed/unrefreshed')
            assert not submit('Freeze')
            go('cluster')
            check('the Overview shows a freeze', says('Frozen', 'incident'))
            until(lambda: 'unrefreshed' not in shell('ls status/probed'))
            check('a probed instance outlives its TTL in a freeze', shell('ls status/probed'), 'a')
        finally:
            probe.terminate()


@case
def console_advice():
    log_in_as_root()
    shell('mkdir -m 755 config/advice; touch config/advice/f')
    go('accounts')
    press('New account')
    type_in('account', 'anna ')
    type_in('uid', '2099')
    check('an existing account leads to Edit', 'press Edit' in submit('Create'))
    press('Cancel', '//dialog')
    go('accounts/auditor')
    press('Grant access')
    check('a grant names its user', says('Grant access for auditor', where='dialog'))
    type_in('path', '/gov/config/advice')
    check('a public directory leads to Change access', '"Change access"' in submit('Continue'))
    press('Cancel', '//dialog')
    go('files/config/advice')
    press('Freeze')
    type_in('why', 'test')
    type_in('word', '2001-01-01')
    check('a past time leads to its field', 'enter a later end time' in submit('Freeze'))
    press('Cancel', '//dialog')
    go('edit/config/advice/f')
    replace('', 'a')
    shell('gov freeze -m test config/advice')
    press('Review and save')
    check('a freeze leads to the page of the path', says('open it under Files to see by whom'))
    shell('''gov thaw config/advice; echo b > ../b
        gov rollout config/advice/f ../b --rings host=h1,all --manual --detach''')
    press('Review and save')
    check('a rollout leads to its page', says('abort the rollout under Rollouts'))
    shell('gov rollout --abort config/advice/f')
    press('Cancel')
    assert not submit('Discard')
    look(360, 740)
    check('the account link fits a finger', min(find('header > a')[0].size.values()) >= 40)
    look(1280, 900)


@case
def revoked_group():
    log_in_as_root()
    shell('''mkdir -m 755 config/open; gov access grant --public @staff write config/open
        touch config/open/mine.conf; chown 2001 config/open/mine.conf''')
    go('files/config/open?access')
    press('Revoke access')
    type_in('who', '@staff' + Keys.ENTER)
    assert says('@staff loses', where='dialog')
    check("revoking a group names its members' files",
          says('keeps access (read)', 'can still write', '/config/open/mine.conf', where='dialog'))
    assert not submit('Revoke')


@case
def private_locks():
    shell('''gov account add lead --uid 2010 --operator --groups staff <<< lead-password
        install -d -g staff -m 770 config/shop; mkdir -m 700 config/vault
        touch config/shop/job{1..6} config/vault/job; gov freeze -m theirs config/vault''')
    with contextlib.ExitStack() as files:
        for path in 'vault/job', *(f'shop/job{n}' for n in range(1, 7)):
            file = files.enter_context(open(f'{DIR}/1/gov/config/{path}', 'rb'))
            fcntl.flock(file, fcntl.LOCK_EX)
        log_in('lead')
        go('files/config/shop')
        press('Freeze')
        check('Freeze mentions pending rollbacks', says('timed rollback', where='dialog'))
        type_in('why', 'sale' + Keys.ENTER)
        go('cluster')
        check('the Overview has a private freeze', says('Frozen', '/config/shop by lead'))
        go('locks')
        check('Locks lists what the operator may read, and nothing else',
              says('/config/shop/job6', 'Not listed: 1') and 'vault' not in shown('main'))
        find('main [type=search]')[0].send_keys('job3')
        assert until(lambda: 'job6' not in shown('main'))
        look(360, 740)
        check('on a phone, Break is below its lock', find('main li button')[0].location['y'] >
              find('main li .path')[0].location['y'])
        look(1280, 900)
        press('Break')
        assert not submit('Break the lock') and says('No locks match')
        find('main [type=search]')[0].send_keys(Keys.BACKSPACE * 4)
        check('a filter stays visible while it applies', says('job1', 'job6'))
    shell('gov thaw config/vault')
    press('Thaw', '//li[contains(., "/config/shop by lead")]')
    check("the operator thaws their private freeze",
          submit('Thaw') or shell('touch config/shop/x'), '')


@case
def removed_author():
    shell('''gov account add dev --uid 2011 --groups staff <<< dev-password
        install -d -g staff -m 775 config/work config/work/ruled; cd config/work
        echo old | tee f > ruled/f; chgrp staff f ruled/f; chmod 664 f ruled/f''')
    log_in_as_root()
    go('files/config/work/ruled?rules')
    press('Set rules')
    type_in('gov.approve', '1 from @staff' + Keys.ENTER)
    check('a rule accepts @ before a group', submit('Set rules') or says('1 from staff'))
    log_in('dev')
    proposal = propose('config/work/ruled/f', 'old', 'proposed')
    go('edit/config/work/f')
    replace('old', 'new')
    press('Review and save')
    type_in('message', 'canary')
    choose('delivery', 'rollout')
    check('the hint for rings has host=NAME', says('host=NAME', where='dialog'))
    type_in('rings', 'host=h1,all')
    if submit('Start rollout'):  # the warning that no host is left for the second ring
        assert not submit('Start rollout')
    log_in_as_root()
    go('accounts/dev')
    press('Remove')
    check('a removal names the open rollouts and proposals',
          says('rolled back at once', 'canary', 'stay open', 'tune', where='dialog'))
    assert not submit('Remove')
    log_in('auditor')
    go(proposal)
    check('a proposal shows that its author is gone', says('dev, has been removed'))
    check('and its diff to a reader of the file', says('+proposed'))


@case
def restricted_accounts():
    shell('''gov token create report --account auditor; gov account suspend bert
        mkdir -p status/api; gov ttl status/api 1h; touch status/api/a''')
    log_in_as_root()
    go('accounts/auditor')
    check("a token shows its account's restriction", says('Read-only', where='[aria-label=tokens]'))
    go('accounts')
    press('New account')
    type_in('uid', '2098')
    for name in '.', '..':
        type_in('account', name)
        check(f'an account cannot be named {name}', 'cannot be named' in submit('Create'))
    press('Cancel', '//dialog')
    press('Log out')
    type_in('account', 'bert')
    type_in('password', 'bert-password' + Keys.ENTER)
    check('a refused login names suspension', says('or the account is suspended'))
    shell('gov account resume bert')
    log_in('scoped')
    go('services')
    check('allowed paths do not deny the services', says("No services in your account's allowed"))
    go('files/locks')
    check('and an error names them, not a token', says("outside your account's allowed paths"))


@case
def read_only_password():
    log_in('auditor')
    press('auditor')
    press('Change password')
    type_in('password', 'auditor-password')
    type_in('new_password', 'another secret')
    type_in('repeated', 'another secret' + Keys.ENTER)
    assert says('Log in to govfs')
    log_in('auditor', 'another secret')
    check('a read-only account changes its password', says('read-only', where='header'))


run(start)
