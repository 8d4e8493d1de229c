#!/usr/bin/env bash
# A reload does not prolong a join token by the time that the cluster was idle.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 1

create() { gov invite --role observer --expires "$1" --state "$(state 1)" 2> /dev/null; }
joins() { # NAME TOKEN
	gov join "$2" --name "$1" --listen "127.0.0.1:$(free_port)" --state "$tmp/$1" \
	    --config "$tmp/$1.conf" 2>&1
}
wait_for 30 create 1h > "$tmp/valid" || bail_out "cannot create a token"
# Without the leader's count, a pause adds at most a minute, and the start's commits a few seconds.
token=$(create 80s) before=$(rev 1)
sleep 85 # any request that asks for the token's age would end the pause
is "$(rev 1)" "$before" "recording idle time creates no revision"
cluster restart 1
like "$(joins late "$token")" '*expired*' "the expired token admits no host"
ok "a valid one does" joins early "$(< "$tmp/valid")"
done_testing
