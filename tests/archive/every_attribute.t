#!/usr/bin/env bash
# One tree with every writable attribute, rule and file type comes back by every route.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr jq openssl python3 setfacl setfattr
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
store_up
patient_up 1
M=$(host 1) D=$(host 1)/config/all

# sample NAME DIR: sets that attribute on the directory, and on its file if a file can have it.
sample() {
	case $1 in
	gov.acl) setfattr -n "$1" -v 'world:anyone:r' "$2/file" "$2" ;;
	gov.approve) setfattr -n "$1" -v 1 "$2" ;;
	gov.check) setfattr -n "$1" -v 'file: json' "$2" ;;
	gov.deliver) setfattr -n "$1" -v rename "$2" ;;
	gov.freeze) setfattr -n "$1" -v '2001-01-01 - 2099-01-01' "$2" ;;
	gov.guard) setfattr -n "$1" -v /locks/db "$2/file" "$2" ;;
	gov.keep) setfattr -n "$1" -v 1y "$2/file" "$2" ;;
	gov.key) setfattr -n "$1" -v key "$2/file" "$2" ;;
	gov.lifetime) setfattr -n "$1" -v ttl=1h "$2" ;;
	gov.lock_delay) setfattr -n "$1" -v 5s "$2/file" "$2" ;;
	gov.znode) setfattr -n "$1" -v version=5 "$2" ;; # write-only; see zookeeper/counters.t
	system.posix_acl_access) setfacl -m u:4003:rX "$2/file" "$2" ;;
	system.posix_acl_default) setfacl -d -m g:4004:rX "$2" ;;
	*) return 1 ;;
	esac
}

mkdir -m 2750 "$D"
touch "$M/locks/db"
while read -r name; do
	d=$D/$name
	mkdir -p "$d/empty"
	echo '{}' > "$d/file"
	: > "$d/blank"
	ln "$d/file" "$d/twin"
	ln -s file "$d/link"
	ln -s '@{env:file}' "$d/label"
	setfattr -n user.note -v 0x00ff "$d/file" "$d"
	chown -hR 4001:4002 "$d"
	chmod 4750 "$d/file"
	touch -d 2020-01-02 "$d/file" "$d"
	ok "there is a sample of $name" sample "$name" "$d"
done < <(sed -n 's/^ATTRIBUTE("\([^"]*\)".*/\1/p' "$GOV_SRC/src/lib/command/attributes.def")

describe() {
	(cd "$1" && find . -printf '%p %y %m %U:%G %n %l\n' | sort &&
	    find . -type f -exec cksum {} + | sort -k 3 &&
	    find . ! -type l | sort | xargs getfattr -d -m - -e hex &&
	    find . ! -type l | sort | xargs getfattr -n gov.lifetime)
}
describe "$D" > "$tmp/wanted"
is_back() {
	is "$(set -o pipefail; diff "$tmp/${3:-wanted}" <(describe "$2") | head -n 20)" '' \
	    "$1 restores everything"
}
# A directory that is moved to another parent is recreated, and not moved back.
lose() { GOV_MESSAGE='break-glass: test' mv "$D" "$M/lost.$1"; }
restore() { gov restore --break-glass -m test "$@" "$D" > /dev/null; }

before=$(rev 1)
gov backup -m "$M" "$tmp/backup.tar" > /dev/null
ok 'the backup is intact' gov backup --verify "$tmp/backup.tar" > /dev/null
ln -s /proc/self/fd/1 "$tmp/stdout" # as /dev/stdout is, which a faulty backup could replace
for history in '' --history; do
	gov backup $history -m "$M" "$tmp/stdout" | cat > "$tmp/piped"
	gov backup $history -m "$M" "$tmp/stdout" > "$tmp/redirected"
	for file in piped redirected; do
		ok "so is a $file backup $history" gov backup --verify "$tmp/$file" > /dev/null
	done
done
ships one 1
archived 1

# History does not record what has a lifetime.
mv "$D/gov.lifetime" "$M/status"
describe "$D" > "$tmp/lasting"
lose history
ok 'a restore from history needs no lock or approval for what it brings' \
    gov restore --to "$before" "$D" > /dev/null
is_back history "$D" lasting
lose content
ok 'nor does a content-only restore' gov restore --content-only --to "$before" "$D" > /dev/null
is_back 'that too' "$D" lasting
lose backup
ok 'a restore from the backup succeeds' restore --from "$tmp/backup.tar"
is_back 'a backup' "$D"
lose archive
ok 'so does one from the archive' restore --from "$(url one)" --to "$before"
is_back 'an archive' "$D"

cluster partitions
ok 'a partition starts from the backup' gov partition --state "$(state 1)" create copy --hosts all \
    --timeout 5m --from "$tmp/backup.tar" &> /dev/null
wait_for 20 test -e "$M/copy/config/all"
is_back 'a partition' "$M/copy/config/all"

new_host 2 --from "$tmp/backup.tar" > /dev/null
wait_for 20 test -e "$(host 2)/config/all"
is_back 'a new cluster' "$(host 2)/config/all"
done_testing
