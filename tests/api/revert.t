#!/usr/bin/env bash
# A restore with "revert" undoes one revision; a search finds deleted names: see revert.py.
# shellcheck source=tests/api/api.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need setfacl
patient_up 1
link=$(cluster web 1) || bail_out "the web server does not start"
add_account anna 5001 --groups 6000
add_account scoped 5001 --path "$(host 1)/config/scope/in"
run_actors api/revert.py "$link"
done_testing
