#!/usr/bin/env bash
# The console's etcd grants, ACL editor, rolled back edits, and its views for operators.
#
#   page_access_long.t [CASE...]
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chromedriver chromium getfacl openssl setfacl setpriv
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
patient_up 1
add_account() { gov account add "$@" --state "$(state 1)" <<< "$1-password" > /dev/null; }
wait_for 30 add_account anna --uid 2001 # needs the feature level
add_account bert --uid 2002 || bail_out "cannot add an account"
add_account admin --uid 0 || bail_out "cannot add an account"
sed -i '/^\[host\]/a labels = rack=r7' "$(cluster conf 1)"
LINK=$(cluster web 1) || bail_out "the console did not start"
export DIR LINK GOV_STATE=$DIR/1/state
run_actors operating/page_access.py "$@"
done_testing
