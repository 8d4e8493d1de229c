"""The browser side of page_incident_long.t."""
import contextlib
import fcntl
import os
import re
import threading

from client import Api
from page_driver import (DIR, URL, browser, case, check, go, inspect, log_in, press, run,
                         says, shell, submit, type_in)

MOUNT = DIR + '/1/gov'
finished = threading.Event()


def follow(guide, pattern):
    """Runs the guide's matching commands, with the group "staff" for "ops"."""
    with open(f'{os.environ["GOV_SRC"]}/docs/{guide}', encoding='utf-8') as f:
        commands = re.findall(pattern, f.read(), re.M)
    assert commands, (guide, pattern)
    for command in commands:
        command = re.sub(r'\bops\b', 'staff', command.strip()).replace(' /gov/', f' {MOUNT}/')
        if password := re.fullmatch(r'gov account add (\w+)(?!.*--no-password).*', command):
            command += f' <<< {password[1]}-password'
        output = shell(command)
    return output


def developer():
    api = Api(URL)
    return Api(URL, api.post('login', account='developer', password='developer-password')['token'])


def keep_validator_busy(api):
    while not finished.is_set():
        with contextlib.suppress(OSError):  # the cluster stops first
            api.call('PUT', 'files/config/shop/slow/large', 'x' * 100000, dry_run=True)


def set_scene():
    shell(f'''mkdir -p config/shop/slow {DIR}/1/checks
        printf '#!/bin/sh\\nexec sleep 9\\n' > {DIR}/1/checks/slow; chmod 755 {DIR}/1/checks/slow
        setfattr -n gov.check -v slow config/shop/slow''')
    follow('teams.md', r'^ +(?:gov account add|chmod|gov access) .*')
    follow('services.md', r'^install -d -o www-data .*')
    shell('gov ttl status/web 1h; touch status/web/a locks/web/leader')
    threading.Thread(target=keep_validator_busy, args=[developer()], daemon=True).start()
    browser.get(URL)
    log_in('oncall')


@case
def guide_tokens():
    shell('(umask 077; echo secret > config/private)')
    scraper = Api(URL, follow('monitoring.md', r'gov token create prometheus[^`]*'))
    check('the token of monitoring.md reads metrics, but no file',
          [scraper.call('GET', route).status for route in ('metrics', 'files/config/private')],
          [200, 403])
    follow('http-api.md', r'^(?:gov account add|mkdir|chmod|gov access) .*')
    ci = Api(URL, follow('http-api.md', r'gov token create ci[^)]*'))
    ci.put('config/app/workers', '8')
    shell('setfattr -n gov.approve -v 1 config/app')
    check('the token of http-api.md writes, but cannot remove the approval rule',
          ci.call('POST', 'changes', {'break_glass': True, 'message': 'test', 'changes': [
              {'path': 'config/app', 'attributes': {'gov.approve': None}}]}).status, 403)


@case
def disable():
    go('services/web')
    press('Disable', '//tr')
    type_in('message', 'INC-8')
    check("the operator disables www-data's instance", submit('Disable') or says('Disabled (1)'))


@case
def restore():
    api = developer()
    api.put('config/shop/mail/template', 'port: 25\n')
    # A file that one user creates and deletes within two seconds is listed as temporary.
    shell('cp -a config/shop/mail/template config/shop/mail/smtp.yaml')
    api.must('DELETE', 'files/config/shop/mail/smtp.yaml')
    go('changes')
    press('Roll back', '//main')
    check("the operator restores a teammate's deleted file",
          submit('Roll back') or shell('cat config/shop/mail/smtp.yaml'), 'port: 25')
    check('and the teammate can still edit it',
          api.call('PUT', 'files/config/shop/mail/smtp.yaml', 'port: 587\n').status, 200)


@case
def freeze():
    go('files/locks')
    press('Freeze')
    type_in('why', 'INC-8')
    check("the operator freezes root's directory", submit('Freeze') or says('INC-8'))
    press('Thaw')
    check('and thaws it', submit('Thaw'), '')


@case
def break_lock():
    lock = os.open(MOUNT + '/locks/web/leader', os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    go('locks')
    press('Break')
    check("the operator breaks root's lock",
          submit('Break the lock') or shell('flock -n locks/web/leader echo free'), 'free')
    paused = os.open(MOUNT + '/locks/web/leader', os.O_RDONLY)
    fcntl.flock(paused, fcntl.LOCK_EX)
    fcntl.ioctl(paused, 2 << 30 | 8 << 16 | ord('g') << 8 | 3, bytes(8))  # GOVFS_IOC_LEASE
    browser.refresh()
    press('Break')
    press('Break the lock', '//dialog')
    check('L7: the console waits for a holder that counts on its lock', says('Waiting up to'))
    press('Cancel', '//dialog')
    check('and lists the lock as broken', says('broken, waiting for its release'))
    press('Break')
    browser.find_element('name', 'force').click()
    check('L7: force frees the lock',
          submit('Break the lock') or shell('flock -n locks/web/leader echo free'), 'free')


@case
def review():
    shell('''mkdir -p nacos/config/public/G; cd nacos/config/public/G
        chgrp staff .; chmod 2770 .; umask 007; printf 'a\\xd5\\xc5\\nb\\n' > f''')
    api, path = developer(), 'nacos/config/public/G/f'
    rev = api.put(path, b'a\xc0\xee\nb\xe2\x80\x8b\n', confirm_s=3600)
    go('changes')
    press('Diff', '//main')
    check('a diff shows legacy bytes and invisible characters',
          says('aÕÅ', 'aÀî', 'b‹200b›', where='dialog'))
    inspect('diff-bytes')
    press('Close', '//dialog')
    go('files/' + path)
    check("a private file shows its teammate's timed rollback", says('will be rolled back in'))
    inspect('timed-rollback')
    press('Roll back…')
    type_in('version', str(rev - 1))
    press('Preview', '//dialog')
    check("a gateway's file gets no rollout",
          says('cannot be a rollout', 'beta release', where='dialog'))
    inspect('rollout-warning')
    press('Cancel', '//dialog')


run(set_scene)
finished.set()
