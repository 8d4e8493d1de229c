#!/usr/bin/env bash
# The console as a team uses it: names, gateway keys, copying and exporting, stale proposals,
# permissions, rules and accounts.
#
#   page_team_long.t [CASE...]
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium flock setfacl tar
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 1
add_account() { gov account add "$@" --state "$(state 1)" <<< "$1-password" > /dev/null; }
wait_for 30 add_account anna --uid 2001 --groups staff # needs the feature level
add_account bert --uid 2002 --groups staff || bail_out "cannot add an account"
add_account oncall --uid 2003 --operator || bail_out "cannot add an account"
add_account auditor --uid 2004 --read-only || bail_out "cannot add an account"
add_account scoped --uid 2005 --path "$(host 1)/config" || bail_out "cannot add an account"
cluster web 1 > /dev/null || bail_out "the console did not start"
ZOOKEEPER=$(cluster zookeeper) || bail_out "the ZooKeeper gateway did not start"
ETCD=$(cluster etcd) || bail_out "the etcd gateway did not start"
LINK=$(cluster web 1)
export DIR LINK ZOOKEEPER ETCD
PYTHONPATH=$PYTHONPATH:$GOV_SRC/tests/etcd run_actors operating/page_team.py "$@"
done_testing
