#!/usr/bin/env bash
# The search for lost watchers beside a stuck process, and among thousands of watchers.
# shellcheck disable=SC2317
if [ -z "${HAS_OWN_MOUNTS:-}" ] && unshare --mount true 2> /dev/null; then
	HAS_OWN_MOUNTS=1 exec unshare --mount "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3
[ -n "${HAS_OWN_MOUNTS:-}" ] || skip_all 'needs a mount namespace'
patient_up 1
. "$GOV_SRC/tests/operating/lost_watchers.sh"

# Which files of /proc block for a stuck process depends on the kernel, so a FIFO stands in.
mkdir -p "$tmp"/stuck/{fd,fdinfo}
ln -s anon_inode:inotify "$tmp/stuck/fd/3"
mkfifo "$tmp/stuck/fdinfo/3"
stick() { mount --bind "$tmp/stuck" "/proc/$1" || bail_out "cannot cover /proc/$1"; }

start_watcher stuck; stuck=$watcher
start_watcher proxy; proxy=$watcher
stick $stuck
for signal in KILL TERM; do
	end_daemon $signal
	start_daemon
	ok "SIG$signal: a stuck process blocks no mount, and hides no other watcher" \
	    wait_for 5 names $proxy
done
is "$(grep -c "skips pid $stuck, which is stuck" "$DIR/1/log")" 2 'the log names that process'

like "$(notice .text)" '*"proxy"*and perhaps others; the search for them was incomplete' \
    'the notice says that it may lack programs'

echo proxy > "$tmp/stuck/comm"
mkfifo "$tmp/stuck/stat"
stick $proxy
exec 5> "$tmp/stuck/stat" # returns when govfsd reads that file
ok 'gov health answers while a recorded watcher is stuck' names $proxy
ok 'a reload succeeds' cluster restart 1
ok 'and keeps the notice' wait_for 5 names $proxy
ok 'a stop succeeds' end_daemon TERM
umount -l "/proc/$proxy"
exec 5>&-
start_daemon

many_stuck=("$stuck")
for _ in 1 2 3 4 5; do
	start_watcher stuck
	stick $watcher
	many_stuck+=("$watcher")
done
end_daemon KILL
start_daemon
like "$(grep 'search for inotify watchers' "$DIR/1/log" | tail -n 1)" '*pid*limit of two seconds*' \
    'among many stuck processes, the search gives up and says so'
for pid in "${many_stuck[@]}"; do umount -l "/proc/$pid"; kill "$pid"; done
: > "$DIR/1/log"
kill "$proxy"
names_nobody() { [[ $(notice .text) == 'programs may have lost'* ]]; }
wait_for 15 names_nobody # the gauge is also 0 before the first check after a start
like "$(notice .text)" 'programs may have lost*incomplete' 'the notice stays without any known program'
like "$(notice .remedy)" 'restart every program*delete the file lost-watchers*' 'and says how to end it'
rm "$(state 1)/lost-watchers"
has_no_notice() { [ -z "$(notice .code)" ]; }
ok 'which works' wait_for 15 has_no_notice
start_watcher proxy; proxy=$watcher

start_watcher many 4001 2000
end_daemon KILL
start_daemon
if grep -q 'search for inotify watchers ended at pid' "$DIR/1/log"; then
	skip 'this machine is too busy to search 2,000 processes in two seconds'
else
	ok 'the gauge counts thousands of watchers' wait_for 10 gauge_is 2001
	like "$(notice .text)" "*changes: \"proxy\" (pid $proxy*" "they do not hide root's program"
	is "$(notice '.programs | length')" 1000 'the list in JSON is limited'
	kill $watcher
	ok 'and they leave the notice when they end' wait_for 10 names $proxy
fi

sed -n '/# - alert: GovfsLostWatchers/,$s/^ *# //p' "$GOV_SRC/examples/monitoring/rules.yml" |
    sed 's/^/    /; 1i groups:\n  - name: govfs\n    rules:' > "$tmp/rules.yml"
cat > "$tmp/rules_test.yml" <<'END'
rule_files: [rules.yml]
tests:
  - interval: 1m
    input_series: [{series: 'govfs_lost_watchers{instance="a"}', values: 0 1 0 2 2 2}]
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 3m}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: [{value: 1}]}
END
if command -v promtool > /dev/null; then
	ok 'the commented rule fires for lasting watchers only' \
	    promtool test rules "$tmp/rules_test.yml" > /dev/null
else
	skip 'needs the program promtool'
fi
done_testing
