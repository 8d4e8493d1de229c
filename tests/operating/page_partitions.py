"""The browser side of page_partitions_long.t."""
from page_driver import URL, browser, case, check, log_in, run, says, shell


def set_scene():
    browser.get(URL)
    log_in('anna')


@case
def overview():
    check('the overview lists the partition', says('Partitions') and says('team'))
    shell('kill "$(cat "$DIR/1/agent.pid")"')
    check('it shows a host without an agent', says('(no-agent)') and says('degraded'))


run(set_scene)
