#!/usr/bin/env bash
# A log reader that stalls does not stop the mount.  The lines that it loses are counted.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 1
N=20 web=$(host 1)/status/web
mkdir "$web"

cluster kill 1
rm "$DIR/1/log"
mkfifo "$DIR/1/log"
exec {pipe}<> "$DIR/1/log"
start_reader() {
	cat <&"$pipe" >> "$tmp/seen" {tap_out}>&- {tap_err}>&- &
	reader=$!
}
# lib.sh reads the log at the end, which must not wait for the pipe.
trap 'rm -f "$DIR/1/log"; tap_cleanup' EXIT
start_reader
cluster start 1 {pipe}<&-
cluster ready 60
mv "$DIR/1/log" "$tmp/pipe"
: > "$DIR/1/log"

disable() { timeout -s KILL 20 touch "${@/#/$web/.}"; } # INSTANCE.disabled...: one line each
has_seen() { grep -q "$1" "$tmp/seen"; }
disable first{1..20}.disabled
wait_for 3 has_seen 'first20 was disabled'
is "$(grep -c 'first.* was disabled' "$tmp/seen")" $N 'a reader that keeps up gets every line'

kill "$reader"
wait "$reader"
dd if=/dev/zero of="$tmp/pipe" bs=1 oflag=nonblock 2> /dev/null
ok 'writes work while the pipe is full' disable lost{1..20}.disabled
ok 'so do reads' timeout -s KILL 20 cat "$web/.lost20.disabled"
has_counted() { [ "$(metric 1 govfs_log_lines_dropped)" -ge "$N" ]; }
ok 'the metric counts the dropped lines' wait_for 1 has_counted

start_reader
logs_again() { disable "next$((++n)).disabled" && has_seen 'next.* was disabled'; }
ok 'the log continues when the reader does' wait_for 3 logs_again
is "$(grep -aoP 'log: \K\d+(?= lines were dropped)' "$tmp/seen" | awk '{ n += $1 } END { print n }')" \
    "$(metric 1 govfs_log_lines_dropped)" 'and says how many lines are missing'
done_testing
