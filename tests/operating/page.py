"""page.py MOUNT... TMP [CASE...]: as run_actors starts it; $LINK leads to host 4's page.

Things are found as people find them, by their words and roles.
"""
import os
import signal
import subprocess
import sys
import time
import traceback

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from mounts import sync

A, B, C, TMP = sys.argv[1:5]
DIR, LINK = os.environ['DIR'], os.environ['LINK']
SHOTS = os.environ['GOV_BUILD'] + '/screenshots'
VIEWS = ['cluster', 'host/h2', 'files/config', 'files/config/web/nginx.conf?blame', 'changes',
         'locks', 'metrics']
CASES, PROGRAMS = [], []
case = CASES.append


def check(text, got, want=True):
    print('%d\t%s' % (got != want, text))
    if got != want:
        print('#\tgot %.300r, want %.300r; there is %.600r' % (got, want, shown()))


def until(condition, seconds=60):
    """What it returns, once that is something.  The page moves while it is looked at."""
    end = time.monotonic() + seconds
    while True:
        try:
            got = condition()
        except WebDriverException:
            got = None
        if got or time.monotonic() > end:
            return got
        time.sleep(0.1)


def shell(script, host=2, **env):
    at = '%s/%d/gov' % (DIR, host)
    sync(at)
    return subprocess.run(['bash', '-euc', script], cwd=at, check=True, text=True,
                          env={**os.environ, **env}, stdout=subprocess.PIPE).stdout.strip()


def cluster(*args):
    return subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, *args], check=True,
                          text=True, stdout=subprocess.PIPE).stdout.strip()


def fault(host, name, value):
    shell('gov debug fault --state %s/%d/state %s %d' % (DIR, host, name, value), 4)


def start_browser():
    options = webdriver.ChromeOptions()
    for word in ['headless', 'disable-gpu', 'disable-quic', 'no-first-run', 'no-sandbox',
                 'disable-background-networking', 'disable-component-update', 'disable-sync',
                 'disable-dev-shm-usage', 'no-proxy-server', 'hide-scrollbars',
                 'host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
                 'user-data-dir=%s/browser' % TMP]:
        options.add_argument('--' + word)
    return webdriver.Chrome(service=Service('/usr/bin/chromedriver'), options=options)


def look(width, height, scheme='light'):
    browser.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
        'width': width, 'height': height, 'deviceScaleFactor': 1, 'mobile': False})
    browser.execute_cdp_cmd('Emulation.setEmulatedMedia', {'features': [
        {'name': 'prefers-color-scheme', 'value': scheme},
        {'name': 'prefers-reduced-motion', 'value': 'reduce'}]})


def shoot(name):
    browser.save_screenshot('%s/%s.png' % (SHOTS, name))


def shown(where='body'):
    return browser.execute_script('return document.querySelector(arguments[0]).innerText', where)


def says(*words, where='body'):
    return bool(until(lambda: all(word in shown(where) for word in words)))


def press(words, within=''):
    """The first link or button that begins with them."""
    path = '%s//*[self::a or self::button][starts-with(normalize-space(), "%s")]' % (within, words)
    assert until(lambda: browser.find_element(By.XPATH, path).click() or True), words


def type_in(name, text):
    until(lambda: browser.find_element(By.NAME, name)).send_keys(text)


def go(view):
    browser.execute_script('location.hash = arguments[0]', '#/' + view)
    until(lambda: browser.execute_script('''return document.querySelector('main section') &&
        !document.querySelector('main').innerText.includes('Loading…')'''))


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
    check('and instances below their hosts', until(lambda: 'web/web5' in browser.find_element(
        By.CSS_SELECTOR, '.card[href$="h5"]').get_attribute('textContent')))


@case
def who_lags():
    fault(5, 'replay_delay_ms', 200000)
    shell('touch config/late1 config/late2 config/late3')
    check('who lags and why is the first thing said', says('h5 is', 'to its kernel',
                                                           where='#health'))
    check('and is marked in the picture', until(lambda: cards('.late')), ['h5'])
    look(1100, 600)
    until(lambda: browser.execute_script(
        'return document.querySelector(".picture").viewBox.baseVal.width < 1100'))
    shoot('cluster')
    look(1280, 900)
    fault(5, 'replay_delay_ms', 0)
    shell('rm config/late*')
    check('until it is over', says('Healthy', where='#health'))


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
    type_in('why', 'too quick')
    shoot('put-back')
    press('Roll back', '//dialog')
    check('it is put back', says('was restored to') and shell(
        'tail -n 1 config/web/nginx.conf', 5), 'timeout 30;')
    check('and gov log says why', 'too quick' in shell('gov log -n 1 config/web', 5))
    cluster('start', leader)
    fault(4, 'simulated_hosts', 0)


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
    go('locks')
    press('Break')
    press('Break the lock', '//dialog')
    check('it breaks a lock', says('Held by: flock (process %d) on h4' % PROGRAMS[1].pid))
    go('cluster')
    shell('echo old > config/tried; echo new | gov put --confirm 1h config/tried 2> /dev/null')
    check('it counts down for what is to go back', says('will be rolled back in'))
    press('Roll back')
    press('Roll back', '//dialog')
    check('and takes that back', says('is rolled back') and shell('cat config/tried'), 'old')
    press('Wait for all hosts')
    press('Wait', '//dialog')
    check('and waits for all hosts', says('All running hosts have reached'))


@case
def text_stays_text():
    markup = '<img src=x onerror="document.title=1"><b>bold'
    shell('mkdir config/odd; cd config/odd; echo "$M" > "$M"; echo 1 > $\'\\xff%20#?\'',
          M=markup, GOV_MESSAGE=markup, SUDO_USER='<b>eve')
    for view in 'files/config/odd', 'changes':
        go(view)
        check('markup is text in ' + view, says(markup) and browser.find_elements(
            By.CSS_SELECTOR, 'main img, main b'), [])
    go('files/config/odd')
    press('<img')
    check('and in a file', says(markup, where='pre'))
    go('files/config/odd')
    press('?%20#?')
    check('a name that is no UTF-8 leads to its file', says('1', where='pre'))


@case
def many_files():
    shell('''mkdir config/many; for part in 1 2 3 4; do
        mkdir "$T/$part"; (cd "$T/$part"; seq -f "f$part-%g" 2500 | xargs touch)
        gov apply "$T/$part" config/many > /dev/null; done''', 4, T=TMP)
    go('files/config/many')
    check('of 10,000 names the first are shown', says('200 of 10,000 entries'))
    browser.find_element(By.CSS_SELECTOR, 'input[type=search]').send_keys('f3-2499')
    check('and a filter finds any', until(lambda: len(browser.find_elements(
        By.CSS_SELECTOR, 'tbody tr')) == 1 and 'f3-2499' in shown('tbody')))


@case
def for_everybody():
    look(360, 740, 'dark')
    for view in VIEWS:
        go(view)
        check('%s fits into 360 px' % view, until(lambda: browser.execute_script(
            'return document.documentElement.scrollWidth <= 360'), 10))
        nameless = [node['role']['value'] for node in browser.execute_cdp_cmd(
            'Accessibility.getFullAXTree', {})['nodes'] if not node['ignored'] and
            node['role']['value'] in ('button', 'link', 'searchbox', 'table', 'image') and
            not node.get('name', {}).get('value')]
        check('and a screen reader has a name for all in it', nameless, [])
        shoot('360-' + view.split('/')[0])
    look(1280, 900)
    go('cluster')
    browser.find_element(By.CSS_SELECTOR, 'nav a').send_keys(Keys.TAB)
    browser.switch_to.active_element.send_keys(Keys.ENTER)
    check('the keyboard leads to the tree', says('config/', 'locks/'))
    revision = shown('header')
    shell('echo $$ > config/first')
    check('and its place stays while the page moves', until(
        lambda: shown('header') != revision) and browser.switch_to.active_element.text, 'Files')


@case
def own_host_fails():
    check('nothing went wrong in the page, and it asked nobody else', [
        line['message'] for line in browser.get_log('browser') if line['level'] == 'SEVERE'], [])
    cluster('kill', '4')
    check('it says when it is not live', says('Not live', 'Last update:'))
    subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, 'start', '4'], check=True,
                   stdout=subprocess.DEVNULL)
    check('and goes on by itself', until(lambda: 'Not live' not in shown('#health')))


signal.signal(signal.SIGTERM, lambda *args: sys.exit(1))
os.makedirs(SHOTS, exist_ok=True)
browser = start_browser()
try:
    look(1280, 900)
    set_scene()
    for one in [logs_in] + [c for c in CASES if c.__name__ in sys.argv[5:] or not sys.argv[5:]]:
        try:
            one()
        except Exception:
            print('\n'.join('#\t' + line for line in traceback.format_exc().splitlines()))
            check(one.__name__ + ' comes to its end', False)
    print('done')
finally:
    for program in PROGRAMS:
        program.kill()
    browser.quit()
