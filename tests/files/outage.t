#!/usr/bin/env bash
# O5: a descriptor whose commit is lost in an outage reports that, and then works again, unless the
# rest of a rewrite would go into the old content.  See outage.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
cluster_up 3
leader=$(cluster leader)
ok 'the outage outlasts the session' python3 "$GOV_SRC/tests/files/outage.py" "$DIR" \
    $((leader % 3 + 1)) "$leader" > "$tmp/results"
passes() { is "$(sed -n "s/^$1 //p" "$tmp/results")" ok "$2"; }

passes log 'O5: one write to a log reports the loss, and the next one works'
passes new_log 'O5: also if the creation of the log was lost'
passes log_after_reload 'O5: also across a reload'
passes two_descriptors 'F2: each descriptor reports the loss of its own writes'
passes rewrite 'F1: a lost rewrite continues only after a truncation'
passes new_file 'F1: the rest of a new file is not published alone'
passes rewritten_heartbeat 'O5: a heartbeat that starts again replaces the whole content'
passes expired_heartbeat 'O5: an expired heartbeat returns'
passes lost_lock 'L4: a descriptor whose lock is lost keeps failing'
passes registration 'T6: a registration that is written once survives the outage'
passes overtaken_heartbeat "O5: a timed-out heartbeat does not replace another host's later save"
passes overtaken_after_expiry 'O5: nor the file that has taken its name after the expiry'
passes heartbeat_under_lost_lock 'O5: it does not follow a lost lock, and its descriptor recovers'
passes heartbeat_under_released_lock 'O5: the same if the lock was released during the outage'
ok 'all hosts have the same digest' wait_for 10 same 1 2 3
done_testing
