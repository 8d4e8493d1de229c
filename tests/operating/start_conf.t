#!/usr/bin/env bash
# What operators type into a configuration works, or the message says what to do.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

conf() { cluster conf "$1"; }
check() { # I: as before a restart; $tmp/why
	"$GOVFSD" -t -c "$(conf "$1")" --state "$(state "$1")" > "$tmp/why" 2>&1
}
try() { # SED SENTENCE: host 1's configuration so changed is refused with that
	cp "$(conf 1)" "$tmp/conf"
	sed -i "$1" "$(conf 1)"
	nok "refused: $2" check 1
	like "$(cat "$tmp/why")" "*$2*" "and says so"
	cp "$tmp/conf" "$(conf 1)"
}
logged() { grep -q "$2" "$DIR/$1/log"; }

cluster_up 3
ok "govfsd -t is content, beside a daemon that runs" check 1
try 's/^listen = .*/listen = 127.0.0.1:9/' \
    "listen is 127.0.0.1:9, but ?members? has h1 at 127.0.0.1:"
try 's/^h2 = \([^ ]*\).*/h2 = \1 127.0.0.1:7/; s/^h3 = \([^ ]*\).*/h3 = \1 127.0.0.1:7/' \
    "h2 and h3 cannot both be at 127.0.0.1:7"
try 's/^h3 = .*/&\nd = 4f 127.0.0.4:7440/' "adds d (000000000000004f)"
try 's/^name = .*/&\nmax_file = 2M/' "it belongs below ?cluster?"
try '/^\[host\]/d' "put a line ?host? above it"
nok "gov init refuses another address than the list's" \
    "$GOV" init -c "$tmp/new.conf" --state "$tmp/new" --name a \
    --listen 127.0.0.1:9 --members a=1f@127.0.0.1:7440,b=2f@127.0.0.1:7441 \
    2> "$tmp/why"
like "$(cat "$tmp/why")" "*make them match*" "and says why"

# ---- what a cluster keeps ----

cluster kill 2
printf '[cluster]\nmax_file = 2 MB # more\n' >> "$(conf 2)"
cluster start 2
ok "a setting that the cluster has otherwise is said to be unused" \
    wait_for 10 logged 2 "max_file = 2097152 is ignored"
done_testing
