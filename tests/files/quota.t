#!/usr/bin/env bash
# quota.t: limits that are set on a running cluster, directory quotas, and a full tree.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need curl setpriv
patient_up 3
one=$(host 1) two=$(host 2)
cd "$one" || exit
cp "$GOV" "$tmp/gov"
as_user() { setpriv --reuid 4001 --regid 4001 --clear-groups "$@"; }
user_writes() { as_user dd if=/dev/zero of="$1" bs="$2" count=1 status=none 2>&1; }
has_alarm() { gov health --json "$one" | grep -q "\"code\": *\"$1\", *\"level\": *\"$2\".*${3-}"; }
field() { gov quota --json "$1" | sed -n "1s/.*\"$2\": *\([0-9]*\).*/\1/p"; }
mkdir -m 777 app other app/sub other/dir
chmod 777 locks status
nacos=$(cluster nacos | head -n 1)

# ---- the cluster's limits ----

wait_for 6 gov quota --bytes 2G
sync_host "$two"
is "$(stat -f -c %b "$two")" $((2 << 30 >> 12)) "df shows the raised quota on another host"
is "$(field . history_limit)" $((256 << 20)) "the history budget stays as it was"
like "$(user_writes "$two/other/big" 2M)" "*too large*" "a file above max_file is refused"
gov quota --max-file 2M
sync_host "$two"
ok "and accepted once max_file is raised" user_writes "$two/other/big" 2M
rm "$two/other/big"
nok "max_file cannot be lowered" gov quota --max-file 1M
nok "a quota out of range is refused" gov quota --bytes 17G
for bad in 0 -1 1X 1.5G '' 99999999999999999999 17179869184G; do
	exits 2 "--bytes '$bad' is a usage error" gov quota --bytes "$bad" app
done 2> /dev/null
nok "only root sets quotas" as_user "$tmp/gov" quota --bytes 1G app
like "$(gov log members)" "*max_file=2097152*" "the change is logged"

# ---- a directory ----

user_writes app/sub/a 50K
gov quota app --bytes 100K --files 5
is "$(field app bytes) $(field app files)" "51200 2" "existing files count"
user_writes app/b 35K
ok "a directory at 80% raises a warning" wait_for 6 has_alarm quota warning /app
like "$(user_writes app/b 60K)" "*quota exceeded*" "a write beyond the quota fails"
is "$(stat -c %s app/b)" 35840 "and leaves the old content"
ok "other directories are unaffected" user_writes other/dir/c 60K
like "$(mv other/dir/c app/ 2>&1)" "*quota exceeded*" "a rename cannot bypass the quota"
like "$(ln other/dir/c app/c 2>&1)" "*quota exceeded*" "nor can a hard link"
rm app/sub/a
ok "mv copies a directory across the boundary" mv other/dir app/
like "$(gov undelete app/sub/a 2>&1)" "*quota*" "a restore obeys the quota"
mkdir app/fifth
like "$(mkdir app/sixth 2>&1)" "*quota exceeded*" "the number of files is limited"
like "$(as_user "$tmp/gov" quota "$one")" "*95.0 KiB*100.0 KiB*5*5*/app*" \
    "any user sees usage by directory"
mkdir -p private/secret
chmod 700 private
nok "except inside a private directory" as_user "$tmp/gov" quota "$one/private"
gov quota app --bytes none --files none
ok "a quota can be removed" mkdir app/sixth

# ---- a full tree ----

gov quota --bytes 1M
user_writes other/fill 750K
ok "a tree at 80% raises a warning" wait_for 6 has_alarm tree-full warning
user_writes other/rest $(((1 << 20) - $(field . bytes)))
like "$(user_writes other/more 1K)" "*No space*" "a full tree refuses a user's write"
ok "and is critical" wait_for 6 has_alarm tree-full critical
ok "root has a reserve" dd if=/dev/zero of=config/fix bs=64K count=1 status=none
nok "which is limited" dd if=/dev/zero of=config/more bs=1K count=1 status=none
is "$(stat -f -c %a .)" 0 "df shows no free space"
gov quota --files 256
like "$(mkdir other/{1..280} 2>&1)" "*quota exceeded*" "root exhausts the file quota too"
ok "a user can still create a lock file and lock it" \
    as_user flock locks/job sh -c 'echo 1234 > locks/job'
is "$(cat locks/job)" 1234 "and write its process ID"
ok "and register a service" as_user "$tmp/gov" probe --once --content 10.0.0.1:80 status/web/a true
nok "but not store a large TTL file" user_writes status/web/large 1K > /dev/null
nacos_register() {
	curl -s --noproxy '*' -d 'serviceName=shop&ip=10.0.0.1&port=80' -d "ephemeral=$1" \
	    "http://$nacos/nacos/v1/ns/instance"
}
like "$(nacos_register false)" '*uota*' "a persistent Nacos instance is refused"
is "$(nacos_register true)" ok "an ephemeral one can register"
like "$(as_user touch status/web/{1..40} 2>&1)" "*quota exceeded*" "a runaway registrar is stopped"
ok "and leaves room for lock files" as_user flock locks/another true
gateway_locks() {
	python3 - "$(cluster zookeeper | tail -n 1)" <<-'END'
	import sys, zk
	client = zk.Client(sys.argv[1])
	client.delete(client.create('/lock-', b'host', mode=3))
	try:
	    client.create('/data', b'x')
	except zk.Refused:
	    sys.exit(0)
	sys.exit('a persistent znode used the reserve')
	END
}
ok "a ZooKeeper client can connect and lock, but not add data" gateway_locks
ok "and delete" as_user rm other/fill
ok "all hosts agree" wait_for 6 same 1 2 3
cd / || exit
odd=$(host 1)/$'two\nlines'
gov quota --bytes 1G --files 100000 "$(host 1)"
mkdir "$odd"
gov quota --files 5 "$odd"
like "$(gov log --state "$(state 1)" members)" "*path=/two lines*" \
    "a directory's name cannot add a line to the membership log"
done_testing
