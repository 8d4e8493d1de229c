#!/usr/bin/env bash
# A client without an account creates znodes with mode 0644, so the ACL's mask cancels a write grant.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need python3 setpriv
patient_up 1
gateway_up
team=$(host 1)/zk/team
grant() { gov access grant 4001 write "$team" > /dev/null || bail_out 'cannot grant'; }
edit() {
	echo 2 | setpriv --reuid 4001 --regid 4001 --clear-groups tee "$team/rule" 2>&1 > /dev/null |
	    grep -o 'Permission denied' || cat "$team/rule"
}

install -d -m 700 "$team" && grant
client "c.create('/team/rule', b'1')" && sync_host "$team"
known_fault 130 "$(edit)" 'Permission denied' 2 'a write grant covers a new znode'
grant
is "$(edit)" 2 'the workaround: a repeated grant covers it'
done_testing
