#!/usr/bin/env bash
# What the console's pages of a directory and a file need from the API: see directory.py.
# shellcheck source=tests/api/api.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
patient_up 1
link=$(cluster web 1) || bail_out "the web server does not start"
add_account member 5001 --groups 5100
add_account reader 5002
run_actors api/directory.py "$link"
done_testing
