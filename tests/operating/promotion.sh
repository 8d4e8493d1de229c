# shellcheck shell=bash disable=SC2154
# Runs the console's promotion of lines in Node, without a browser.
need node diff
make_tmp

page=$GOV_SRC/src/gateway/web/page
echo '{"type": "module"}' > "$tmp/package.json"
cp "$page"/{steps,encoding}.js "$GOV_SRC/tests/operating/promotion.js" "$tmp"
# Only parse() is needed, and the imports need a browser.
{ echo 'let symbolicMode, userName, groupName;' && sed '/^import /d' "$page/diff.js"; } \
    > "$tmp/diff.js"

# promote OLD NEW N [alone]: ticks line N of NEW and, unless "alone", the old line of that name.
# Prints the result, or ? if the user would have to choose the place.  A | ends each line.
promote() { node "$tmp/promotion.js" "$tmp" tick "$@"; }

# promote_lines OLD NEW LABEL...: the same for the lines "-OLD LINE" and "+NEW LINE".
promote_lines() { node "$tmp/promotion.js" "$tmp" select "$@"; }
