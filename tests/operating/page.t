#!/usr/bin/env bash
# The page, in Chromium, as somebody uses it who was woken at night; the cases are in page.py.
# Its screenshots stay in $GOV_BUILD/screenshots.
#
#   page.t [CASE...]
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium flock
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 3
cluster add observer > /dev/null || bail_out "no observer joins"
cluster add observer > /dev/null || bail_out "no observer joins"
# The page is that of a host which outlives the leader.
LINK=$(cluster web 4) || bail_out "there is no page"
export DIR LINK
run_actors operating/page.py "$@"
done_testing
