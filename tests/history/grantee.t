#!/usr/bin/env bash
# A grantee sees the history since the grant, and nothing from before it: as a local user, with
# tokens, and in a partition.  Every name, message and content that must stay hidden has "hunter".
# shellcheck source=tests/api/api.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
need curl jq setfattr setpriv
unset {http,all}_proxy {HTTP,ALL}_PROXY
patient_up 1
umask 022
M=$(host 1)
install "$GOV" "$tmp/gov"
url=$(cluster web 1 | cut -d/ -f1-3)
cluster partitions
add_account member 7001 --groups 7101 > /dev/null

member() { setpriv --reuid 7001 --regid 7001 --groups 7101 "$tmp/gov" "$@"; }
stranger() { setpriv --reuid 7002 --regid 7002 --clear-groups "$tmp/gov" "$@"; }
by_token() { GOV_URL=$url GOV_API_TOKEN=$token gov "$@"; }
put() { printf '%b\n' "$3" | gov put --print-rev --message "$2" "$1"; }
# Of the command's output: the first word of each line.
revisions() { "$@" | grep '^[-0-9]' | cut -d' ' -f1 | xargs; }

# prepare DIR: sets $old, $granted and $new, the revisions of a change, the grant and another change
prepare() {
	install -d -m 700 "$1"
	old=$(put "$1/app" hunter1 'kept\nhunter2')
	put "$1/app" hunter3 kept > /dev/null
	put "$1/hunter4" hunter5 x > /dev/null && mv "$1/hunter4" "$1/renamed"
	put "$1/deleted" hunter6 x > /dev/null && rm "$1/deleted"
	put "$1/later" hunter7 x > /dev/null
	gov access grant @7101 write "$1" > /dev/null
	granted=$(gov sync "$1")
	new=$(put "$1/app" tuning 'kept\nnew')
	rm "$1/later"
}

# examine WHO COMMAND DIR
examine() {
	local who=$1 gov=$2 dir=$3 file command
	is "$(revisions "$gov" log "$dir/app")" "$new $granted" "$who: the log begins with the grant"
	is "$(revisions "$gov" blame "$dir/app")" "- $new" "$who: blame credits no older line"
	is "$("$gov" log "$dir/later" | grep -c .)" 2 "$who: a file that was deleted since has a log"
	is "$("$gov" log "$dir/deleted" 2>&1 | sed s/deleted/never/)" \
	    "$("$gov" log "$dir/never" 2>&1)" "$who: one that was deleted before seems never to exist"
	for file in app renamed later deleted ''; do
		for command in 'log --all --patch' 'log --json' 'blame --json' "diff $old now"; do
			# shellcheck disable=SC2086
			"$gov" $command "$dir/$file" 2>&1
		done
	done > "$tmp/said"
	omits hunter 0 "$who: no command shows anything from before" cat "$tmp/said"
}

# pages PATH: every reply of the HTTP log, with one change each
pages() {
	local at='' reply
	while reply=$(curl -qsf --noproxy '*' -m 120 -H "Authorization: Bearer $token" \
	    "$url/api/v1/history?path=$1&limit=1${at:+&at=$at}"); do
		echo "$reply"
		at=$(jq -r '.at // empty' <<< "$reply")
		[ -n "$at" ] || break
	done
}

shop=$M/config/shop
prepare "$shop"
examine 'a user' member "$shop"
omits tuning 1 'others still get no log' stranger log "$shop/app"
member forget --force "$shop/app" &> /dev/null
ok 'a grantee cannot erase the earlier history' grep -q hunter2 "$M/.gov/rev/$old/config/shop/app"

new_token() { gov token create "$@" --account member --mount "$M" 2> /dev/null; }
token=$(new_token whole --read-only)
examine 'a token' by_token "$shop"
token=$(new_token narrow --path "$shop/app")
is "$(revisions by_token log "$shop/app")" "$new $granted" 'a token for one file has its log'
for file in renamed later; do
	is "$(pages "config/shop/$file")" '' "but not that of the file '$file'"
done
put "$shop/hunter8" hunter9 x > /dev/null && mv "$shop/hunter8" "$shop/moved"
token=$(new_token moved --path "$shop/moved")
is "$(pages config/shop/moved | jq -rs '[.[].changes[].names[].path] | join(" ")')" \
    config/shop/moved "nor a file's history from outside its paths"

# A page ends after a few milliseconds, so some of these end among the hidden changes.
install -d -m 700 "$M/config/busy"
python3 - "$M/config/busy/hunter" <<'END'
import os, sys
file = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY, 0o644)
for _ in range(600):
    os.write(file, b'x')
    os.fsync(file)
END
mv "$M"/config/busy/{hunter,plan}
gov access grant @7101 read "$M/config/busy" > /dev/null
token=$(new_token pages)
pages config/busy/plan > "$tmp/pages"
is "$(jq -sc '[.[].changes[].n]' "$tmp/pages")" '[1]' 'the pages count only the grant'
omits "hunter|$(printf hunter | od -An -tx1 | tr -d ' ')" 0 'and no cursor has the earlier name' \
    cat "$tmp/pages"

# The directory's mode opens and closes it without a change of the file.
install -d -m 700 -g 7101 "$M/config/twice"
put "$M/config/twice/f" hunter 'a\nb' > /dev/null
chmod 750 "$M/config/twice"
put "$M/config/twice/f" first 'a\nvisible' > /dev/null
chmod 700 "$M/config/twice"
put "$M/config/twice/f" hunter 'a\nhidden' > /dev/null
chmod 750 "$M/config/twice"
last=$(put "$M/config/twice/f" second 'c\nhidden')
omits hunter 0 'the log omits the time between two grants' member log --patch "$M/config/twice/f"
is "$(revisions member blame "$M/config/twice/f")" "$last -" 'and blame credits nobody with its lines'

install -d -m 700 "$M/config/unkept"
setfattr -n gov.keep -v off "$M/config/unkept"
echo 1 | tee "$M"/config/unkept/{a,b} > /dev/null
gov access grant @7101 read "$M/config/unkept" > /dev/null
echo 2 > "$M/config/unkept/c"
like "$(gov log "$M/config/unkept" 2>&1)" '*incomplete: * changes in revisions*' \
    'root gets the count and authors of missing changes'
like "$(member log "$M/config/unkept" 2>&1)" '*incomplete: changes were evicted*' \
    'a grantee learns only that changes are missing'
mkdir "$M/config/public"
setfattr -n gov.keep -v off "$M/config/public"
echo 1 | tee "$M"/config/public/{a,b} > /dev/null
like "$(stranger log "$M/config/public" 2>&1)" '*incomplete: * changes in revisions*' \
    'a user who always had access gets the count'

gov access revoke @7101 "$shop" > /dev/null
omits tuning 1 'a revocation closes the log again' member log "$shop/app"
is "$(pages config/shop/app)" '' 'also for tokens'

partition create team --hosts all --timeout 5m > /dev/null || bail_out 'there is no partition'
prepare "$M/team/config/shop"
examine 'in a partition' member "$M/team/config/shop"
omits tuning 1 'others get no log there' stranger log "$M/team/config/shop/app"
is "$(pages team/config/shop/app)" '' "nor does a token of the root cluster"
url=$(partition_web team | cut -d/ -f1-3)
gov account add member --uid 7001 --groups 7101 --state "$DIR/1/state.d/team" <<< password1 > /dev/null
token=$(gov token create own --account member --state "$DIR/1/state.d/team" 2> /dev/null)
is "$(pages config/shop/app | jq -rs '[.[].changes[].rev] | join(" ")')" "$new $granted" \
    "the partition's own token has the log since the grant"
done_testing
