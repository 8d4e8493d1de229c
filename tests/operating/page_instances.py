"""The browser side of page_instances_long.t."""
from page_driver import (URL, browser, case, check, find, go, log_in, press, run, says, shell,
                         submit, type_in)


def set_scene():
    shell('''mkdir status/web; gov ttl status/web 1h; touch status/web/a; chown 2001 status/web
        setfattr -n gov.freeze -v Mon-Sun status/web''')
    browser.get(URL)
    log_in('anna')


@case
def freeze_window():
    go('services/web')
    press('Disable', '//tr')
    type_in('message', 'INC-8')
    check('R2: a freeze window refuses the change', 'freeze window' in submit('Disable'))
    find('[name=break_glass]')[0].click()
    check("R3: the directory's owner can bypass it", submit('Disable') or says('Disabled (1)'))


@case
def labels():
    shell('''mkdir status/api; gov ttl status/api 1h; cd status/api
        echo 10.0.0.1:80 zone=a canary > one; echo 10.0.0.2:80 zone=ab > two; echo x > odd''')
    go('services/api')
    check('an ignored word is shown', says('ignored: canary'))
    check('so is an instance without an address', says('no address'))
    find('[aria-label="Filter instances"]')[0].send_keys('zone=a')
    check('the filter selects by whole labels', says('10.0.0.1:80') and len(find('tbody tr')) == 1)


@case
def whole_host():
    shell('''setfattr -x gov.freeze status/web; touch status/api/$(printf %0250d 0)
        gov account add olga --operator --uid 2002 --mount . <<< olga-password''')
    log_in('olga')
    go('host/h1')
    press('Disable instances')
    check('an instance that cannot be disabled is named',
          'status/api/000' in submit('Disable instances'))
    check('the others are disabled', shell('ls -A status/api | grep -c disabled'), '3')
    press('Cancel', '//dialog')
    press('Enable instances')
    check('and enabled', submit('Enable instances') or shell('find status/api -name ".*"'), '')


run(set_scene)
