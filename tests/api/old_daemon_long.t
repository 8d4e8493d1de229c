#!/usr/bin/env bash
# During an upgrade, govfs-web can start before govfsd is reloaded.  Each read and write of a file
# then gives the right bytes, or names the remedy.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need curl jq
need_release
GOVFSD=$release/govfsd patient_up 1
gov web --state "$(state 1)" --listen 127.0.0.1:0 > "$tmp/link" &
server=$!
wait_for 30 grep -q login "$tmp/link"
link=$(cat "$tmp/link") token=''

api() { # ROUTE [OPTION...]
	curl -qs --fail-with-body --noproxy '*' -m 120 -H "Authorization: Bearer $token" \
	    -o "$tmp/reply" "${@:2}" "${link%%#*}api/v1/$1"
}
names_remedy() { grep -q 'systemctl reload govfs' "$tmp/reply"; }
writes() {
	if api "files/$1" -T "$tmp/$1"; then cmp "$tmp/$1" "$(host 1)/$1"; else names_remedy; fi
}
reads() {
	cp "$tmp/$1" "$(host 1)/$1" || return
	if api "files/$1"; then cmp "$tmp/$1" "$tmp/reply"; else names_remedy; fi
}

api login -d "{\"code\":\"${link##*=}\"}"
token=$(jq -r .token "$tmp/reply")
seq 100000 > "$tmp/text"
printf 'a\0\377' > "$tmp/binary"
for name in text binary; do
	ok "$name: PUT succeeds or names the remedy" writes $name
	ok "$name: GET succeeds or names the remedy" reads $name
done
kill $server
done_testing
