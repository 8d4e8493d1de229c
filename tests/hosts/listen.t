#!/usr/bin/env bash
# Hosts whose listen address is a wildcard, or is missing from the machine.
# shellcheck disable=SC2317
[ -n "${IN_NAMESPACE:-}" ] || ! unshare -n true 2> /dev/null ||
    IN_NAMESPACE=1 exec unshare -n bash "$0"
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ -n "${IN_NAMESPACE:-}" ] || skip_all 'needs a network namespace'
need ip jq nsenter
ip link set lo up
make_tmp
cd "$tmp" || exit

on() { gov "$2" --state "$tmp/$1" "${@:3}"; }
# start HOST [WRAPPER...]
start() { "${@:2}" "$GOVFSD" -c "$1.conf" --no-mount 2> "$1.log" {tap_out}>&- {tap_err}>&- & }
writes() { on "$1" put config/f <<< "$1"; }
invite() { on "$1" invite "${@:2}" > token 2> err; }
join() { on "$1" join -c "$1.conf" --name "$1" --listen "$2" - < token > /dev/null; }
alarms() { on "$1" health --json | jq -er '[.findings[].code] | join(" ")'; }
has_alarm() { alarms "$1" | grep -qw "$2"; }
lacks_alarm() { alarms "$1" | grep -qvw "$2"; }

on a init -c a.conf --name a --listen 192.0.2.1:7001 > /dev/null
start a
wait_for 6 writes a
ok 'a single host need not listen' lacks_alarm a not-listening
wait_for 5 invite a --role observer
ok 'with an open invitation, it has the alarm' wait_for 5 has_alarm a not-listening
invite a --role observer
like "$(cat err)" '*warning: a accepts no connections*ip address*' 'gov invite warns'
ip address add 192.0.2.1/32 dev lo
ok 'the alarm clears when the address appears' wait_for 5 lacks_alarm a not-listening

join b 192.0.2.2:7002
start b
wait_for 6 writes b
wait_for 3 grep -q 'cannot listen' b.log
ok 'a working observer need not listen' lacks_alarm b not-listening

invite a
join c 192.0.2.3:7003
start c
ok 'the alarm of a voter hides no other' wait_for 6 has_alarm c no-majority
like "$(on c health)" 'CRITICAL: c accepts no connections*' 'the summary names the cause'
omits 'gov recover' 2 'no remedy advises a recovery' on c health

on d init -c d.conf --name d --listen 192.0.2.1:7001 > /dev/null
start d
wait_for 6 invite d
wait_for 5 has_alarm d not-listening
like "$(on d health)" '*not-listening: *already in use*' 'a port in use also raises the alarm'

on e init -c e.conf --name e --listen 192.0.2.1:7001 > /dev/null
start e
wait_for 6 writes e
wait_for 6 invite e --expires 3s
ok 'an idle host has no alarm after its token has expired' wait_for 5 lacks_alarm e not-listening
jobs -pr | xargs kill
wait

# On one machine, connecting to 0.0.0.0 would work by accident.
unshare -n sleep 3600 {tap_out}>&- {tap_err}>&- &
remote=(nsenter -n -t $!)
wait_for 3 test ! /proc/$!/ns/net -ef /proc/$$/ns/net
ip link add here type veth peer name there netns $!
ip address add 198.51.100.1/24 dev here && ip link set here up
"${remote[@]}" sh -c 'ip address add 198.51.100.2/24 dev there; ip link set there up
	ip link set lo up'
join_remotely() {
	"${remote[@]}" gov join --state "$tmp/$1" -c "$1.conf" --name "$1" --listen ":$2" - \
	    < token > /dev/null && start "$1" "${remote[@]}" && wait_for 6 writes "$1"
}

on w init -c w.conf --name w --listen 0.0.0.0:7440 > /dev/null 2> err
like "$?: $(cat err)" '0: *warning*wildcard*--address*' 'init accepts a wildcard, with a warning'
start w
ok 'a single host works there' wait_for 6 writes w
asks_for_address() { ! invite w && grep -q -e --address err; }
ok 'gov invite asks for an address' wait_for 5 asks_for_address
for address in 0.0.0.0:7440 no-port '' "$(printf %099d 0):1"; do
	exits 1 "'${address:0:12}' is refused" invite w --address "$address"
done
invite w --address 198.51.100.9:7440
ok 'another invitation corrects a wrong address' \
    invite w --address 198.51.100.1:7440 --role observer
ok 'an observer joins and writes' join_remotely x 7441
invite w --address 198.51.100.9:7440
invite w
like "$(cat token)" '198.51.100.1:7440/*' 'the address then stays, and is the default'
ok 'a voter joins and writes' join_remotely y 7442
jobs -pr | xargs kill
wait
done_testing
