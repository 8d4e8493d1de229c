"""The browser side of page_reloaders_long.t."""
import subprocess

from page_driver import (DIR, URL, browser, case, check, choose, go, inspect, log_in, press,
                         replace, run, says, shell, submit, type_in)

BAD = 'lisen <b>81</b>;'


def set_scene():
    browser.get(URL)
    log_in('anna')


def roll_out(content):
    go('rollouts/' + shell(f'''echo '{content}' > {DIR}/new
        gov rollout config/web/site.conf {DIR}/new --rings host=h2,all --manual --detach \
            -m 'change the port' > /dev/null || [ $? = 1 ]
        gov rollout --status --json config/web | jq .id'''))


@case
def rollouts():
    roll_out('listen 81;')
    check('a rollout shows who has loaded it', says('Loaded by 1 of 3 reloaders', 'later ring'))
    inspect('reloaders-rollout')
    shell('gov rollout --abort config/web')
    roll_out(BAD)
    check('a rollback shows the message as text', says('on h2 failed', BAD, 'Loaded by 3 of 3'))
    inspect('reloaders-rollback')


@case
def new_and_deleted_files():
    go('rollouts/' + shell(f'''mkdir -p config/app/old.d {DIR}/app/new.d
        echo obsolete > config/app/old.d/f && chown -R 2001:2001 config/app
        echo fresh > {DIR}/app/new.d/f && ln -s new.d/f {DIR}/app/link
        gov rollout --delete config/app {DIR}/app --rings host=h2,all --manual --detach > /dev/null
        gov rollout --status --json config/app | jq .id'''))
    check('a rollout shows new and deleted files', says('fresh', 'obsolete', 'app/link'))
    check("the directory's owner may steer it", says('Abort', 'Promote'))
    inspect('rollout-delete')
    shell('gov rollout --finish config/app && chown -hR 2001:2001 config/app')
    press('Roll back')
    check('and undo it', says('fresh', 'obsolete', where='dialog'))
    press('Cancel')


@case
def canary_without_reloader():
    site = shell('mkdir config/lone && echo one > config/lone/f && chown -R 2001 config/lone\n'
                 'realpath config/lone/f')
    with subprocess.Popen(['gov', 'reload', '--name', 'lone', site, '--', 'true']) as reloader:
        try:
            go('files/config/lone/f?reloaders')
            assert says('Loaded by 1 of 1')
            go('edit/config/lone/f')
            replace('one', 'two')
            press('Review and save')
            choose('delivery', 'rollout')
            type_in('rings', 'host=h2,all')
            check('the dialog warns of a first ring without a reloader',
                  'does not test this change' in submit('Start rollout'))
            check('before the start', 'config/lone' not in shell('gov rollout --status'))
            press('Start rollout', '//dialog')
            check('which is still possible', says('Abort', 'does not test this change'))
            shell('gov rollout --abort config/lone')
        finally:
            reloader.terminate()


@case
def files():
    shell(f"echo '{BAD}' > config/web/site.conf")
    go('files/config/web/site.conf')
    check('a file warns of failed reloaders', says('3 reloaders of this file failed'))
    press('3 reloaders')
    check('its tab has the messages', says('Loaded by 0 of 3 reloaders', 'check failed', BAD))
    inspect('reloaders-file')
    shell('install -m 600 /dev/null config/web/key')
    check('S1: unless they could quote a private file', says('files that you cannot read'))


run(set_scene)
