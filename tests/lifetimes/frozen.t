#!/usr/bin/env bash
# F9, T6: a freeze or a freeze window refuses heartbeats, but ends no registration.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setpriv
patient_up 1
chmod 755 "$tmp"
M=$(host 1) web=$(host 1)/status/web
url=http://$(cluster web 1 | cut -d/ -f3)
gov token --state "$(state 1)" create heartbeats > "$tmp/token"
cp "$GOV" "$tmp/gov"
as_user() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
install -d -o 4001 "$web"
gov ttl "$web" 6s > /dev/null

cat > "$tmp/beat" << 'END'
cd "$1" || exit
case $2 in
appends | rewinds | truncates | unsynced) exec python3 -c 'import os, sys, time
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | (sys.argv[1] == "appends") * os.O_APPEND, 0o644)
while True:
    try:
        if sys.argv[1] == "truncates": os.ftruncate(fd, 0)
        os.pwrite(fd, b"%d\n" % time.time_ns(), 0)
        if sys.argv[1] != "unsynced": os.fsync(fd)
    except OSError: pass
    time.sleep(0.05 if sys.argv[1] == "unsynced" else 0.5)' "$2" ;;
esac
while sleep 0.5; do
	case $2 in
	redirects | dead | stranger) (echo 10.0.0.1:80 > "$2") ;;
	changes) (date +%N > "$2") ;;
	puts) date +%N | "${0%/*}/gov" put "$2" ;;
	requests) date +%N | "${0%/*}/gov" put --url "$3" --api-token-file "$4" "status/web/$2" ;;
	renames) (echo 10.0.0.1:80 > .new) && mv .new "$2" ;;
	esac
done
END
declare -A writer
beat() {
	setpriv --reuid "$1" --regid "$1" --clear-groups sh "$tmp/beat" "$web" "$2" "$url" \
	    "$tmp/token" 2> /dev/null &
	writer[$2]=$!
}
are_listed() { for name; do [ -s "$web/$name" ] || return; done; }
has_expired() { [ ! -e "$web/$1" ]; }
live=(appends changes probe puts redirects requests rewinds truncates unsynced)
for name in appends changes puts redirects rewinds truncates unsynced; do beat 4001 $name; done
beat 0 requests
gov probe --content 10.0.0.1:80 "$web/probe" true 2> "$tmp/probe" &
probe=$!

check_freeze() { # DESCRIPTION COMMAND...
	beat 4001 renames
	wait_for 5 are_listed "${live[@]}" renames || bail_out "$1: no instances: $(ls "$web")"
	as_user 4001 sh -c "echo up > $web/stranger && echo up > $web/dead"
	beat 4002 stranger
	"${@:2}" > /dev/null || bail_out "$1 fails"
	before=$(rev 1)
	nok "F9: $1 refuses a write" as_user 4001 tee "$web/redirects" <<< new 2> /dev/null
	is "$(rev 1)" "$before" "and commits nothing"
	for name in renames stranger; do
		ok "the instance '$name' expires" wait_for 6 has_expired $name
		kill "${writer[$name]}"
	done
	ok "and so does a dead one" wait_for 6 has_expired dead
	ok "T6: the others are refreshed after that" wait_for 6 are_newer_than "$EPOCHSECONDS"
	is "$(cd "$web" && echo *)" "${live[*]}" "and stay registered"
}
are_newer_than() {
	for name in "${live[@]}"; do [ "$(stat -c %Y "$web/$name")" -gt "$1" ] || return; done
} 2> /dev/null
check_freeze 'a freeze' gov freeze -m incident "$M"
exits 1 "a probe reports that it cannot change its content" \
    gov probe --once --content 10.0.0.1:8 "$web/probe" true 2> /dev/null
has_changed() { [ "$(< "$web/$1")" != "${frozen[$1]}" ]; }
declare -A frozen
for name in rewinds truncates unsynced; do frozen[$name]=$(< "$web/$name"); done
gov thaw "$M" > /dev/null
for name in "${!frozen[@]}"; do
	ok "the open file '$name' is written again after the thaw" wait_for 5 has_changed "$name"
done
check_freeze 'a freeze window' gov attr "$M/status" gov.freeze '2020-01-01 00:00 - 2099-01-01 00:00'
is "$(< "$tmp/probe")" "gov: $web/probe: up" "gov probe has reported no error"
kill $probe "${writer[@]}" 2> /dev/null
done_testing
