#!/usr/bin/env bash
# A promotion fences hosts without [archive], and loses no uploaded segment.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3 setfattr
STORE=s3.py
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 3
URL=$(url one)
cluster add observer > /dev/null
ships one 1
archived 1
new_host 5 --follow "$URL"
before=$(rev 1)
write() { echo "$2" | gov put "$(host "$1")/config/f" 2> /dev/null; }

ok "the mirror is promoted" gov promote -y --state "$(state 5)" &> "$tmp/promoted"
for i in 1 2 3 4; do
	ok "A6: host $i is fenced" wait_for 3 reports "$i" '.role == "fenced"'
done
nok "A6: a voter without [archive] rejects writes" write 2 old
exits 3 "A8: a fenced archive is not restored by default" fetched "$URL"
like "$(cat "$tmp/fetched.err")" '*h5 was promoted*--to *' "... and the error explains why"
ok "... but a revision of it is" fetched "$URL" "$before"
cluster start 5
ok "the new cluster accepts writes" wait_for 3 write 5 new
ok "A9: ... and warns that it has no archive" wait_for 3 alarmed 5 '^archive-stopped'

ok "a fenced host joins the new cluster without edits to its configuration" \
    gov join "$(gov invite --role observer --state "$(state 5)" 2> /dev/null)" \
    -c "$DIR/3/govfs.conf" --state "$(state 3)" &> "$tmp/joined"
cluster start 3
ok "... and gets its tree" wait_for 3 grep -qs new "$(host 3)/config/f"

sed -i 's|gov/one|gov/again|' "$DIR/1/govfs.conf"
for i in 1 2 4; do
	cluster kill "$i"
	rm "$(state "$i")/fenced"
	cluster start "$i"
done
ok "the documented steps lift the fence" wait_for 6 write 4 resumed
for i in 1 2 3 4; do
	cluster kill "$i"
done

URL=$(url two)
ships two 5
archived 5
new_host 6 --follow "$URL"
store_has full=head
write 5 beyond
uploaded() { fetched "$URL" && grep -q beyond "$tmp/fetched/config/f"; }
wait_for 3 uploaded
cluster kill 5
ok "a mirror is promoted while the head is stale" \
    gov promote -y --state "$(state 6)" &> "$tmp/promoted"
like "$(cat "$tmp/promoted")" '*has not confirmed the fence*' "... and says what is unconfirmed"
cluster start 6
is "$(cat "$(host 6)/config/f")" beyond "A8: it has the segments newer than the head"

done_testing
