#!/usr/bin/env bash
# An elected service saves its state under another lock when it gets SIGTERM.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock
patient_up 3
cat > "$tmp/service" <<'END'
trap 'echo "$3" | flock "$1/locks/state" tee "$1/config/state"; exit' TERM
touch "$2/runs.$3"
while :; do sleep 0.1; done
END
start_service() { # STATE
	gov elect --mount "$(host 2)" db -- sh "$tmp/service" "$(host 2)" "$tmp" "$1" &> /dev/null &
	wait_for 5 test -e "$tmp/runs.$1"
}
saved() { wait_for 5 gov cat --strict "$(host 1)/config/state"; }

start_service first
kill $! && wait $!
is "$(saved)" first 'the workaround: a service that is stopped before govfsd saves its state'
start_service second
kill "$(cluster pid 2)" && wait $!
is "$(saved)" first 'CAVEATS in gov-lock(1): one that the stop of govfsd ends gets no lock'
done_testing
