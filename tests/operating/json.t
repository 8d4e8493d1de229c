#!/usr/bin/env bash
# What gov prints with --json has the keys that gov-json(7) lists for that command: no
# others, and all of them but those that are named here as seldom.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setfattr
patient_up 1
S=(--state "$(state 1)")
cd "$(host 1)/config" || exit

# listed COMMAND: the fields in the subsection of JSON whose title names the command
listed() {
	sed -n '/^.Sh DESCRIPTION/,$p' "$GOV_SRC/man/gov-json.7.in" | awk -v command="$1" '
		/^\.Ss / { mine = substr($0, 5) ~ "(^|, )" command "(,|$)" }
		mine && substr($0, 17) ~ /^(integer|string|boolean|array|object)  / { print $1 }'
}
snapshot() {
	sed -n '/^.Sh STATUS REPORT/,/^.Ed/p' "$GOV_SRC/man/govfs-watching.7.in" |
	    sed '1,/^.Bd/d; $d' | awk '{ print $1 }'
}
printed() { jq -r '.. | objects | keys[]' "$tmp/out"; }
but() { comm -23 <(sort -u) <(tr ' ' '\n' <<< "$*" | sort -u) | xargs; }

# has_keys ENTRY 'SELDOM KEYS'|any ARGUMENTS OF GOV...
has_keys() {
	local keys
	keys=$(listed "$1")
	case $1 in
	top | status) keys+=" $(snapshot)" ;;
	diff) keys+=" $(listed log)" ;;
	esac
	gov "$3" --json "${@:4}" > "$tmp/out" 2> "$tmp/err"
	[ -n "$(printed)" ] || result 1 "gov $3 prints JSON: $(cat "$tmp/err")"
	is "$(printed | but "$keys")" '' "gov $3 prints no other keys than the manual has"
	[ "$2" = any ] ||
	    is "$(tr ' ' '\n' <<< "$keys" | but "$2" "$(printed)")" '' "and all of those"
}

echo 1 > f
has_keys put 'error' put -m why f <<< 2
has_keys cat 'content_hex' cat f
has_keys blame '' blame f
has_keys log 'approved_by kind restored_rev traceparent from history time_s by mode gid' log -p f
has_keys log any log members "${S[@]}"
has_keys diff any diff f
has_keys restore 'alternatives to text' restore f
gov tag good "${S[@]}" > /dev/null
has_keys tag '' tag "${S[@]}"
mkdir "$tmp/new" && echo 3 > "$tmp/new/f"
has_keys apply '' apply "$tmp/new" .
has_keys sync 'behind down loaded reloaders skipped_hosts' sync .
has_keys ttl '' ttl f
gov freeze -m why f > /dev/null
has_keys freeze 'until_s' freeze "${S[@]}"
nok 'what is frozen' gov put f <<< 4 2> /dev/null
has_keys why 'remedy modes' why f
gov thaw f > /dev/null
has_keys checkpoint '' checkpoint .
has_keys 'backup' 'seconds history first_rev first_seconds checkpoints gaps whole' \
    backup "${S[@]}" "$tmp/backup.tar"
has_keys health any health .
has_keys status any status .
has_keys top any top .
has_keys members 'allow disposable departed' members "${S[@]}"
has_keys invite 'disposable tokens role uses expires_in_s allow' invite "${S[@]}"
has_keys invite 'code allow' invite --list "${S[@]}"
mkdir ruled && wait_for 5 setfattr -n gov.approve -v 1 ruled
has_keys rules '' rules ruled
has_keys proposals any apply --message why "$tmp/new" ruled
has_keys proposals 'proposal rev replaced_by says at_s text' proposals "${S[@]}"
cd / || exit
cluster kill 1
has_keys fsck '' fsck "$(state 1)"
has_keys init '' init --state "$tmp/other"
done_testing
