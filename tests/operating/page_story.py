"""The browser side of page_story_long.t.  The shell only sets the scene and verifies results."""
import json

from selenium.webdriver.common.keys import Keys

from page_driver import (URL, browser, case, check, choose, cluster, find, go, inspect, log_in,
                         press, replace, run, says, shell, shown, submit, type_in, until)

FILE = 'config/shop/checkout.json'
SETTINGS = {'listen': '0.0.0.0:8443', 'workers': 16,
            'cache': {'url': 'redis://cache-a:6379', 'timeout_ms': 250},
            'database': {'host': 'orders-db', 'pool': 40, 'tls': True}}
MARKUP = '<b>Is cache-b warm?</b>'


def updated_hosts():
    return ['h%d' % host for host in (1, 2, 3) if 'cache-b' in shell('cat ' + FILE, host)]


def set_scene():
    shell('''mkdir -p config/shop status/{checkout,catalog,payments}
        echo "$SETTINGS" > config/shop/checkout.json
        printf 'page_size: 50\\ncache: redis://cache-a:6379\\n' > config/shop/catalog.yaml
        for service in status/*; do gov ttl $service 1h; done
        chgrp -R 3000 config/shop status/*; chmod -R g+w config/shop status/*
        setfattr -n gov.check -v '*.json: json' config/shop
        setfattr -n gov.approve -v 1 config/shop''', SETTINGS=json.dumps(SETTINGS, indent=2))
    for host in 1, 2, 3:
        shell('''for name in checkout/checkout-${N}{a,b,c} catalog/catalog-${N}{a,b}; do
            echo "address=192.0.2.$N:8443 version=4.2.1" > status/$name; done
            [ $N = 1 ] || echo "address=192.0.2.$N:9000" > status/payments/payments-$N''',
              host, N=str(host))
    browser.get(URL)
    assert says('Log in')
    inspect('login')


def changes_nothing(views, requests):
    log_in('rita')
    for view in views:
        go(view)
        check('a read-only user is offered no change in ' + view,
              [one.text for one in find('main button, main .button')
               if one.text.endswith('…') or one.text in ('Edit', 'Roll back')],
              {'account': ['Change password…'], 'files/config/shop': ['Export…']}.get(view, []))
    for route, body in requests:
        check('and is refused ' + route, browser.execute_async_script('''
            const [route, body, done] = arguments;
            import('./api.js').then((api) => api.change(route, body))
                .then(done, (error) => done(error.code))''', route, body) in
              ('read_only_token', 'operator_only'))


@case
def find_and_edit():
    log_in('anna')
    browser.switch_to.active_element.send_keys('/')
    browser.switch_to.active_element.send_keys('cache-a' + Keys.ENTER)
    check('a search by keyboard finds the value', says('2 results', FILE, 'catalog.yaml'))
    inspect('search')
    find('.match a[href*=checkout]')[0].send_keys(Keys.ENTER)
    check('the file shows its rules', says('validator: json', 'needs 1 approval', 'orders-db'))
    inspect('file')
    press('Edit')
    replace('cache-a', 'cache-b"')
    press('Review and save')
    check('the validator error is on its line',
          says('redis://', where='.CodeMirror-code > :has(.line-error)'))
    inspect('editor')
    replace('cache-b"', 'cache-b')
    browser.switch_to.active_element.send_keys(Keys.CONTROL, 's')
    check('the diff comes before saving', says('cache-b', where='dialog .added'))
    type_in('message', 'Move checkout to the new cache')
    choose('delivery', 'rollout')
    type_in('rings', '30%,60%,all')
    inspect('save')
    check('saving creates a proposal', submit('Propose') or says('Proposed by anna'))
    check('which its author cannot approve', 'Approve…' in shown('main'), False)
    check('and which changes no host yet', updated_hosts(), [])
    proposal = browser.current_url.split('/')[-1]
    changes_nothing(['reviews/' + proposal, 'files/' + FILE, 'files/config/shop', 'changes'], [
        ('proposals/%s/review' % proposal, {'verdict': 'approve'}),
        ('changes', {'changes': [{'path': FILE, 'content': '{}'}], 'propose': True})])


@case
def approve():
    log_in('bert')
    press('Reviews')
    assert says('Move checkout')
    inspect('reviews')
    press('#')
    check('the reviewer sees the diff and the plan', says('cache-b', '30% → 60% → all'))
    press('Comment')
    type_in('message', MARKUP)
    check('a comment stays text', submit('Comment') or says(MARKUP, where='main'))
    inspect('proposal')
    press('Approve')
    check('the approval is accepted', submit('Approve'), '')


@case
def roll_out():
    press('Rollout ', '//main')
    assert says('paused', '1 of 1 host updated')
    check('the view names the host that has the new version',
          [row.text.split()[0] for row in find('tbody tr:has(.ok)')], updated_hosts())
    inspect('rollout')
    rollout = browser.current_url.split('#/')[1]
    for view in 'rollouts', 'cluster':
        go(view)
        inspect('story-' + view)
    changes_nothing([rollout], [(rollout + '/abort', {}), (rollout + '/promote', {})])
    log_in('anna')
    press('Promote')
    check('promoting updates a second host',
          submit('Promote') or until(lambda: len(updated_hosts()) == 2))
    press('Finish')
    check('finishing updates all', submit('Finish') or updated_hosts(), ['h1', 'h2', 'h3'])


@case
def roll_back():
    press('Roll back')
    check('the rollback shows its diff', says('cache-a', where='dialog .added'))
    type_in('message', 'The new cache is slow')
    check('and also needs approval', submit('Propose') or says('Proposed by anna'))
    log_in('bert')
    press('Approve')
    check('which restores the old value', submit('Approve') or updated_hosts(), [])
    go('files/%s?history' % FILE)
    check('history has both changes', says('anna', 'Move checkout', 'The new cache is slow'))
    inspect('history')


@case
def disable_instance():
    changes_nothing(['services/checkout', 'host/h2', 'account'], [
        ('instances/disable', {'path': 'status/checkout/checkout-2a'}), ('hosts/h2/drain', {})])
    log_in('anna')
    press('Services')
    press('checkout')
    press('Disable', '//tr[contains(., "checkout-2a")]')
    type_in('message', 'memory leak')
    check('an instance is disabled', submit('Disable') or says('Disabled (1)', 'memory leak'))
    check('on every host', 'disabled' in shell('gov services checkout | grep checkout-2a', 3))
    inspect('instances')
    go('services')
    inspect('services')
    press('checkout')
    press('Enable')
    check('and enabled again', submit('Enable') or says('Disabled (0)'))


@case
def drain_host():
    target = '2' if cluster('leader') == '3' else '3'
    go('host/h' + target)
    check('only an operator is offered host actions', 'Drain' in shown('main'), False)
    log_in('bert')
    press('Transfer leadership')
    check('leadership moves', submit('Transfer') or until(lambda: cluster('leader') == target))
    press('Drain')
    check('a host is drained', submit('Drain') or says('drained', where='h1'))
    check('and stops leading', until(lambda: cluster('leader') != target))
    press('End drain')
    check('the drain ends', submit('End drain') or until(lambda: 'drained' not in shown('h1')))


@case
def save_without_quorum():
    log_in('anna')
    go('files/' + FILE)
    press('Edit')
    replace('cache-a', 'cache-c')
    cluster('kill', '2')
    cluster('kill', '3')
    press('Review and save')
    check('a save that waits for a quorum shows progress and the reason',
          says('Checking the change', 'quorum', where='#said'))


run(set_scene)
