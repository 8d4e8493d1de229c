#!/usr/bin/env bash
# A retry that fails again writes no report, so the first failure's message stays.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq
reloaders_up 1
app=$(on 1 app)
mkdir "$app"
reported() { { gov sync --loaded "$app" --within 1ms || :; } 2>&1 | grep -o 'cause [12]'; }
fail_with() { echo "cause $1" > "$tmp/next" && mv "$tmp/next" "$tmp/cause"; }
has_logged() { [ "$(matching -c "cause $1" "$tmp/reloader.log")" -ge "$2" ]; }

fail_with 1
"$GOV" reload --name app "$app" -- sh -c "cat $tmp/cause; exit 1" &> "$tmp/reloader.log" \
    {tap_out}>&- {tap_err}>&- &
reloader=$!
wait_for 10 reported > /dev/null
fail_with 2
# The second such attempt starts after the first could have been reported.
ok "the workaround: the reloader's log has the current cause" wait_for 10 has_logged 2 2
known_fault 117 "$(reported)" 'cause 1' 'cause 2' 'the report has the current cause'
kill $reloader
wait $reloader
done_testing
