"""The browser side of page_partitions_long.t."""
import os

from page_driver import URL, browser, case, check, log_in, run, says, shell, shoot


def set_scene():
    browser.get(URL)
    log_in('anna')


@case
def overview():
    check('the overview lists the partition', says('Partitions') and says('team'))
    check('with its selector as it was typed', says('\tdb,ring=web,all'))
    shell('kill "$(cat "$DIR/1/agent.pid")"')
    check('it shows a host without an agent', says('(no-agent)') and says('degraded'))


@case
def own_console() -> None:
    check("the root's console names no partition", 'partition' in browser.title, False)
    browser.get(os.environ['TEAM_LINK'])
    check("a partition's console shows its name", says('partition team', where='header'))
    check('and so does its tab', 'partition team' in browser.title)
    shoot('partition')


run(set_scene)
