#!/usr/bin/env bash
# The console's promotion of lines, without a browser: which lines pair, and that no promotion
# changes a byte that was not selected.  SEED repeats a run.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/promotion.sh
. "$GOV_SRC/tests/operating/promotion.sh"
seed=${SEED:-$RANDOM}
diag "SEED=$seed"

# replaces OLD NEW N NAME: the files differ in line N, and ticking both versions replaces the line.
replaces() { is "$(promote "$1" "$2" "$3")" "$2" "$4"; }

replaces 'motd: good morning|' 'motd: hello|' 1 "an assignment gets its new value"
replaces 'listen 80 ssl;|' 'listen 81 ssl;|' 1 "so does a directive"
replaces 'ssl_protocols TLSv1 TLSv1.1 TLSv1.2;|' 'ssl_protocols TLSv1.2 TLSv1.3;|' 1 \
    "even if it loses several words"
replaces '[a]|port=1|[b]|port=2|' '[a]|port=1|[b]|port=3|' 4 \
    "a key that another section repeats gets its new value"
replaces 'location /a {|root /v1;|}|location /b {|root /b;|}|' \
    'location /a {|root /v2;|}|location /b {|root /b;|}|' 2 "so does a repeated directive"
is "$(promote 'enum all users = no|enum all groups = no|' 'enum all groups = yes|' 1)" \
    'enum all users = no|enum all groups = yes|' "names of three words stay apart"
is "$(promote '<log level="1" name="db"/>|<log level="2" name="web"/>|' \
    '<log level="2" name="db"/>|' 1)" '<log level="2" name="db"/>|<log level="2" name="web"/>|' \
    "an equal level does not count as the name"
is "$(promote 'server a;|' 'server a down;|server b;|' 2)" '?' \
    "a line that gains an argument stays paired"
is "$(promote 'server a backup;|server b;|' 'server a;|' 1)" 'server a;|server b;|' \
    "so does one that loses an argument"
is "$(promote '0 2 root backup|' '0 3 root backup2|0 2 root clean|' 2)" '?' \
    "a new job deletes no job that has moved to another hour"
is "$(promote 'add_header A 1;|' 'add_header B 2;|' 1 alone)" 'add_header B 2;|add_header A 1;|' \
    "a new header keeps another header"
is "$(promote '<host>a</host>|<port>1</port>|' '<host>b</host>|<port>2</port>|' 2)" \
    '<host>a</host>|<port>2</port>|' "an element is replaced in place"
is "$(promote '[c]|size=64|[prod]|host=a|' '[c]|size=64|[staging]|timeout=5|host=b|' 4)" '?' \
    "the user places a line whose predecessor the destination lacks"
is "$(promote_lines '[a-prod]|debug=1|[b-prod]|x=1|' '[a-stg]|[b-stg]|timeout=5|x=1|' \
    -debug=1 +timeout=5)" '?' "a new line does not take the place of an unrelated one"
is "$(promote_lines '[a-prod]|debug=1|[b-prod]|x=1|' '[a-stg]|[b-stg]|timeout=5|x=1|' \
    -debug=1 '-[b-prod]' '+[b-stg]' +timeout=5)" '?' "nor do two"
is "$(promote_lines '}|}|old 1|end|a=1|' '}|}|new 1|end|a=2|' '-old 1' '+new 1')" \
    '}|}|new 1|end|a=1|' "the only lines between two unchanged ones replace each other"
is "$(promote_lines 'a=1|b=1|' 'b=2|a=2|' -a=1 +a=2)" 'a=2|b=1|' \
    "so do two lines of one name whose order has changed"
if /usr/bin/python3 -c 'import yaml' 2> /dev/null; then
	is "$(node "$tmp/promotion.js" "$tmp" settings "$seed" |
	    /usr/bin/python3 "$GOV_SRC/tests/operating/promotion.py" 2>&1)" 'ini json nginx xml yaml' \
	    "a promoted setting lands in its section"
else
	skip "there is no python3-yaml"
fi
is "$(node "$tmp/promotion.js" "$tmp" random "$seed" 2>&1)" '1500 promotions' \
    "random promotions change only the selected lines"
done_testing
