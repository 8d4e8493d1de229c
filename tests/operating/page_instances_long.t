#!/usr/bin/env bash
# The console's Services view, and disabling instances during a freeze window and by host.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium curl
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 1
printf '[doors]\nservices = zk/services, etcd/services\n' >> "$(cluster conf 1)"
cluster restart 1
add_account() { gov account add anna --uid 2001 --state "$(state 1)" <<< anna-password; }
wait_for 30 add_account > /dev/null # needs the feature level
LINK=$(cluster web 1) || bail_out "the console did not start"
ZOOKEEPER=$(cluster zookeeper) || bail_out "the ZooKeeper gateway did not start"
ETCD=$(cluster etcd) || bail_out "the etcd gateway did not start"
NACOS=$(cluster nacos) || bail_out "the Nacos gateway did not start"
export DIR LINK ZOOKEEPER ETCD NACOS
PYTHONPATH=$PYTHONPATH:$GOV_SRC/tests/etcd run_actors operating/page_instances.py
done_testing
