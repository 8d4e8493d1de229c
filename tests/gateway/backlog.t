#!/usr/bin/env bash
# Large writes wait in the gateway: each reaches govfsd once, and no other client's session ends.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3 ss
patient_up 1
gateway_up
n_large=40

# The writes exceed what govfsd accepts at once, and none is committed before all have arrived.
sent=$(metric 1 govfs_deals)
is "$(client "import os, subprocess, time
def gov(*args):
    return subprocess.check_output(['gov', 'debug', args[0], '--state', '$(state 1)', *args[1:]])
def n_submitted():
    return int(gov('metrics').split(b'\ngovfs_deals ')[1].split()[0])
writers = [Client(gateway, 40000, patience=120) for _ in range($n_large)]
idle = Client(gateway, 4000)
idle.create('/idle', b'', EPHEMERAL)
before = n_submitted()
gov('fault', '--', 'wal_sync_hold', '1')
for i, w in enumerate(writers):
    w.ask(1, f'/large{i}', os.urandom(900000), OPEN, 0)
    w.ask(5, f'/large{i}', b'pipelined', -1)
    idle.ask(11), idle.answer()
c.ask(1, '/small', b'', OPEN, 0)
print(n_submitted() - before < $n_large)
gov('fault', '--', 'wal_sync_hold', '0')
c.answer()
for w in writers:
    w.answer(), w.answer()
    idle.ask(11), idle.answer()
print(c.get('/small')[1].czxid < c.get('/large$((n_large - 1))')[1].czxid)
print({c.get(f'/large{i}')[0] for i in range($n_large)}, c.get('/idle')[1].owner != 0)")" \
    "True
True
{b'pipelined'} True" "a small write overtakes the backlog, whose pipelined writes keep their order"
ok "no write is submitted twice" test $(($(metric 1 govfs_deals) - sent)) -le $((3 * n_large + 8))
connections() { ss -Hxp | grep -c "/socket .*pid=$(cluster pid 1),"; }
is "$(connections) $(metric 1 govfs_doors)" '2 1' "renewals have a connection of their own"
done_testing
