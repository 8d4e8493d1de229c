#!/usr/bin/env bash
# While one host runs the previous release: its rollouts can be restored, and durations,
# --message and restore --if-rev leave all hosts with one digest.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need_release 4b547d32
GOVFSD=$release/govfsd patient_up 2
old=$(host 1)/config new=$(host 2)/config
wait_for 5 setfattr -n gov.freeze -v '2020-01-01 - 2020-01-02' "$old" # needs the feature level
quiet() { "$@" > "$tmp/out" 2> "$tmp/err"; }

echo old > "$old/f"
ok "the previous release rolls a file out" \
    quiet "$release/gov" rollout "$old/f" - --rings host=h1,all --wait 1s <<< new
cluster kill 2
cluster start 2 || bail_out "the upgraded host does not start"
wait_for 10 touch "$new/ready"
seen=$(gov sync "$new")
ok "the upgraded host restores the file" quiet gov restore --if-rev "$seen" "$new/f"
sync_host "$old"
is "$(cat "$old/f")" old "to its content before the rollout"
exits 4 "a stale --if-rev is refused" quiet gov restore --if-rev "$seen" "$new/f"

nok "new duration spellings wait for the upgrade" quiet setfattr -n gov.keep -v 10min "$new"
setfattr -n gov.keep -v 1h30m "$new" && echo again > "$new/f"
quiet gov freeze -m INC-1 "$new"
ok "thaw accepts a message" quiet gov thaw -m INC-2 "$new"
ok "both hosts have one digest" wait_for 5 same 1 2
done_testing
