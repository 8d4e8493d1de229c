#!/usr/bin/env bash
# A user previews the restore of a permanent file below a TTL directory that has changed since.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need setfattr setpriv
patient_up 1
d=$(host 1)/config/service
as_owner() { setpriv --reuid 4701 --regid 4701 --clear-groups "$@"; }
preview() { "$@" gov restore --dry-run --to "$good" "$d/f" 2>&1 | grep -xo 'deleted file.*\|+good'; }

mkdir "$d" && gov attr "$d" gov.lifetime ttl=1h && chown 4701 "$d"
touch "$d/f" && setfattr -n gov.lifetime -v forever "$d/f" && chown 4701 "$d/f"
echo good > "$d/f"
good=$(rev 1)
echo bad > "$d/f" && echo up > "$d/instance"
known_fault 89 "$(preview as_owner)" 'deleted file mode 100644' +good 'the preview shows the change'
is "$(preview)" +good "the workaround: root's preview shows it"
done_testing
