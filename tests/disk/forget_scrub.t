#!/usr/bin/env bash
# After gov forget and the steps that it advises, no state directory contains the secret.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need zstd
patient_up 3
config=$(host 1)/config
secret='correct-horse-battery-staple'

# The files of a host that contain the secret, including the zstd frames of checkpoints.
traces() {
	local file
	grep -srlaD skip "$secret" "$(state "$1")"
	for file in "$(state "$1")"/checkpoints/*; do
		LC_ALL=C grep -obUaP '\x28\xb5\x2f\xfd' "$file" | cut -d: -f1 | while read -r at; do
			tail -c +$((at + 1)) "$file" | zstd -dcq 2> /dev/null
		done | grep -a "$secret" > /dev/null && echo "$file"
	done
	[ -d "$(state "$1")" ]
}
checkpoint() {
	cluster ready 60 && sync_host "$(host "$1")" && gov checkpoint "$(host "$1")" > /dev/null
}

echo "$secret" > "$config/db"
yes "$secret" | head -c 300000 > "$config/db"
for i in 1 2 3; do checkpoint "$i"; done
echo clean > "$config/db"
echo first > "$config/other"
first=$(rev 1)
like "$(traces 3)" '*/wal/*' "the secret is in the log"
like "$(traces 3)" '*/data.mdb*' "and in the store"
like "$(traces 3)" '*/checkpoints/*' "and in a checkpoint"

cluster kill 3
gov forget -f "$config/db" 2> "$tmp/advice"
like "$(cat "$tmp/advice")" '*gov checkpoint*start govfs*govfs-archive*' "gov forget gives the steps"

checkpoint 1
for i in $(seq 20); do echo "$i" > "$config/other"; done
cluster kill 1
cluster start 1
is "$(traces 1)" '' "a checkpoint and a restart erase the secret, even after a crash"

checkpoint 2
exec 7< "$(host 2)/config/db"
cluster restart 2
is "$(cat <&7)" clean "a reload scrubs a small store under open files"
exec 7<&-
is "$(traces 2)" '' "and leaves no trace"

cluster up 3
wait_for 60 same 1 2 3
checkpoint 3
newest=$(find "$(state 3)/checkpoints" -name '0*' | sort | tail -n 1)
cluster kill 3
truncate -s -20 "$newest"
cluster up 3
ok "a damaged checkpoint stops the scrub" grep -q 'scrub: forgotten contents remain' "$DIR/3/log"
checkpoint 3
cluster kill 3
cluster up 3
is "$(traces 3)" '' "a host that missed the forget erases the secret too"

cluster down
for i in 1 2 3; do
	ok "host $i passes gov fsck" gov fsck "$(state "$i")" > /dev/null
	rm -r "$(state "$i")/store"
done
cluster up 3
sync_host "$(host 1)"
is "$(cat "$config/other")" 20 "entries after the checkpoint survive in the rewritten log"
is "$(cat "$(host 1)/.gov/rev/$first/config/other")" first "other files keep their history"
checkpoint 1
nok "no further scrub is due" test -e "$(state 1)/scrub-due"

# shellcheck disable=SC2317
has_role() { gov status --json "$(host 3)" | grep -Eq "\"role\":\"($1)\""; }
echo "$secret" > "$config/db"
echo clean > "$config/db"
gov member demote h3 --state "$(state 1)"
wait_for 60 has_role observer
gov forget -f "$config/db" 2> /dev/null
checkpoint 3
cluster restart 3
is "$(traces 3)" '' "a demoted host erases the log that it no longer uses"
gov member promote h3 --state "$(state 1)"
wait_for 60 has_role 'follower|leader'
# shellcheck disable=SC2317
all_vote() { gov health "$(host 1)" | grep -q 'OK: 3 of 3'; }
ok "and can become a voter again" wait_for 60 all_vote

echo again > "$config/db"
gov forget -f "$config/db" 2> /dev/null
mkdir "$(state 1)/abandoned-2"
checkpoint 1
scrubs() { grep -c 'scrub: erased' "$DIR/1/log"; }
before=$(scrubs)
cluster restart 1
wait_for 30 grep -q 'scrub: forgotten contents may remain in .*/abandoned-2' "$DIR/1/log"
ok "S4: while an abandoned tree exists, the scrub stays due" test -e "$(state 1)/scrub-due"
is "$(scrubs)" "$before" "and reports no success"
rmdir "$(state 1)/abandoned-2"
cluster restart 1
ok "it completes once that tree is deleted" wait_for 30 test ! -e "$(state 1)/scrub-due"

checkpoint 2
cluster kill 2
rm -r "$(state 2)/store"
cluster up 3
is "$(cat "$(host 2)/config/db")" again "a host starts without its store while a scrub is due"
is "$(matching -h 'database is corrupt' "$DIR"/?/log)" '' "no scrubbed store is reported as corrupt"
ok "all hosts have one digest" wait_for 60 same 1 2 3
done_testing
