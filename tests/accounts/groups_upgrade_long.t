#!/usr/bin/env bash
# S1: during an upgrade, a revoked account gets no deleted file back through its private group.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need setfacl setpriv
need_release
[ "$(newest_level "$release")" -lt 19 ] || skip_all 'the last release knows private groups'
GOV=$release/gov GOVFSD=$release/govfsd patient_up 2
wait_for 10 uses_newest_level 1 "$release"
upgrade() { cluster kill "$1" && cluster start "$1" && cluster ready 60; }
upgrade 1
export GOV_STATE=$DIR/1/state
d=$(host 1)/config/app b=$(host 1)/config/backed_up
as_account() { setpriv --reuid 4010 --regid 2100004010 --clear-groups "$@"; }
quiet() { "$@" &> "$tmp/said"; }
seen() { echo "$(< "$d/$1") $(as_account cat "$d/$1" 2> /dev/null)"; }

mkdir -m 711 "$d" "$b" && setfacl -m u:4010:rwx "$d" "$b"
as_account sh -c "cd $d && umask 027 && echo good | tee shared kept accepted $b/f > own"
chmod 600 "$d/own"
rm "$d/kept" && quiet gov undelete "$d/kept"
is "$(seen kept)" 'good good' 'an account that still has its grant gets its file back'
quiet gov backup -m "$(host 1)" "$tmp/backup.tar"
rm "$d"/{shared,own,accepted} "$b/f" && setfacl -x u:4010 "$d" "$b"

exits 1 "S1: a revoked account's file is not undeleted" quiet gov undelete "$d/shared"
like "$(< "$tmp/said")" '*user 4010*/config/app/shared*private group*finish the upgrade*' \
    'the refusal names the cause'
ok 'and the file stays deleted' test ! -e "$d/shared"
quiet gov undelete "$d/own"
is "$(seen own)" 'good ' 'a file that is closed to the group returns'

quiet gov restore --from "$tmp/backup.tar" --content-only "$b"
is "$(d=$b seen f)" 'good ' 'S1: a restore from a backup closes the group'
quiet gov restore --with-access "$d/accepted"
is "$(seen accepted)" 'good good' '--with-access accepts the old access'

upgrade 2
wait_for 10 uses_newest_level 1
quiet gov undelete "$d/shared"
is "$(seen shared)" 'good ' 'S1: after the upgrade, the file returns without that group'
done_testing
