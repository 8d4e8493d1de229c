#!/usr/bin/env bash
# The OpenAPI document describes the server, and each route does its job: see contract.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
python3 -c 'import jsonschema, yaml' || skip_all "needs python3-jsonschema and python3-yaml"
need setfacl
patient_up 1
link=$(cluster web 1) || bail_out "the web server does not start"
add_account ann 5001 --groups 6000 --operator
add_account bob 5002 --groups 6000
run_actors api/contract.py "$link" "$(cluster pid 1)"
done_testing
