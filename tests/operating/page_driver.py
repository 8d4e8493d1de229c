"""Drives Chromium for the page*.py scripts, which run_actors starts with MOUNT... TMP [CASE...].

PAGE_BROWSER=firefox selects Firefox, without the checks that need Chromium's protocol.
$LINK is a login link.  Elements are found as people find them, by their words and roles.
"""
import json
import os
import signal
import subprocess
import sys
import time
import traceback
import urllib.error
import urllib.request

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

import page_firefox
from mounts import sync

TMP = sys.argv[4]
DIR, LINK = os.environ['DIR'], os.environ['LINK']
SHOTS = os.environ['GOV_BUILD'] + '/screenshots'
URL = LINK.split('#')[0]
IS_FIREFOX = os.environ.get('PAGE_BROWSER') == 'firefox'
CASES = []
case = CASES.append


def check(text, got, want=True):
    print('%d\t%s' % (got != want, text), flush=True)
    if got != want:
        print('#\tgot %.300r, want %.300r; there is %.600r' % (got, want, shown(
            'dialog' if find('dialog[open]') else 'main')))


def until(condition, seconds=int(os.environ.get('PAGE_TIMEOUT', 60))):
    """Returns the first true result.  An element can be redrawn while it is examined."""
    end = time.monotonic() + seconds
    while True:
        try:
            got = condition()
        except WebDriverException:
            got = None
        if got or time.monotonic() > end:
            return got
        time.sleep(0.1)


def shell(script, host=1, **env):
    at = '%s/%d/gov' % (DIR, host)
    sync(at)
    done = subprocess.run(['bash', '-euc', script], cwd=at, check=False, text=True,
                          env={**os.environ, **env}, capture_output=True)
    if done.returncode != 0:
        raise RuntimeError(f'exit status {done.returncode} on h{host}:\n{done.stderr}')
    return done.stdout.strip()


def cluster(*args):
    return subprocess.run([os.environ['GOV_SRC'] + '/examples/cluster', DIR, *args], check=True,
                          text=True, stdout=subprocess.PIPE).stdout.strip()


def fault(host, name, value):
    shell('gov debug fault --state %s/%d/state %s %d' % (DIR, host, name, value), 4)


def whoami(headers):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        return json.load(opener.open(urllib.request.Request(URL + 'api/v1/whoami', None, headers)))
    except urllib.error.HTTPError as error:
        return error.code


def start_browser():
    if IS_FIREFOX:
        return page_firefox.start(TMP + '/browser')
    options = webdriver.ChromeOptions()
    for word in ['headless', 'disable-gpu', 'disable-quic', 'no-first-run',
                 'disable-background-networking', 'disable-component-update', 'disable-sync',
                 'disable-dev-shm-usage', 'no-proxy-server', 'hide-scrollbars',
                 'host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
                 'user-data-dir=%s/browser' % TMP]:
        options.add_argument('--' + word)
    if os.geteuid() == 0:  # Chromium refuses to start its sandbox as root
        options.add_argument('--no-sandbox')
    options.add_experimental_option('prefs', {'download.default_directory': TMP})
    return webdriver.Chrome(service=Service('/usr/bin/chromedriver'), options=options)


def look(width, height, scheme='light'):
    if IS_FIREFOX:
        browser.set_window_size(width, height)
        return
    browser.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
        'width': width, 'height': height, 'deviceScaleFactor': 1, 'mobile': False})
    browser.execute_cdp_cmd('Emulation.setEmulatedMedia', {'features': [
        {'name': 'prefers-color-scheme', 'value': scheme},
        {'name': 'prefers-reduced-motion', 'value': 'reduce'}]})


def shoot(name):
    browser.execute_async_script('requestAnimationFrame(() => setTimeout(arguments[0]))')
    browser.save_screenshot('%s/%s.png' % (SHOTS, name))


def shown(where='body'):
    return browser.execute_script(
        'return document.querySelector(arguments[0])?.innerText ?? ""', where)


def says(*words, where='body', **timeout):
    return bool(until(lambda: all(word in shown(where) for word in words), **timeout))


def press(words, within=''):
    """Clicks the first link or button whose text starts with the words."""
    path = '%s//*[self::a or self::button][starts-with(normalize-space(), "%s")]' % (within, words)
    assert until(lambda: browser.find_element(By.XPATH, path).click() or True), words


def type_in(name, text):
    field = until(lambda: browser.find_element(By.NAME, name))
    field.clear()
    field.send_keys(text)


def go(view):
    browser.execute_async_script('location.hash = arguments[0]; setTimeout(arguments[1])',
                                 '#/' + view)
    until(lambda: browser.execute_script('''return document.querySelector('main section') &&
        !document.querySelector('main').innerText.includes('Loading…')'''))


def find(selector):
    return browser.find_elements(By.CSS_SELECTOR, selector)


def choose(name, value):
    until(lambda: find('[name=%s] [value="%s"]' % (name, value)))[0].click()


def submit(verb):
    """Presses the dialog's button.  Returns its error message, or '' if the dialog closed."""
    press(verb, '//dialog')
    until(lambda: not find('dialog[open]') or shown('dialog [role=alert]'))
    return shown('dialog [role=alert]') if find('dialog[open]') else ''


def says_acl(text, where='body'):
    """Opens each "ACL as text", which must have been closed."""
    summaries = until(lambda: find(where + ' details:not([open]) summary'))
    was_shown = text in shown(where)
    for summary in summaries:
        summary.click()
    return not was_shown and says(text, where=where)


def log_in(account, password=None):
    if find('header button'):
        press('Log out')
    type_in('account', account)
    type_in('password', (password or account + '-password') + Keys.ENTER)
    assert says(account, where='header')


def replace(old, new):
    """Selects text in the editor, and types over it."""
    assert until(lambda: browser.execute_script('''
        const editor = document.querySelector('.editable .CodeMirror').CodeMirror;
        const at = editor.getValue().indexOf(arguments[0]);
        editor.focus();
        editor.setSelection(editor.posFromIndex(at), editor.posFromIndex(at + arguments[0].length));
        return at >= 0''', old)), old
    for keys in new.split(Keys.NULL):  # Firefox releases Ctrl only at the end of a call
        browser.switch_to.active_element.send_keys(keys)


def broken_words():
    """Returns the ordinary words that span two lines.  Paths and contents may wrap anywhere."""
    return browser.execute_script('''
        const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), broken = [];
        for (let text; text = texts.nextNode();) {
            if (text.parentElement.closest('h1, .path, .code, .diff-line, .CodeMirror')) continue;
            for (const {0: word, index} of text.data.matchAll(/(?<!\\S)[A-Za-z]{2,16}(?!\\S)/g)) {
                const range = new Range();
                range.setStart(text, index);
                range.setEnd(text, index + word.length);
                if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1)
                    broken.push(word);
            }
        }
        return broken;''')


def inspect(name):
    """Checks the view on a phone and for a screen reader.  SCREENSHOTS=1 saves three pictures."""
    if IS_FIREFOX:
        return
    for suffix, *screen in [('', 1280, 800), ('-dark', 1280, 800, 'dark'), ('-phone', 360, 740)]:
        if os.environ.get('SCREENSHOTS'):
            look(*screen)
            shoot(name + suffix)
    look(360, 740)
    fits = until(lambda: browser.execute_script(
        'return document.documentElement.scrollWidth <= 360'))
    nameless = [node['role']['value'] for node in browser.execute_cdp_cmd(
        'Accessibility.getFullAXTree', {})['nodes'] if not node['ignored'] and
        node['role']['value'] in ('button', 'link', 'searchbox', 'textbox', 'combobox', 'table',
                                  'image') and not node.get('name', {}).get('value')]
    check('%s fits into 360 px with whole words, and its controls have names' % name,
          (fits, broken_words(), nameless), (True, [], []))
    look(1280, 900)


def check_log():
    # Chromium also logs each refusal by the API, such as the 401 before a login.
    check('there was no script error, missing asset or request to another server', [
        line['message'] for line in browser.get_log('browser') if line['level'] == 'SEVERE' and
        not (line['source'] == 'network' and '/api/v1/' in line['message'])], [])


def run(*setup):
    signal.signal(signal.SIGTERM, lambda *args: sys.exit(1))
    os.makedirs(SHOTS, exist_ok=True)
    with browser:
        look(1280, 900)
        for one in [*setup, *(c for c in CASES if c.__name__ in sys.argv[5:] or not sys.argv[5:])]:
            try:
                one()
            except Exception:
                print('\n'.join('#\t' + line for line in traceback.format_exc().splitlines()))
                check(one.__name__ + ' completes', False)
                browser.execute_script('document.querySelector("dialog")?.close()')
        if not IS_FIREFOX:
            check_log()
    print('done')


browser = start_browser()
