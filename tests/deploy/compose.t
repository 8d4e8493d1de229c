#!/usr/bin/env bash
# The Compose file passes docker-compose.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
# With GOV_JOBS, two tests can start this at once, and apt does not wait for its lock.
flock "$GOV_SRC/examples/deps" "$GOV_SRC/examples/deps" deploy ||
    bail_out 'cannot install docker-compose'
services=$(docker-compose -f "$GOV_SRC/examples/deploy/compose.yaml" config --services)
is "$(sort <<< "$services" | xargs)" 'a b c' 'the Compose file is valid'
done_testing
