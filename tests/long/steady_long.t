#!/usr/bin/env bash
# Memory, descriptors and state size level off under mixed work; see steady.py.
#
#   steady_long.t [ROUNDS [VISITS]]
#
# Hosts 1 to 3 are voters, 4 and 5 are observers, and 6 is a mirror.  Host 1 runs the gateways.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need cc etcdctl jq openssl python3 zstd
python3 -c 'import h2' 2> /dev/null || skip_all 'needs python3-h2'
STORE='file'
# shellcheck source=tests/archive.sh
. "$GOV_SRC/tests/archive.sh"
spawn() { "${@:2}" &> "$DIR/$1.log" {tap_out}>&- {tap_err}>&- & } # HOST/NAME COMMAND...

store_up
cc -shared -fPIC -O1 -fno-builtin -D_GNU_SOURCE -o "$tmp/heap.so" "$GOV_SRC/tests/long/heap.c" ||
    bail_out 'heap.c does not compile'
mkdir "$tmp/heaps"
export HEAP_DIR=$tmp/heaps LD_PRELOAD=$tmp/heap.so
patient_up 1
ENDPOINTS=$(for protocol in zookeeper etcd nacos apollo; do cluster $protocol; done)
for role in '' '' observer observer; do cluster add $role > /dev/null; done
WEB=$(cluster web 1)
ships steady 1 2 3
cluster ready 60
archived 1
new_host 6 --follow "$(url steady)" || bail_out 'the mirror does not start'
cluster partitions

mkdir "$(host 1)/config/app" "$tmp/steps"
install /bin/true "$tmp/steps/nothing"
sync_host "$(host 4)"
spawn 4/reloader gov reload --name app "$(host 4)/config/app" -- true
spawn 4/steps gov step --serve --programs "$tmp/steps" --mount "$(host 4)"
gov quota --history 1M "$(host 1)" > /dev/null
TOKEN=$(gov token create steady --mount "$(host 1)")

# Locks wait for the replay without a time limit, however slow the machine is.
for i in 1 2 3 4 5; do fault $i parking_hold 1; done

unset LD_PRELOAD
export DIR ENDPOINTS WEB TOKEN
for clients in etcd nacos apollo; do PYTHONPATH+=:$GOV_SRC/tests/$clients; done
run_actors long/steady.py "$@"
ok 'all hosts have the same tree' wait_for 6 same 1 2 3 4 5 6
done_testing
