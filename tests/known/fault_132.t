#!/usr/bin/env bash
# The console's promotion pairs lines without "=" by their first word.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/promotion.sh"
old='add_header Cache-Control private;|' new='add_header X-Frame-Options DENY;|'

known_fault 132 "$(promote "$old" "$new" 1)" "$new" "$old$new" 'a new header keeps another header'
is "$(promote "$old" "$new" 1 alone)" "$old$new" 'the workaround: a cleared box keeps both'
done_testing
