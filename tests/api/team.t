#!/usr/bin/env bash
# Several people on one host's HTTP API: see team.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need setfacl
patient_up 1
link=$(cluster web 1) || bail_out "the web server does not start"
add_account auditor 5003 --read-only
run_actors api/team.py "$link" "$(state 1)"
done_testing
