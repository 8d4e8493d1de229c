#!/usr/bin/env bash
# eviction_upgrade_long.t: history written before fair eviction opens whole, and is then protected.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need_release 4b547d32
GOVFSD=$release/govfsd GOV=$release/gov patient_up 3
one=$(host 1)
wait_for 6 setfattr -n gov.keep -v 1y "$one/config"
first=$(rev 1)
for i in 1 2 3; do
	echo "$i" > "$one/config/quiet"
	setfattr -n user.version -v "$i" "$one/config/quiet"
	mkdir "$one/config/d$i"
	echo "$i" > "$one/config/d$i/f"
done
rm -r "$one/config/d1"
mv "$one/config/d2" "$one/config/d3/"
last=$(rev 1)
flood() { for i in {1..400}; do printf "%3000d" "$i" > "$one/busy"; done; }
flood
dump() {
	local r
	gov log --json "$one/config"
	for ((r = first; r <= last; r++)); do
		find "$one/.gov/rev/$r/config" -printf '%p %m %s %T@\n' -type f -exec cat {} +
		getfattr --absolute-names -Rd "$one/.gov/rev/$r/config"
	done
}
before=$(dump) busy=$(gov log --json "$one/busy")
upgrade() { cluster kill "$1" && cluster start "$1" && cluster ready; }

upgrade 1
like "$(gov quota --history 1M "$one" 2>&1)" "*all hosts*" "limits wait for the last upgrade"
nok "so does gov.keep=off" setfattr -n gov.keep -v off "$one"
gov note --state "$(state 1)" $((last + 1)) ''
echo mixed > "$one/other"
ok "the mixed cluster has one digest" wait_for 6 same 1 2 3
upgrade 2
upgrade 3
wait_for 6 gov quota --history 256M "$one"
is "$(dump)$(gov log --json "$one/busy")" "$before$busy" "H1: the old history opens whole"

gov quota --history 1M "$one"
flood
upgrade 1 # drops the kernel's cache of old revisions
like "$(cat "$one/.gov/rev/$((last + 2))/busy" 2>&1)" "*No data available" \
    "H4: the busy file's old records are evicted"
is "$(dump)" "$before" "H4: the quiet files keep theirs"
ok "H4: all hosts evict the same" wait_for 6 same 1 2 3
done_testing
