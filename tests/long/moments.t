#!/usr/bin/env bash
# CHANGES changes are shipped, and each hundredth moment is restored and compared; `make moments'
# has a million.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq openssl python3
STORE=${STORE:-file}
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"

store_up
patient_up 1
mkdir "$(host 1)/config/moments"
ships one 1
archived 1
ok "A2: each hundredth moment is as it was" \
    python3 "$GOV_SRC/tests/long/moments.py" "$(host 1)" "$(state 1)" "$(url one)" \
    "${CHANGES:-2000}" 100
peak=$(awk '/^VmHWM/ { print $2 }' "/proc/$(pgrep -P "$(cluster pid 1)" govfs-archive)/status")
ok "who ships has needed less than 64 MiB: $peak KiB" test "$peak" -lt 65536
ok "all of it is whole" gov backup --verify "$(url one)" > /dev/null
done_testing
