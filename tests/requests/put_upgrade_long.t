#!/usr/bin/env bash
# gov put names the same refusals with the govfsd of 0.3.0, which gives no code for them.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
need_release 8f29be52
GOVFSD=$release/govfsd
patient_up 1
D=$(host 1)/config
refusal() { gov put --json "$@" <<< 1 2> /dev/null | jq -r '"\(.exit_code) \(.refusal)"'; }

mkdir "$D/frozen" "$D/window" "$D/guarded"
touch "$(host 1)/locks/app"
gov freeze -m test "$D/frozen" > /dev/null
gov attr "$D/window" gov.freeze '2001-01-01 - 2099-01-01'
gov attr "$D/guarded" gov.guard /locks/app
is "$(refusal "$D/frozen/x")" '1 frozen' "a freeze"
is "$(refusal "$D/window/x")" '1 freeze_window' "a freeze window"
is "$(refusal "$D/guarded/x")" '4 lock_required' "a missing lock"
is "$(refusal --if-rev 0 "$D/guarded/x")" '4 lock_required' "also with --if-rev"
done_testing
