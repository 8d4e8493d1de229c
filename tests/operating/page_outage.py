"""The browser side of page_outage_long.t."""
import os
import signal
import subprocess

from page_driver import (DIR, URL, browser, case, check, cluster, go, log_in, press, replace, run,
                         says, shell, shown, submit, type_in, until)

ARCHIVE = os.environ['ARCHIVE']


def gov(host, command, *args):
    """Works without a quorum, unlike shell()."""
    subprocess.run(['gov', *command.split(), '--state', f'{DIR}/{host}/state', *args], check=True,
                   capture_output=True)


def start():
    browser.get(URL)
    log_in('admin')


@case
def lost_quorum():
    shell('echo pool=1 > config/app')
    if cluster('leader') != '1':
        gov(1, 'transfer', 'h1')
    go('edit/config/app')
    replace('1', '2')
    press('Review and save')
    assert says('+pool=2', where='dialog') and cluster('leader') == '1'
    type_in('message', 'marker-of-the-save')
    try:
        for host in 2, 3:
            gov(host, 'debug fault', 'wal_sync_hold', '1')
        press('Save', '//dialog')
        assert until(lambda: subprocess.run(
            ['grep', '-rqsF', 'marker-of-the-save', DIR + '/1/state'], check=False).returncode == 0)
        # The followers have the entry too, but the leader never hears of that.
        gov(1, 'debug fault', '--', 'net_drop_in', '-1')
        check('a save that has entered the log is not reported as refused',
              says('may', where='dialog [role=alert]'))
        press('Cancel', '//dialog')
        check('its text stays in the editor', says('pool=2', 'unsaved'))
    finally:
        for host in 2, 3:
            gov(host, 'debug fault', 'wal_sync_hold', '0')
        gov(1, 'debug fault', 'net_drop_in', '0')
    check('and is then recognized as saved', says('Your text was saved as revision') and
          [text for text in ('unsaved', 'Someone else') if text in shown('main')], [])


@case
def archive_states():
    def state(*words):
        return says(*words, where='section:has(> dl)')

    go('cluster')
    assert state('up to date')
    archiver = int(subprocess.check_output(
        ['pgrep', '-f', f'govfs-archive.* {DIR}/1/'], text=True).split()[0])
    os.kill(archiver, signal.SIGSTOP)
    try:
        shell('echo 1 > config/not-uploaded')
        check('an archive that lacks a revision is behind', state('behind'))
    finally:
        os.kill(archiver, signal.SIGCONT)
    check('until it has caught up', state('up to date'))
    os.rename(ARCHIVE, ARCHIVE + '.away')
    try:
        shell('echo 2 > config/not-uploaded')
        check('an archive that cannot be written is failing', state('failing'))
    finally:
        os.rename(ARCHIVE + '.away', ARCHIVE)
    check('until it is back', state('up to date'))


@case
def expired_login():
    shell('echo pool=1 > config/late')
    go('edit/config/late')
    replace('1', '3')
    for host in 1, 2, 3:
        gov(host, 'debug fault', 'wall_jump_s', str(13 * 3600))
    shell('touch config/next-morning')
    check('an expired login says so', says('Your login has ended'))
    log_in('admin')
    press('Review and save')
    check('and the edit survives it', submit('Save') or shell('cat config/late'), 'pool=3')


@case
def fenced_archive():
    go('cluster')
    gov(4, 'promote', '-y')
    check("a mirror's promotion shows as a fence",
          says('mirror h4 was promoted') and says('fenced', where='section:has(> dl)'))


run(start)
