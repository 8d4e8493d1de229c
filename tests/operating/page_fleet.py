"""The browser side of page_fleet_long.t."""
import json
import os
import socket

from page_driver import (DIR, LINK, URL, browser, case, check, find, go, inspect, log_in, press,
                         replace, run, says, shell, shown, submit, until)


def start():
    browser.get(LINK)
    assert says('Overview')


def create(pattern, n):
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(DIR + '/1/state/control')
        replies = control.makefile()
        for first in range(0, n, 2000):
            control.sendall(json.dumps({'request': 'apply', 'request_id': 1, 'changes': [
                {'path': pattern % i, 'content': 'id=%06d\n' % i}
                for i in range(first, first + 2000)]}).encode() + b'\n')
            reply = json.loads(replies.readline())
            assert reply['ok'], reply


def measure(view, text):
    go('account')
    print('#\t%s: %d ms' % (view, browser.execute_async_script('''
        const [view, text, done] = arguments, start = performance.now();
        const main = document.querySelector('main');
        new MutationObserver((_, observer) => {
            if (!main.innerText.includes(text)) return;
            observer.disconnect();
            done(performance.now() - start);
        }).observe(main, {childList: true, characterData: true, subtree: true});
        location.hash = `#/${view}`;''', view, text)))
    check(view + ' renders one page', 0 < len(find('tbody tr, .results li')) <= 200)


@case
def clients():
    path = 'apollo/shop/default/application.properties'
    fetch = 'curl -sf "http://$ENDPOINTS/configs/shop/default/application?ip=192.0.2.%d"'
    shell('mkdir -p apollo/shop/default')
    for client, timeout in (1, 30), (2, 45):
        shell('echo timeout=%d > %s' % (timeout, path))
        assert until(lambda: '"%d"' % timeout in shell(fetch % client + ' || :'))
    go('files/%s?clients' % path)
    check('clients are listed with their versions', says('2 clients, 1 outdated', '192.0.2.1'))
    inspect('clients')
    press('revision', '//tr[contains(., "outdated")]')
    check('an outdated version links to its diff', says('-timeout=30', '+timeout=45'))


@case
def proxy():
    base = 'http://%s/' % os.environ['PROXY']
    browser.get(base.replace('//', '//anna:pw@') + 'a/')  # answers the password prompt
    for prefix in 'a/', 'b/':
        browser.get(base + prefix)
        log_in('anna')
    press('Log out')
    assert says('Log in')
    browser.get(base + 'a/')
    check('sub-paths behind basic auth have separate logins', says('anna', 'Overview'))
    browser.get(base + 'sso/')
    check('single sign-on needs no login form', says('anna', 'Overview'))
    check('and has no logout', 'Log out' in shown('header'), False)
    shell('echo a=1 > config/sso; chown 2001 config/sso')
    go('edit/config/sso')
    replace('1', '2')
    press('Review and save')
    check("a save through it is the user's",
          submit('Save') or 'anna' in shell('gov log -n 1 config/sso'))
    shell('gov account suspend anna')
    check('a suspension ends it, with the cause', says('suspended', where='.login'))
    shell('gov account resume anna')
    browser.get(URL)


@case
def scale():
    shell('mkdir config/many status/web; gov ttl status/web 1h')
    create('config/many/f%06d', 100000)
    create('status/web/web-%05d', 10000)
    browser.set_script_timeout(120)
    measure('files/config/many', 'f000199')
    measure('search?&q=id%3D099999', 'f099999')
    measure('services', '10,000')
    measure('services/web', '1–50 of 10,000 instances')
    find('main [type=search]')[0].send_keys('web-09999')
    check('a filter finds the last instance', says('009999', where='td dl'))


run(start)
