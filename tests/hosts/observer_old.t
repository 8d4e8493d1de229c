#!/usr/bin/env bash
# An observer loses its store, and begins with a checkpoint from before the others moved:
# it asks them where it knew them last.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
cluster_up 1
cluster add observer > /dev/null || bail_out "no observer joins"
gov checkpoint --state "$(state 2)" > /dev/null || bail_out "it makes no checkpoint"

# Its port stays, which no other test has.
was=$(sed -n 's/^listen = //p' "$(cluster conf 1)")
there=127.0.0.2:${was#*:}
cluster kill 1
sed -i "s/$was/$there/" "$(cluster conf 1)"
cluster start 1
gov member move h1 "$there" --state "$(state 2)"
ok "it has noted where the other one is now" wait_for 10 grep -qF "$there" "$(state 2)/members"

cluster kill 2
rm -r "$(state 2)/store"
cluster start 2
ok "it begins with the checkpoint" grep -q 'loaded a checkpoint' "$DIR/2/log"
ok "and finds the other one" cluster ready 30
done_testing
