"""The browser side of page_instances_long.t."""
import os
import subprocess

import etcd_client
import zk

from page_driver import (URL, browser, case, check, find, go, log_in, press, run, says, shell,
                         shown, submit, type_in)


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
    go('services')
    check('the list of services counts those without an address', says('1 without an address'))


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
    shell('''rm status/api/000*; mkdir -p nacos/naming/public/G/far
        touch nacos/naming/public/G/far/192.0.2.9:80@C''')
    press('Disable instances')
    press('Disable instances', '//dialog')
    check('a Nacos client that runs elsewhere is named',
          says('did not disable 1 Nacos instance', '192.0.2.9:80@C'))
    press('Close', '//dialog')
    press('Enable instances')
    submit('Enable instances')


@case
def gateways():
    shell('gov account add admin --uid 0 <<< admin-password')
    log_in('admin')
    znodes = zk.Client(os.environ['ZOOKEEPER'])
    for path in '/services', '/services/cart':
        znodes.create(path)
    znodes.create('/services/cart/z1', b'zone=zk', mode=zk.EPHEMERAL)
    etcd = etcd_client.Client(os.environ['ETCD'])
    etcd.put(b'/services/pay/e1', b'zone=etcd', lease=etcd.call('lease/grant', TTL=3600)['ID'])
    subprocess.run(['curl', '-fsS', '--noproxy', '*', '-o', os.devnull, '-d',
                    'serviceName=mail&ip=192.0.2.1&port=25&ephemeral=false&metadata=zone%3Dnacos',
                    f'http://{os.environ["NACOS"]}/nacos/v1/ns/instance'], check=True)
    for service, instance, may_disable in [('zk:services/cart', 'z1', False),
                                           ('etcd:services/pay', 'e1', False),
                                           ('nacos:public/DEFAULT_GROUP/mail', '192.0.2.1', True)]:
        go('services')
        press(service)
        check(f'{service} shows its instance, and Disable only if its consumers know that flag',
              (says('Up (1)', instance, 'zone') and service.split(':')[0] in shown('table'),
               bool(find('td button'))), (True, may_disable))


run(set_scene)
