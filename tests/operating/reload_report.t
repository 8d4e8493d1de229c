#!/usr/bin/env bash
# A reloader's report follows a changed kind of failure, but not a changed output.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq
reloaders_up 1
app=$(on 1 app)
mkdir "$app"
report() { { gov sync --loaded "$app" --within 1ms || :; } 2>&1; }
reports() { [[ $(report) == *"$1"* ]]; }
exit_with() { echo "$1" > "$tmp/next" && mv "$tmp/next" "$tmp/status"; }
has_failed() { [ "$(matching -c 'is not loaded' "$tmp/jobs.log")" -ge "$1" ]; }

exit_with 1
spawn "$GOV" reload --name app "$app" -- sh -c "echo pid \$\$.; exit \$(cat $tmp/status)"
wait_for 10 reports 'pid '
first=$(report | grep -o 'pid [0-9]*\.')
wait_for 10 has_failed $(($(matching -c 'is not loaded' "$tmp/jobs.log") + 2))
ok 'a retry that differs only in its output writes no report' reports "$first"

exit_with 113
ok 'a service that stops after a refusal is reported as stopped' wait_for 6 reports stopped
exit_with 7
ok 'and a later refusal replaces that report' wait_for 9 reports 'status 7'

# The output can quote a file outside the tree.
mkdir -m 755 "$(on 1 site)" && echo one > "$(on 1 site/conf)" && chown 5002 "$(on 1 site/conf)"
spawn become 5001 5000 gov reload --name site "$(on 1 site)" -- sh -c 'echo password=x; exit 1'
sees() { { as_user "$1" "$1" gov sync --loaded "$(on 1 site)" --within 1ms || :; } 2>&1; }
sees_output() { [[ $(sees "$1") == *password=x* ]]; }
ok "the reloader's user sees its output" wait_for 10 sees_output 5001
ok 'so does a user who may write its files' sees_output 5002
like "$(sees 5003)" '*site*failed*' 'a reader sees the failure'
nok 'S1: but not the output' sees_output 5003
reloaders_done
