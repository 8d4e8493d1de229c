#!/usr/bin/env bash
# The console's list of partitions.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need_mounts
need chromedriver chromium
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 1
add_account() { gov account add anna --uid 2001 --state "$(state 1)" <<< anna-password; }
wait_for 30 add_account > /dev/null # needs the feature level
LINK=$(cluster web 1) || bail_out "the console did not start"
cluster partitions
gov partition create team --hosts db,ring=web,all --state "$(state 1)" > /dev/null
TEAM_LINK=$(partition_web team) || bail_out "the partition's console did not start"
export DIR LINK TEAM_LINK
run_actors operating/page_partitions.py
done_testing
