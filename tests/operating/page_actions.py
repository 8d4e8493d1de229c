"""The browser side of page_actions.t."""
from pathlib import Path

from selenium.webdriver.common.keys import Keys

from page_driver import (DIR, LINK, TMP, URL, browser, case, check, choose, find, go, inspect,
                         log_in, press, replace, run, says, shell, shown, submit, type_in, until,
                         whoami)

CONFIG = Path(DIR, '1/gov/config')
FILE = CONFIG / 'f'


def read(name):
    shell(':')  # waits for the mount
    return (CONFIG / name).read_bytes() if (CONFIG / name).exists() else None


def start():
    FILE.write_text('first\n')
    browser.get(LINK)
    assert says('Overview')


def preview():
    FILE.write_text('good\n')
    FILE.write_text('bad\n')
    go('files/config/f')
    press('Roll back')
    press('Preview')
    assert says('good', where='dialog .added')


def save():
    press('Review and save')
    return submit('Save')


@case
def rollback():
    preview()
    check('a previewed rollback is applied', (submit('Roll back'), read('f')), ('', b'good\n'))
    preview()
    shell('gov restore config/f')
    type_in('message', 'my reason')
    press('Roll back', '//dialog')
    check('a second rollback is refused, and shows the first',
          says('has changed since the preview', '-bad', '+good', where='dialog'))
    check('and does not bring the bad version back', read('f'), b'good\n')
    FILE.write_text('worse\n')
    press('Review again')
    check('a new review has the same revision and reason', says('-worse', '+good', where='dialog')
          and find('[name=message]')[0].get_attribute('value'), 'my reason')
    press('Cancel')


@case
def rollback_of_access():
    shell('echo key | gov put config/key')
    shell('setsid -w chmod 600 config/key')  # a job of its own
    go('files/config/key')
    press('Roll back')
    press('Preview')
    check('a rollback asks before it includes access', says('Only access differs', where='dialog'))
    press('Review access rollback', '//dialog')
    check('and then restores the mode', submit('Roll back') or shell('stat -c %a config/key'),
          '644')


@case
def rollback_alternatives():
    good = shell('mkdir config/job; echo good | tee config/job/a > config/job/b; gov sync .')
    shell('echo bad > config/job/a; echo bad > config/job/b')
    go('files/config/job')
    press('Roll back')
    press('Preview')
    check("a directory's rollback does not guess", says('choose a revision', where='dialog'))
    press(f'Undo the changes after revision {good}', '//dialog')
    assert says('job/a', where='dialog')
    check('and offers the last revisions', (submit('Roll back'), read('job/a'), read('job/b')),
          ('', b'good\n', b'good\n'))
    for _ in range(2):
        shell('echo bad > config/new; setsid -w mv config/new config/job/a')
    go('files/config/job/a')
    press('Roll back')
    press('Preview')
    check('a rollback that would change nothing asks', says('changed nothing', where='dialog'))
    press('Undo the change before it too', '//dialog')
    check('and offers the change before', (submit('Roll back'), read('job/a')), ('', b'good\n'))


@case
def rollback_of_private_directory():
    rev = shell('mkdir -m 700 config/keys; echo key > config/keys/k; gov sync .')
    shell('rm -r config/keys; mkdir config/keys')
    go('files/config/keys/k')
    press('Roll back…')
    type_in('version', rev)
    press('Preview')
    check('a rollback asks before it publishes files', says('was private', where='dialog'))
    press('Review anyway', '//dialog')
    check('and then restores them', (submit('Roll back'), read('keys/k')), ('', b'key\n'))
    go('files/config/keys')
    press('Roll back…')
    type_in('version', rev)
    press('Preview')
    assert says('Everyone else loses read', where='dialog')
    check("the directory's own rollback closes it again",
          submit('Roll back') or shell('stat -c %a config/keys'), '700')


@case
def cancel():
    preview()
    # Six streams use up the browser's connections, so the next request waits in its queue.
    browser.execute_async_script('''window.streams = new AbortController();
        const options = {headers: {'X-Govfs-CSRF': localStorage['govfs-csrf /']},
            cache: 'no-store', signal: streams.signal};
        Promise.all(Array.from({length: 6}, () => fetch('api/v1/watch', options)))
            .then((responses) => { window.held = responses; arguments[0](); })''')
    press('Roll back', '//dialog')
    press('Cancel')
    assert says('Cancelled')
    browser.execute_script('streams.abort()')
    go('changes')
    check('a stalled request that was cancelled does not run', read('f'), b'bad\n')


@case
def encodings():
    for name, text, encoding in [('crlf', '\ufeffa=old\r\nb=é€\r\n', 'utf-8'),
                                 ('mixed', 'a=old\r\nb\nc\rd', 'utf-8'),
                                 ('latin1', 'a=old\nb=é\x80\n', 'latin-1'),
                                 ('utf16', '\ufeffa=old\r\nb=😀\r\n', 'utf-16-le')]:
        (CONFIG / name).write_bytes(text.encode(encoding))
        go('edit/config/' + name)
        replace('old', 'new')
        check('an edit keeps the other bytes: ' + name, (save(), read(name)),
              ('', text.replace('old', 'new').encode(encoding)))


@case
def conflict():
    FILE.write_text('base\n')
    go('edit/config/f')
    replace('base', 'mine')
    browser.switch_to.active_element.send_keys(Keys.CONTROL, 'f')
    check('Ctrl+F searches in the editor', says('Search', where='.CodeMirror-dialog'))
    go('files/config/f')
    press('Edit (unsaved')
    FILE.write_text('theirs\n')
    press('Review and save')
    check('a conflicting edit is shown', says('changed while', '+theirs', where='dialog'))
    submit('Continue')
    press('Review and save')
    check('the diff then shows what is overwritten', says('-theirs', '+mine', where='dialog'))
    FILE.write_text('later\n')
    type_in('message', 'my reason')
    press('Save', '//dialog')
    check('a write after the preview is shown, and not lost',
          says('changed while', '+later', where='dialog') and read('f'), b'later\n')
    submit('Continue')
    press('Review and save')
    check('the next review keeps the reason', says('-later', where='dialog') and
          find('[name=message]')[0].get_attribute('value'), 'my reason')
    press('Cancel', '//dialog')
    press('Cancel')
    submit('Discard')


@case
def timed_rollback():
    FILE.write_text('safe\n')
    go('edit/config/f')
    replace('safe', 'risky')
    press('Review and save')
    choose('delivery', 'confirm')
    type_in('after', 'soon')
    check('a bad duration is refused', 'not a duration' in submit('Save'))
    type_in('after', '1h')
    check('a timed change counts down', submit('Save') or says('will be rolled back in'))
    press('Confirm')
    check('and can be confirmed', (submit('Confirm'), read('f')), ('', b'risky\n'))


@case
def file_actions():
    go('files/config')
    press('New')
    type_in('name', 'new/a +&%#.txt' + Keys.ENTER)
    replace('', 'hello')
    check('a file is created with its directory', save() or read('new/a +&%#.txt'), b'hello')
    press('Rename')
    type_in('path', 'b.txt' + Keys.ENTER)
    check('and renamed', submit('Rename') or read('new/b.txt'), b'hello')
    go('files/config/new')
    blob = Path(TMP, 'blob')
    blob.write_bytes(bytes(range(256)))
    press('Upload')
    until(lambda: find('[type=file]'))[0].send_keys(str(blob))
    press('Continue')
    check('a binary file is uploaded', submit('Upload') or read('new/blob'), bytes(range(256)))
    blob.unlink()
    press('blob')
    check('and offers neither Edit nor Blame', says('Binary file') and
          [word for word in ('Edit', 'Blame') if word in shown('main')], [])
    press('Download')
    check('and downloaded', until(lambda: blob.exists() and blob.read_bytes()), bytes(range(256)))
    large = Path(TMP, 'large')
    large.write_bytes(b'x' * 1500000)
    go('files/config/new')
    press('Upload')
    until(lambda: find('[type=file]'))[0].send_keys(str(large))
    check('an upload that is too large names the file and the limit', submit('Continue'),
          '/config/new/large would exceed the size limit (max_file) of 1024 KiB; '
          "an administrator can raise this cluster's limit")
    press('Cancel', '//dialog')
    shell('gov tag before; cp -r config/new config/copy; echo other > config/new/b.txt')
    for field, value in ('from', 'before'), ('other', '/config/copy'):
        go('files/config/new?compare')
        type_in(field, value + Keys.ENTER)
        check('a directory is compared with ' + value, says('-hello', '+other'))
    inspect('compare')
    press('Delete')
    check('a directory is deleted', submit('Delete') or read('new'), None)


@case
def ten_tabs():
    first = browser.current_window_handle
    for _ in range(9):
        browser.switch_to.new_window('tab')
        browser.get(URL + '#/files/config/f')
    FILE.write_text('ten tabs\n')
    live = 0
    for handle in set(browser.window_handles) - {first}:
        browser.switch_to.window(handle)
        live += says('ten tabs')
        browser.close()
    browser.switch_to.window(first)
    check('nine more tabs share the login and stay live', live, 9)


@case
def account():
    log_in('anna')
    press('anna')
    press('New token')
    type_in('paths', '/config/app')
    find('[name=read_only]')[0].click()
    type_in('name', 'ci' + Keys.ENTER)
    token = until(lambda: find('[name=token]'))[0].get_attribute('value')
    bearer = {'Authorization': 'Bearer ' + token}
    check('a new token has its scope', [whoami(bearer)[key] for key in ('read_only', 'paths')],
          [True, ['config/app']])
    press('Close')
    inspect('account')
    press('Revoke', '//tr[td="ci"]')
    check('and can be revoked', submit('Revoke') or whoami(bearer), 401)
    press('Change password')
    type_in('password', 'anna-password')
    type_in('new_password', 'another secret')
    type_in('repeated', 'another secret' + Keys.ENTER)
    type_in('account', 'anna')
    type_in('password', 'anna-password' + Keys.ENTER)
    check('the old password stops working', says('password', where='.login [role=alert]'))
    log_in('anna', 'another secret')
    cookie, = browser.execute_cdp_cmd('Network.getAllCookies', {})['cookies']
    login = {'Cookie': '%(name)s=%(value)s' % cookie,
             'X-Govfs-CSRF': browser.execute_script('return localStorage["govfs-csrf /"]')}
    check('the new password works', whoami(login)['account'], 'anna')
    log_in('scoped')
    check('logging out revokes the login', whoami(login), 401)
    go('files/')
    press('config/')
    press('app/')
    check('an account with allowed paths browses to them, and has no cluster views',
          says('This directory is empty') and 'Hosts' not in shown('aside'))


run(start)
