#!/usr/bin/env bash
# The console's Services view, and disabling instances during a freeze window and by host.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 1
add_account() { gov account add anna --uid 2001 --state "$(state 1)" <<< anna-password; }
wait_for 30 add_account > /dev/null # needs the feature level
LINK=$(cluster web 1) || bail_out "the console did not start"
export DIR LINK
run_actors operating/page_instances.py
done_testing
