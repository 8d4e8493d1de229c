"""The browser side of page_actions.t; started by run_actors."""
import os
import signal
import subprocess
import sys
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

FILE = Path(sys.argv[1], 'config/f')


def check(text, got, want):
    print('%d\t%s' % (got != want, text))


def until(condition):
    return WebDriverWait(browser, 60, 0.1, [WebDriverException]).until(lambda _: condition())


def click(selector, label=''):
    def attempt():
        return any(label in button.text and button.click() is None
                   for button in browser.find_elements(By.CSS_SELECTOR, selector))
    until(attempt)


def text(selector):
    return browser.find_element(By.CSS_SELECTOR, selector).text


def preview():
    FILE.write_text('good\n')
    FILE.write_text('bad\n')
    click('.bar button', 'earlier version')
    click('dialog button.primary')
    until(lambda: 'good' in text('dialog .added'))


def confirm():
    """Returns the dialog's error message, or '' if the dialog closed."""
    click('dialog button.primary')
    until(lambda: not text('dialog') or text('dialog .problem'))
    return text('dialog .problem')


def restore_runs():
    pattern = '^gov restore .*%s$' % FILE
    return subprocess.run(['pgrep', '-f', pattern], stdout=subprocess.DEVNULL).returncode == 0


def test_rollback():
    preview()
    check('a previewed rollback is applied', (confirm(), FILE.read_text()), ('', 'good\n'))


def test_race():
    preview()
    subprocess.run(['gov', 'restore', FILE], check=True, stdout=subprocess.DEVNULL)
    error = confirm()
    check('a second rollback is refused', 'has changed' in error, True)
    check('and does not bring the bad version back', FILE.read_text(), 'good\n')
    if error:
        click('dialog button', 'Cancel')


def test_cancel():
    preview()
    daemon = int(Path(os.environ['DIR'], '1/pid').read_text())
    os.kill(daemon, signal.SIGSTOP)
    try:
        click('dialog button.primary')
        until(restore_runs)
        click('dialog button', 'Cancel')
        until(lambda: 'Cancelled' in text('body') and not restore_runs())
    finally:
        os.kill(daemon, signal.SIGCONT)
    subprocess.run(['gov', 'sync', FILE.parent], check=True, stdout=subprocess.DEVNULL)
    check('a stalled request that was cancelled does not run', FILE.read_text(), 'bad\n')


signal.signal(signal.SIGTERM, lambda *args: sys.exit(1))
options = webdriver.ChromeOptions()
for word in ['headless', 'disable-gpu', 'disable-quic', 'no-first-run', 'no-sandbox',
             'disable-background-networking', 'disable-component-update', 'no-proxy-server',
             'disable-dev-shm-usage', 'host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
             'user-data-dir=%s/browser' % sys.argv[4]]:
    options.add_argument('--' + word)
FILE.write_text('first\n')
with webdriver.Chrome(service=Service('/usr/bin/chromedriver'), options=options) as browser:
    browser.get(os.environ['LINK'])
    until(lambda: text('nav'))
    browser.execute_script('location.hash = "#/files/config/f"')
    test_rollback()
    test_race()
    test_cancel()
print('done')
