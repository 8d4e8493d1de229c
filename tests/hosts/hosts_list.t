#!/usr/bin/env bash
# A cluster knows its members, whatever a configuration says: nobody decides with others.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

# edit I SED: its configuration, with what was there in $tmp/conf
edit() {
	cp "$(cluster conf "$1")" "$tmp/conf"
	sed -i "$2" "$(cluster conf "$1")"
}
# refused I: it ends by itself, and says why in $tmp/why
refused() {
	local status=0
	timeout 30 "$GOVFSD" -c "$(cluster conf "$1")" --state "$(state "$1")" \
	    "$(host "$1")" 2> "$tmp/why" || status=$?
	[ "$status" = 1 ] || { diag "exit code $status"; return 1; }
}
id_of() { sed -n 's/^member = //p' "$(state "$1")/identity"; }
logged() { grep -q "$2" "$DIR/$1/log"; }
# shellcheck disable=SC2317
says_list() { gov status --state "$(state "$1")" 2> /dev/null | grep -q "differs from the list on h"; }

# ---- one host that is to become three ----

cluster_up 1
echo old > "$(host 1)/config/old"
wait_for 10 grep -q 'is no host of it' "$(state 1)/members" # it knows who is in it
cluster down
nok "govfs(7)'s line for a new cluster is refused there" "$GOV" init --name h1 \
    --state "$(state 1)" -c "$tmp/new.conf" --listen 127.0.0.1:7440 \
    --members h1=1f@127.0.0.1:7440,b=2f@127.0.0.2:7440 2> "$tmp/why"
like "$(cat "$tmp/why")" "*already initialized*add hosts*" "and says where to look"
edit 1 's/^h1 = .*/&\nb = 2f 127.0.0.2:7440\nc = 3f 127.0.0.3:7440/'
ok "a longer list is refused at the start" refused 1
like "$(cat "$tmp/why")" "*adds b (000000000000002f)*gov invite*gov join*" \
    "the difference is named, and what makes more hosts"
cp "$tmp/conf" "$(cluster conf 1)"
cluster start 1
is "$(cat "$(host 1)/config/old")" old "with the old list it goes on"

# ---- as govfs.conf(5) says ----

mkdir "$(host 1)/config/app"
echo 1 > "$(host 1)/config/app/one"
chmod 600 "$(host 1)/config/app/one"
tar -C "$(host 1)" --exclude=./nodes --exclude=./status -cf "$tmp/gov.tar" .
cluster down
mv "$DIR" "$tmp/before"
cluster_up 3
ok "the old tree comes into the new cluster" \
    tar -C "$(host 1)" -xpf "$tmp/gov.tar"
sync_host "$(host 3)"
is "$(cat "$(host 3)/config/old" "$(host 3)/config/app/one")" "old
1" "all hosts have it"
is "$(stat -c %a "$(host 3)/config/app/one")" 600 "with its modes"

# ---- three hosts ----

wait_for 10 grep -q "is no host of it" "$(state 2)/members" # as above
cluster kill 2
edit 2 '/^h3 = /d'
cluster start 2
ok "a host that the list lacks is a member still" wait_for 10 same 1 2 3
cluster kill 2
cp "$tmp/conf" "$(cluster conf 2)"

# Its log is gone, and what it knew of the others: so they have to tell.
rm -rf "$(state 2)/wal" "$(state 2)/store" "$(state 2)/members"
edit 2 's/^h3 = .*/&\nd = 4f 127.0.0.4:7440/'
cluster start 2 2> /dev/null &
ok "a host without a log hears that its list is wrong" wait_for 10 \
    logged 2 "differs from the list on h1: it adds d (000000000000004f)"
ok "gov status there says so" wait_for 10 says_list 2
ok "it gets no vote" test -e "$(state 2)/no-vote"
cluster kill 2
cp "$tmp/conf" "$(cluster conf 2)"
cluster start 2
ok "with the right one it takes part" cluster ready 30
ok "and all are equal" wait_for 10 same 1 2 3
done_testing
