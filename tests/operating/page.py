"""The browser side of page.t; $LINK leads to host 4's console."""
import os
import subprocess

from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from page_driver import (DIR, LINK, TMP, browser, case, check, cluster, fault, find, go, inspect,
                         look, press, run, says, shell, shoot, shown, type_in, until)

VIEWS = ['cluster', 'hosts', 'host/h2', 'files/config', 'files/config/web/nginx.conf?blame',
         'changes', 'locks', 'alarms', 'metrics']
PROGRAMS = []


def cards(kind):
    return browser.execute_script('''return [...document.querySelectorAll(arguments[0])]
        .map((card) => card.querySelector('.name').textContent)''', '.picture .card' + kind)


def set_scene():
    shell('mkdir config/web status/web; gov ttl status/web 1h; touch locks/deploy')
    until(lambda: shell('echo $$ > config/first; gov log config/first | grep bash || :'))
    shell('printf "workers 4;\\ntimeout 30;\\n" > config/web/nginx.conf', SUDO_USER='anna')
    shell('sed -i s/30/3/ config/web/nginx.conf', 3, SUDO_USER='bert', GOV_MESSAGE='be quicker')
    for host in range(1, 6):
        shell('echo up > status/web/web%d' % host, host)
    for host in 5, 4:
        PROGRAMS.append(subprocess.Popen(
            ['flock', '--no-fork', '%s/%d/gov/locks/deploy' % (DIR, host), 'sleep', '900']))
        until(lambda: 'host=h%d' % host in shell('cat .gov/locks/locks/deploy 2>&1 || :'))


def logs_in():
    browser.get(LINK.split('#')[0])
    check('without a login there is only the question for one', says('Log in', 'gov web'))
    browser.get(LINK)
    check('the link logs in', says('5 of 5 hosts are up and in sync'))
    check('its code leaves the address', 'login' in browser.current_url, False)
    check('the picture has who leads', cards('.leads'), ['h' + cluster('leader')])
    check('and instances below their hosts', until(lambda: '1 × web' in browser.find_element(
        By.CSS_SELECTOR, '.card[href$="h5"]').get_attribute('textContent')))


@case
def who_lags():
    fault(5, 'replay_hold', 1)
    shell('touch config/late1 config/late2 config/late3')
    check('who lags and why is the first thing said', says('h5 is', 'to its kernel',
                                                           where='#health'))
    check('and is marked in the picture', until(lambda: cards('.late')), ['h5'])
    fault(5, 'replay_hold', 0)
    shell('rm config/late*')
    check('until it is over', says('Healthy', where='#health'))


def misleading_edges():
    """Returns the hosts whose edge does not start at their upstream, or touches a third card."""
    return browser.execute_async_script('''
        const done = arguments[0], headers = {'X-Govfs-CSRF': localStorage['govfs-csrf /']};
        fetch('api/v1/snapshot', {headers}).then((r) => r.json()).then(({hosts, leader}) => {
            const upstream = new Map(hosts.map((h) => [h.host, h.feeder ?? leader]));
            const shapes = [...document.querySelectorAll('.card, .box')].map((shape) => ({
                hosts: [shape, ...shape.querySelectorAll('a')].filter((a) => a.href)
                    .map((a) => a.href.baseVal.split('/').at(-1)),
                box: shape.querySelector('rect').getBoundingClientRect()}));
            const wrong = new Set(hosts.map((h) => h.host).filter((host) => host !== leader));
            for (const edge of document.querySelectorAll('.edge')) {
                const touched = new Set(), length = edge.getTotalLength();
                for (let i = 0; i <= 200; i++) {
                    const {x, y} = edge.getPointAtLength(length * i / 200)
                        .matrixTransform(edge.getScreenCTM());
                    shapes.filter(({box}) => x > box.left - 1 && x < box.right + 1 &&
                        y > box.top - 1 && y < box.bottom + 1).forEach((s) => touched.add(s));
                }
                const [from, to, third] = touched;
                for (const host of to && !third ? to.hosts : [])
                    if (from.hosts[0] === upstream.get(host)) wrong.delete(host);
            }
            done([...wrong]);
        });''')


@case
def forty_hosts():
    fault(4, 'simulated_hosts', 35)
    go('cluster')
    assert until(lambda: len(find('.picture circle')) == 40)
    inspect('40-hosts')
    for width in 1280, 700, 360:
        look(width, 740)
        until(lambda: not misleading_edges())
        check('at %d px, each edge joins only a host and its upstream' % width,
              misleading_edges(), [])
    check('on a phone, menu and warning take less than a sixth of the screen',
          says('Warning', where='#health') and find('main')[0].location['y'] < 740 / 6)
    find('header [aria-label=Menu]')[0].click()
    shoot('menu-phone')
    press('Hosts', '//aside')
    check('the menu leads to a view, and closes', until(
        lambda: shown('h1') == 'Hosts' and not find('aside')[0].is_displayed()))
    look(1280, 900)
    fault(4, 'simulated_hosts', 0)


@case
def at_night():
    """200 hosts, and the leader is killed meanwhile."""
    fault(4, 'simulated_hosts', 195)
    go('cluster')
    check('of 200 hosts the one that lags is named, with why', says('sim131', 'disk is slow'))
    check('all are in the picture', len(browser.find_elements(
        By.CSS_SELECTOR, '.picture circle')), 200)
    leader = cluster('leader')
    cluster('kill', leader)
    check('the picture shows the next leader, and who is down', until(
        lambda: cards('.down') == ['h' + leader] and len(cards('.leads')) == 1))
    look(1400, 1100, 'dark')
    shoot('200-hosts')
    look(1280, 900)
    press('Locks')
    check('who holds a lock, and who waits', says(
        '/locks/deploy', 'Held by: flock (process %d) on h5' % PROGRAMS[0].pid, 'Waiting: flock'))
    shoot('locks')
    press('Changes')
    check('who has changed a file, and why', says('bert (root) on h3, using sed', 'be quicker'))
    shoot('changes')
    press('Roll back', '//li[contains(., "be quicker")]')
    check('what putting it back will change', says('-timeout 3;', '+timeout 30;', where='dialog'))
    type_in('message', 'too quick')
    shoot('put-back')
    press('Roll back', '//dialog')
    check('it is put back', says('Committed as revision') and shell(
        'tail -n 1 config/web/nginx.conf', 5), 'timeout 30;')
    check('and gov log says why', 'too quick' in shell('gov log -n 1 config/web', 5))
    go('alarms')
    check('the alarm is in the history', says('host-down', 'active', where='table'))
    cluster('start', leader)
    fault(4, 'simulated_hosts', 0)
    check('and stays there after it ends', says('No active alarms', 'host-down'))


@case
def steers():
    go('files/config/web')
    press('Freeze')
    type_in('why', 'release night' + Keys.ENTER)
    check('it freezes', says('is frozen') and 'release night' in shell(
        'touch config/web/x 2> /dev/null || gov why config/web/x'))
    press('Thaw')
    press('Thaw', '//dialog')
    check('and thaws', says('can be changed again') and shell('touch config/web/x'), '')
    shell('mkdir config/held; setfattr -n gov.freeze -v "2020-01-01 - 2090-01-01" config/held')
    go('locks')
    check('an active freeze window is listed', says('freeze window', '/config/held'))
    press('Break')
    press('Break the lock', '//dialog')
    check('it breaks a lock', says('Held by: flock (process %d) on h4' % PROGRAMS[1].pid))
    go('cluster')
    shell('echo old > config/tried; echo new | gov put --confirm 1h config/tried 2> /dev/null')
    check('it counts down for what is to go back', says('will be rolled back in'))
    press('Roll back')
    press('Roll back', '//dialog')
    check('and takes that back', says('is rolled back') and shell('cat config/tried'), 'old')
    go('hosts')
    press('Wait for all hosts')
    press('Wait', '//dialog')
    check('and waits for all hosts', says('All running hosts have reached'))


@case
def text_stays_text():
    markup = '<img src=x onerror="document.title=1"><b>bold'
    shell('mkdir config/odd; cd config/odd; echo "$M" > "$M"; echo ok > $\'\\xff%20#?\'',
          M=markup, GOV_MESSAGE=markup, SUDO_USER='<b>eve')
    for view in 'files/config/odd', 'changes', 'search?&q=onerror':
        go(view)
        check('markup is text in ' + view, says(markup) and browser.find_elements(
            By.CSS_SELECTOR, 'main img, main b'), [])
    go('files/config/odd')
    press('<img')
    check('and in a file', says(markup, where='.CodeMirror'))
    go('files/config/odd')
    press('?%20#?')
    check('a name that is no UTF-8 leads to its file', says('ok', where='.CodeMirror'))


@case
def many_files():
    shell('''mkdir config/many; for part in 1 2 3 4; do
        mkdir "$T/$part"; (cd "$T/$part"; seq -f "f$part-%g" 2500 | xargs touch)
        gov apply "$T/$part" config/many > /dev/null; done''', 4, T=TMP)
    go('files/config/many')
    check('of 10,000 names one page is shown', says('Page 1') and len(find('tbody tr')), 200)
    first = shown('tbody tr')
    press('Next')
    check('and then the next', says('Page 2') and shown('tbody tr') != first)
    find('main input[type=search]')[0].send_keys('f3-2499')
    check('and a filter finds any', says('1 result', 'config/many/f3-2499'))


@case
def for_everybody():
    for view in VIEWS:
        go(view)
        inspect(view.split('?')[-1].split('/')[0])
    go('cluster')
    browser.find_element(By.CSS_SELECTOR, 'nav a').send_keys(Keys.TAB, Keys.TAB)
    browser.switch_to.active_element.send_keys(Keys.ENTER)
    check('the keyboard leads to the tree', says('config/', 'locks/'))
    revision = shown('.origin')
    shell('echo $$ > config/first')
    check('and its place stays while the page moves', until(
        lambda: shown('.origin') != revision) and browser.switch_to.active_element.text, 'Files')


@case
def own_host_fails():
    cluster('kill', '4')
    check('it says when it is not live', says('Not live', 'Last update:'))
    subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, 'start', '4'], check=True,
                   stdout=subprocess.DEVNULL)
    check('and goes on by itself', until(lambda: 'Not live' not in shown('#health')))


try:
    run(set_scene, logs_in)
finally:
    for program in PROGRAMS:
        program.kill()
