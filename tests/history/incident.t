#!/usr/bin/env bash
# An incident, as README tells it: a bad change among 500 others is found, shown and taken
# back, on a cluster whose leader dies meanwhile.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

patient_up 3
has_history() { gov status --state "$(state 1)" | grep -q '^history: '; }
ok "history begins by itself" wait_for 10 has_history
config=$(host 1)/config
mkdir -p "$config/app"
seq 100 > "$config/app/limits"
before=$(cat "$(host 1)/.gov/version")

others() { for i in $(seq "$1" "$2"); do echo "$i" > "$config/other$((i % 20))" || return; done; }
ok "many change things" others 1 250
GOV_MESSAGE='INC-7: less load' sed -i 's/^50$/5000000/' "$(host 2)/config/app/limits"
ok "among them somebody makes a mistake" grep -qx 5000000 "$(host 2)/config/app/limits"
ok "and all go on" others 251 500

leader=$(cluster leader)
cluster kill "$leader"
at=$((leader % 3 + 1))
config=$(host "$at")/config
wait_for 20 sh -c 'echo x > "$0/alive"' "$config" 2> /dev/null

gov log "$config/app" > "$tmp/log"
like "$(cat "$tmp/log")" "*h2*sed*limits*INC-7: less load*" "gov log says who, where and why"
rev=$(awk '/limits \+1 -1/ { print $1; exit }' "$tmp/log")
(cd "$config" && gov show "$rev") > "$tmp/show"
like "$(cat "$tmp/show")" "*-50*+5000000*" "gov show has what it did"
gov diff "$before" "$config/app" > "$tmp/diff"
like "$(cat "$tmp/diff")" "*-50*+5000000*" "gov diff, what is different since"

inotifywait -m -e close_write "$(host $((at % 3 + 1)))/config/app" > "$tmp/event" 2>&1 &
watcher=$!
wait_for 10 grep -q established "$tmp/event"
ok "gov restore takes it back" gov restore --to "$before" "$config/app"
ok "who watches on another host wakes" wait_for 10 grep -q "CLOSE.* limits" "$tmp/event"
is "$(sha256sum < "$config/app/limits")" "$(seq 100 | sha256sum)" "H1, H3: all is as it was"
is "$(cat "$config/other0")" 500 "but for what others did"
kill "$watcher"
cluster start "$leader"
ok "the dead one has it, too" wait_for 20 grep -qx 50 "$(host "$leader")/config/app/limits"
ok "and all have the same tree" wait_for 20 same 1 2 3
done_testing
