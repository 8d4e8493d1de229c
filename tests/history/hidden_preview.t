#!/usr/bin/env bash
# A user previews the restore of a permanent file below a TTL directory that has changed since.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setfattr setpriv
patient_up 1
d=$(host 1)/config/service plain=$(host 1)/config/plain
as_owner() { setpriv --reuid 4701 --regid 4701 --clear-groups "$@"; }
preview() { gov restore --dry-run --to "$good" "$@"; }
owners_preview() { as_owner gov restore --dry-run --to "$good" "$@"; }

mkdir "$d" && gov attr "$d" gov.lifetime ttl=1h && chown 4701 "$d"
touch "$d/f" && setfattr -n gov.lifetime -v forever "$d/f" && chown 4701 "$d/f"
echo good > "$d/f"
mkdir "$plain" && chown 4701 "$plain"
good=$(rev 1)
echo bad > "$d/f" && echo up > "$d/instance"
as_owner touch "$plain/new"
like "$(owners_preview "$d/f")" '# config/service/f (cannot be shown: *)' \
    'the preview says that it cannot show the file'
is "$(owners_preview --json "$d/f" | jq -c '.. | objects | select(.hidden) | [.path, .what]')" \
    '["config/service/f","changed"]' 'also in JSON'
like "$(preview "$d/f")" '*+good*' "root's preview shows the change"
like "$(owners_preview "$plain")" '*deleted file*' 'a newer file is still shown as deleted'
ok 'the restore succeeds' as_owner gov restore --to "$good" "$d/f" &> /dev/null
is "$(< "$d/f")" good 'and brings back the content'
done_testing
