#!/usr/bin/env bash
# The steps of docs/migrate.md for a return to ZooKeeper, and for running applications.
# Another path on the gateway stands in for ZooKeeper.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/guide.sh
. "$GOV_SRC/tests/guide.sh"
# shellcheck source=tests/zookeeper/helpers.sh
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need getfattr openssl python3 setfattr
patient_up 1
gateway_up
A=$(host 1)
export GOV_STATE=$DIR/1/state XDG_STATE_HOME=$tmp/state
run_on() { (cd "$tmp" && bash -ec "$2"); }
placeholders=([/gov/]=$A/ [APP]=kafka)
acls() { getfattr -R -d -m '^gov\.acl$' --absolute-names "$A/zk/kafka"; }
copy() {
	gov import --delete --allow-lower-zxids "$@" "zookeeper://$gateway/kafka" \
	    "zookeeper://$gateway/$target" &> "$tmp/import.log"
}

client "sasl, x509 = (31, 'sasl', 'kafka'), (31, 'x509', r'CN=a\, \"b\"')
c.create('/kafka'); c.create('/kafka/queue')
c.create('/kafka/topic', b'public', acl=[sasl, (1, 'world', 'anyone')])
c.create('/kafka/users', b'list'); c.create('/kafka/users/al ice', b'secret', acl=[sasl])
c.set_acl('/kafka/users', [sasl])
c.create('/kafka/é', b'key', acl=[x509, (4, 'world', 'anyone')])"
sync_host "$A"
before=$(acls)
target=incomplete
nok 'an import alone cannot read znodes with sasl and x509 ACLs' copy

follow migrate.md 'Return with SASL or certificate ACLs' 1
target=back
ok 'after the preparation, it can' copy --auth "$tmp/return.auth"
sync_host "$A"
is "$(cd "$A/zk/back" && cat users/%data 'users/al ice' é topic)" listsecretkeypublic \
    'and copies their data'
is "$(client "print(attempt(c.get, '/kafka/users'))")" 'no auth' 'other clients are still refused'
omits digest 0 'public znodes get no entry' getfattr --only-values -n gov.acl "$A/zk/back/topic"
follow migrate.md 'Return with SASL or certificate ACLs' 2
is "$(acls)" "$before" 'the original ACLs are back'

client "c.create('/kafka/controller', b'1', EPHEMERAL); import os; os._exit(0)"
sync_host "$A"
follow migrate.md 'Operate the ZooKeeper applications' 1
is "$(client "print(c.exists('/kafka/controller'))")" None "rm deletes the controller's znode"
follow migrate.md 'Operate the ZooKeeper applications' 2
client "c.create('/kafka/queue/job', b'x'); c.delete('/kafka/queue/job')"
omits job 0 'the queue adds nothing to the history' gov log "$A/zk/kafka/queue"
done_testing
