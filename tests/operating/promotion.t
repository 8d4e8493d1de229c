#!/usr/bin/env bash
# The console's promotion of lines, without a browser: which lines pair, and that no promotion
# changes a byte that was not selected.  SEED repeats a run.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need node diff
make_tmp
seed=${SEED:-$RANDOM}
diag "SEED=$seed"

page=$GOV_SRC/src/gateway/web/page
echo '{"type": "module"}' > "$tmp/package.json"
cp "$page"/{steps,encoding}.js "$GOV_SRC/tests/operating/promotion.js" "$tmp"
# Only parse() is needed, and the imports need a browser.
{ echo 'let symbolicMode, userName, groupName;' && sed '/^import /d' "$page/diff.js"; } \
    > "$tmp/diff.js"

# promote OLD NEW N: ticks line N of NEW, and prints the result.  A | ends each line.
promote() { node "$tmp/promotion.js" "$tmp" tick "$@"; }

# keeps OLD NEW N NAME: ticking line N of NEW adds that line, and deletes none.
keeps() {
	is "$(promote "$1" "$2" "$3" | tr '|' '\n' | grep . | sort)" \
	    "$(tr '|' '\n' <<< "$1$(cut -d '|' -f "$3" <<< "$2")" | sort)" "$4"
}

keeps 'add_header Cache private;|' 'add_header Frame DENY;|add_header Cache none;|' 1 \
    "a new header deletes no other header"
keeps 'add_header Cache private;|' 'add_header Frame DENY;|' 1 \
    "nor one that only the destination has"
is "$(promote '<log name="db" level="1"/>|<log name="web" level="1"/>|' \
    '<log name="web" level="2"/>|' 1)" '<log name="db" level="1"/>|<log name="web" level="2"/>|' \
    "a logger's level replaces its old level, and deletes no other logger"
is "$(promote '[a]|port=1|[b]|port=2|' '[a]|port=1|[b]|port=3|' 4)" '[a]|port=1|[b]|port=3|' \
    "a key that another section repeats gets its new value"
keeps '<log level="1" name="db"/>|<log level="2" name="web"/>|' \
    '<log level="2" name="db"/>|<log level="3" name="web"/>|' 1 "nor does it if the level is first"
is "$(promote 'host all alice md5|host all bob md5|' 'host all bob scram|' 1)" \
    'host all alice md5|host all bob scram|' "one user keeps the other"
keeps 'host all alice md5|host all eve md5|' 'host all bob md5|host all eve md5|' 1 \
    "a new user deletes no other"
keeps 'allow a|allow b|' 'allow a|allow c|' 2 "an unchanged line counts as a repetition"
keeps 'set a 1|set b 1|set c 1|' 'set b 2|set a 2|' 2 "a directive that has moved deletes no other"
is "$(promote 'enum all users = no|enum all groups = no|' 'enum all groups = yes|' 1)" \
    'enum all users = no|enum all groups = yes|' "names of three words stay apart"
is "$(promote 'motd: good morning|' 'motd: hello|' 1)" 'motd: hello|' \
    "an assignment gets its new value, however many words change"
is "$(promote 'listen 80 ssl;|' 'listen 81 ssl;|' 1)" 'listen 81 ssl;|' \
    "a single directive gets its new value"
is "$(node "$tmp/promotion.js" "$tmp" random "$seed" 2>&1)" '1500 promotions' \
    "random promotions change only the selected lines"
done_testing
