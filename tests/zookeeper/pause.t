#!/usr/bin/env bash
# A pause of govfsd closes the port, but keeps the connections of clients with time to spare.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3
cluster_up 1
gateway_up

# paused TIMEOUT_MS CODE: runs the code once a session `s' exists and the pause has closed the port
paused() {
	client "import os, signal, time
pid = $(cluster pid 1)
s = Client(gateway, $1, patience=120)
os.kill(pid, signal.SIGSTOP)
try:
    while True:
        dial(gateway).close()
        time.sleep(0.1)
except ConnectionError:
    pass
def outcome():
    try: return s.answer() and 'answered'
    except ConnectionError: return 'closed'
$2"
}
is_open() { (: <> "/dev/tcp/${gateway/://}"); }

is "$(paused 60000 's.ask(11); os.kill(pid, signal.SIGCONT); print(outcome())')" answered \
    "Z5: a client keeps its connection through a pause of govfsd"
wait_for 10 is_open
is "$(paused 9000 's.ask(11); print(outcome()); os.kill(pid, signal.SIGCONT)')" closed \
    "Z5: it gets no answer from a govfsd that hangs, and is disconnected"
wait_for 10 is_open
is "$(paused 60000 's.socket.settimeout(30); os.kill(pid, signal.SIGKILL); print(outcome())')" \
    closed "Z5: it is disconnected when that govfsd ends"
done_testing
