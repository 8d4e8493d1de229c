#!/usr/bin/env bash
# The reports of reloaders in the console.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need chromedriver chromium jq setpriv
PATH=/usr/bin:$PATH # Debian's python3, which has selenium
python3 -c 'import selenium' 2> /dev/null || skip_all "there is no python3-selenium"
reloaders_up 3
gov account add anna --uid 2001 --gid 2001 --state "$(state 1)" <<< anna-password > /dev/null
mkdir "$(on 1 web)"
echo 'listen 80;' > "$(on 1 web/site.conf)"
chown 2001 "$(on 1 web)" # only writers see a command's output
for i in 1 2 3; do
	sync_host "$(host $i)"
	spawn gov reload --name nginx --check "! grep -Hn lisen $(on $i web/site.conf)" \
	    "$(on $i web)" -- true
done
await_states web 'h1:loaded h2:loaded h3:loaded'
LINK=$(cluster web 1) || bail_out "the console did not start"
export DIR LINK
run_actors operating/page_reloaders.py
reloaders_done
