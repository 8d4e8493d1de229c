#!/usr/bin/env bash
# The console when the quorum is lost during a save, the archive fails, or the login expires.
#
#   page_outage_long.t [CASE...]
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium jq openssl pgrep
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
store_up
CLUSTER_CONF='session_ttl_ms = 600000' cluster_up 3
add_account() { gov account add "$@" --state "$(state 1)" <<< "$1-password" > /dev/null; }
wait_for 30 add_account admin --uid 0 # needs the feature level
ships one 1
archived 1
new_host 4 --follow "$(url one)" || bail_out "the mirror did not start"
LINK=$(cluster web 1) || bail_out "the console did not start"
export DIR LINK
ARCHIVE=$(objects one) run_actors operating/page_outage.py "$@"
done_testing
