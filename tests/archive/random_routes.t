#!/usr/bin/env bash
# Random trees come back the same by every route.  GOV_SEED chooses the trees.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr jq openssl python3 setfacl setfattr
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
store_up
CLUSTER_CONF=$'max_file = 4M\nsession_ttl_ms = 30000\nwrite_timeout_ms = 30000' cluster_up 1
M=$(host 1) D=$(host 1)/config/all

change() { python3 "$GOV_SRC/tests/archive/random_tree.py" "$D/$1" "$GOV_SEED $*" "${@:2}"; }
describe() {
	(cd "$1" && find . -printf '%p %y %m %U:%G %n %l\n' | sort &&
	    find . -type f -exec cksum {} + | sort -k 3 &&
	    find . | sort | xargs getfattr -h -d -m - -e hex &&
	    find . | sort | xargs getfattr -h -n gov.lifetime | paste - - -)
}
# is_back ROUTE DIRECTORY
is_back() {
	is "$(set -o pipefail; diff "$tmp/wanted.${2##*/}" <(describe "$2") | head -n 20)" '' \
	    "seed $GOV_SEED: $1 restores ${2##*/}"
}
# route NAME DIRECTORY OPTION...
route() {
	gov restore "${@:3}" "$2" &> "$tmp/said" || result 1 "$1: $(< "$tmp/said")"
	is_back "$1" "$2"
}

# History does not record what has a lifetime, so one tree has none.
mkdir -p "$D/permanent" "$D/mixed/web/static"
ln -s static/page "$D/mixed/web/lasts"
setfattr -n gov.lifetime -v ttl=1h "$D/mixed/web"
echo 1 > "$D/mixed/web/static/page" && ln -s static/page "$D/mixed/web/expires"
ok 'a random tree is made' change permanent
ok 'and one with lifetimes' change mixed lifetimes
truncate -s 4M "$D/large" # exceeds one commit
for dir in "$D" "$D/permanent" "$D/mixed"; do describe "$dir" > "$tmp/wanted.${dir##*/}"; done
before=$(rev 1)
gov backup -m "$M" "$tmp/backup.tar" > /dev/null
gov backup -m "$M" --history "$tmp/backup.history" > /dev/null
ships one 1
archived 1

change permanent once
route 'history, in place,' "$D/permanent" --to "$before" --with-access
change permanent twice
route 'a backup, in place,' "$D/permanent" --from "$tmp/backup.tar" --with-access
for option in '' --content-only; do
	gov rm -r "$D/permanent" "$D/mixed"
	route "history $option" "$D/permanent" --to "$before" $option
	route "a backup $option" "$D/mixed" --from "$tmp/backup.tar" $option
done
gov rm -r "$D/mixed"
route 'an archive' "$D/mixed" --from "$(url one)" --to "$before"
gov rm -r "$D"
route 'a backup, by exchange,' "$D" --from "$tmp/backup.tar"

i=1
for source in "$tmp/backup.tar" "$tmp/backup.history"; do
	new_host $((++i)) --from "$source" > /dev/null
	wait_for 20 test -e "$(host $i)/config/all"
	is_back "a new cluster from ${source##*/}" "$(host $i)/config/all"
done
done_testing
