#!/usr/bin/env bash
# An operator handles an incident in the console, on a cluster that the guides' commands set up.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium setfacl
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
# A broken lock must stay with its holder until the browser has forced it, however slow that is.
CLUSTER_CONF="session_ttl_ms = 900000
write_timeout_ms = 30000" cluster_up 1
LINK=$(cluster web 1) || bail_out "the console did not start"
export DIR LINK PYTHONPATH=$PYTHONPATH:$GOV_SRC/tests/api
run_actors operating/page_incident.py
done_testing
