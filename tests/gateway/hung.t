#!/usr/bin/env bash
# A gateway that hangs keeps its connection to govfsd, and still raises gateway-down.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
patient_up 2
cluster etcd > /dev/null
cluster zookeeper > /dev/null
cluster restart 2 # now govfsd expects both gateways

alarms() { # HOST
	gov health --json --state "$(state "$1")" |
	    jq -r '.findings[] | select(.code == "gateway-down") | .text'
}
has_alarm() { [[ $(alarms "$1") == *'hung or not running on h2: etcd' ]]; }
has_none() { [ -z "$(alarms "$1")" ]; }

gateway=$(< "$DIR/2/etcd.pid")
kill -STOP "$gateway"
ok 'its host names the hung gateway, and not the idle one' wait_for 6 has_alarm 2
ok 'so does another host' wait_for 3 has_alarm 1
kill -CONT "$gateway"
ok 'the alarm ends with the hang' wait_for 3 has_none 2
done_testing
