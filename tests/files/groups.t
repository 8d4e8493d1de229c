#!/bin/bash
# Permission by groups, for users who are in more of them than a command carries.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need setpriv
cluster_up 2
a=$(host 1)/config
all=$(seq -s, 7001 7300)
# The kernel keeps them in order: of the first 32 none matters here.
as() { setpriv --reuid 65534 --regid 65534 --groups "$all" sh -euc "$@"; }
nok "one user is in 300 groups" as 'cd "$0"; test -w .' "$a"

mkdir -m 770 "$a/ours" "$a/theirs"
chgrp 7299 "$a/ours"
chgrp 7298 "$a/theirs"
echo old > "$a/ours/file"
chmod 660 "$a/ours/file"
chgrp 7297 "$a/ours/file"
ok "a file that the group may write" as 'echo new > "$0"' "$a/ours/file"
is "$(cat "$a/ours/file")" new "... is written"
ok "names in a directory of the group" as 'cd "$0/ours"
    echo 1 > made; mkdir dir; ln -s made link; ln made again; mv made moved
    mv moved ../theirs/; mv dir ../theirs/; rm again link' "$a"
ok "... are made, moved and removed" test -s "$a/theirs/moved" -a -d "$a/theirs/dir"
ok "a file is given to one of the groups" as 'echo x > "$0"; chgrp 7250 "$0"' \
    "$a/ours/given"
is "$(stat -c %g "$a/ours/given")" 7250 "... which it has then"
ok "so is one that isn't there yet for others" as 'exec 3> "$0"
    chgrp 7251 "$0"; echo x >&3' "$a/ours/unborn"
is "$(stat -c %g "$a/ours/unborn")" 7251 "... which it has then"
cp "$GOV" "$tmp/gov" # where it was built, others may have no way in
as '"$0" why "$1"' "$tmp/gov" "$a/ours/file" > "$tmp/why" 2>&1 || :
nok "gov why knows the groups, too" grep "may not\|EACCES\|denied" "$tmp/why"
nok "not to another group" as 'chgrp 7000 "$0" 2> /dev/null' "$a/ours/given"
done_testing
