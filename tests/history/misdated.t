#!/usr/bin/env bash
# A8: after the clocks were ahead, a lookup by time fails instead of finding older content.  Slow
# clocks and ordinary skew do not make it fail.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
need_mounts
need jq openssl
STORE='file'
store_up
patient_up 1
ships a 1
file=$(host 1)/config/file
cluster ready 60
archived 1

# Times have whole seconds.
has_passed() { [ "$EPOCHSECONDS" -gt "$1" ]; }
next_second() { wait_for 2 has_passed "$EPOCHSECONDS"; }
# moment [SKEW]: a time between the last change and the next one, by a clock that is so far ahead
moment() { next_second && date -u -d "@$((EPOCHSECONDS + ${1:-0}))" +%FT%TZ && next_second; }
restored() { gov restore --to "$1" "$file" > "$tmp/said" 2>&1 && cat "$file"; }
from_archive() { fetched "$(url a)" "$1" && cat "$tmp/fetched/config/file"; }
at() { cat "$(host 1)/.gov/at/$1/config/file"; }

echo first > "$file"
first=$(moment)
echo second > "$file"

fault 1 wall_jump_s -600
is "$(restored "$first")" first 'a cluster whose clocks are slow restores by time'
fault 1 wall_jump_s 0

echo skewed > "$file"
skewed=$(moment)
fault 1 wall_jump_s 4
skew_ends=$((EPOCHSECONDS + 5))
echo later > "$file"
fault 1 wall_jump_s 0
archived 1
is "$(at "$skewed")" skewed 'after a skew of 4 s, .gov/at finds a time'
is "$(from_archive "$skewed")" skewed 'so does the archive'
is "$(restored "$skewed")" skewed 'and so does gov restore'
ok 'which also accepts a relative time' gov restore --dry-run --to 1s "$file" > /dev/null
wait_for 10 has_passed $skew_ends

fault 1 wall_jump_s 45
echo ahead > "$file"
fault 1 wall_jump_s 0
wait_for 10 alarmed 1 '^time'
echo wanted > "$file"
wanted=$(moment)
echo unwanted > "$file"
exits 3 'A8: after the clocks were 45 s ahead, gov restore refuses a relative time' restored 2s
exits 3 'A8: and an absolute one' restored "$wanted"
is "$(< "$file")" unwanted 'and changes nothing'

# To this cluster, the machine that reads its archive has a slow clock.
fault 1 wall_jump_s 300
echo rescued > "$file"
rescued=$(moment 300)
echo bad > "$file"
archived 1
is "$(from_archive "$rescued")" rescued 'a machine whose clock is slow restores the archive by time'

fault 1 wall_jump_s 0
ok 'the corrected clock raises the warning' wait_for 10 alarmed 1 '^time'
echo good > "$file"
good=$(moment) good_rev=$(rev 1)
echo bad > "$file"
ok 'cluster time has not stepped back' test "$(stat -c %Y "$file")" -ge "$(date -d "$rescued" +%s)"
archived 1
exits 3 'A8: gov restore refuses a time among misdated changes' restored "$good"
like "$(< "$tmp/said")" '*dated in the future*name a revision*' 'says why'
is "$(< "$file")" bad 'and changes nothing'
exits 3 'A8: it refuses a relative time' restored 2s
like "$(< "$tmp/said")" '*ambiguous*name a revision*' 'which either clock could mean'
nok 'so does .gov/at' at "$good" 2> /dev/null
nok 'A8: so does the archive' from_archive "$good"
like "$(< "$tmp/fetched.err")" '*dated in the future*--to [0-9]*' 'which names a revision'
nok 'A8: and so does gov init --from' new_host 2 --from "$(url a)" --to "$good"
like "$(< "$tmp/init.out")" '*dated in the future*' 'for the same reason'

is "$(from_archive '')" bad 'the newest state of the archive can be restored'
is "$(from_archive "$good_rev")" good 'so can a revision'
is "$(from_archive "$first")" first 'and a time before the jump'
is "$(restored "$good_rev")" good 'gov restore takes a revision'
is "$(restored "$first")" first 'and a time before the jump'
done_testing
