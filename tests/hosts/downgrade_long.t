#!/usr/bin/env bash
# O9, O1, L1: an upgrade from 0.7.0 by reloads, gov access, gov render, and a downgrade, while all
# hosts write and compete for one lock.  No lock is broken here, because a holder that runs through
# a downgrade is no longer fenced (known fault 96).
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/acked.sh"
need_mounts
need flock setpriv
/usr/bin/python3 -c 'import jinja2, yaml' || skip_all 'needs python3-jinja2 and python3-yaml'
need_release fecb7618
make_tmp
umask 022

# A reload starts the program that has the daemon's path by then.
install_daemon() { cp "$1/govfsd" "$tmp/govfsd.new" && mv "$tmp/govfsd.new" "$tmp/govfsd"; }
install_gov() { ln -s "$1/gov" "$tmp/bin$2/new" && mv "$tmp/bin$2"/{new,gov}; } # PROGRAMS HOST
reload_to() { # PROGRAMS HOST
	install_daemon "$1" && cluster restart "$2" && install_gov "$1" "$2" &&
	    cmp "$1/govfsd" "/proc/$(cluster pid "$2")/exe"
}
shop() { echo "$(host "$1")/config/shop"; }

# count HOST NAME LOCK-COMMAND...: increments the counter under the lock.  A directory on the local
# disk detects a second holder.  Each acknowledged value is appended to $tmp/counted.NAME.
count() {
	while [ ! -e "$tmp/stop" ]; do
		"${@:3}" sh -ec 'mkdir "$0/held" || echo "$2" >> "$0/overlaps"
			trap "rmdir $0/held" EXIT
			n=$(($(cat "$1/counter") + 1))
			echo $n | tee "$1/counter" > /dev/null
			echo $n >> "$0/counted.$2"' "$tmp" "$(shop "$1")" "$2" ||
		    echo "$2: exit code $?" >&2
	done 2>> "$tmp/lock_errors"
}

has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
all_advance() {
	local file
	for file in "$tmp"/{acked,counted}.*; do
		wait_for 10 has_lines "$file" $(($(wc -l < "$file") + 2)) || return
	done
}
reload_all() { # PROGRAMS DESCRIPTION
	local i
	for i in 1 2 3; do
		ok "host $i is $2" reload_to "$1" $i
		ok 'O9: all writers and lock holders continue' all_advance
	done
}

# may UID HOST: r if the user can read the counter, and w if the user can create a file beside it
may() {
	setpriv --reuid "$1" --regid "$1" --clear-groups sh -c '
		cat "$0/counter" > /dev/null && printf r || printf -
		echo new | tee "$0/by$1.$$" > /dev/null && echo w || echo -' \
	    "$(shop "$2")" "$1" 2> /dev/null
}
# check_access WANT DESCRIPTION: for the users 7001 to 7003, on each host
check_access() {
	local i
	for i in 1 2 3; do
		sync_host "$(host $i)"
		is "$(may 7001 $i) $(may 7002 $i) $(may 7003 $i)" "$1" "host $i: $2"
	done
}
renders_counter() {
	local before value
	before=$(sort -n "$tmp"/counted.* | tail -n 1)
	sync_host "$(host "$1")"
	value=$(gov render "$(shop "$1")/counter.j2") && [ "${value#count=}" -ge "$before" ]
}

install_daemon "$release"
GOVFSD=$tmp/govfsd
GOV=$release/gov patient_up 3
install -d -m 700 "$(shop 1)"
echo 0 > "$(shop 1)/counter"
echo 'count={{ read("counter") | trim }}' > "$(shop 1)/counter.j2"
check_access '-- -- --' 'the directory is private on 0.7.0'

# acked.sh's writers reuse their files, so write_on adds files that are written only once.
touch "$tmp"/{write,overlaps} "$tmp"/{acked.,counted.gov,counted.flock}{1,2,3}
write_on 2 &
others=($!)
for i in 1 2 3; do
	mkdir "$tmp/bin$i"
	install_gov "$release" $i
	GOV=$tmp/bin$i/gov writers_begin $i
	count $i gov$i "$tmp/bin$i/gov" lock "$(host $i)/locks/counter" -- &
	others+=($!)
	count $i flock$i flock "$(host $i)/locks/counter" &
	others+=($!)
done
ok 'all hosts write and get the lock on 0.7.0' all_advance

reload_all "$GOV_BUILD" upgraded
ok 'gov access grants write access' gov access grant 7001 write "$(shop 1)" > /dev/null
ok 'and read access' gov access grant 7002 read "$(shop 2)" > /dev/null
ok 'also to a group' gov access grant @7003 read "$(shop 3)" > /dev/null
check_access 'rw r- r-' 'the grants work'
ok 'gov access revokes the third grant' gov access revoke @7003 "$(shop 1)" > /dev/null
check_access 'rw r- --' 'the revocation works'
for i in 1 2 3; do
	is "$(gov access show "$(shop $i)" | grep -ow '700[1-3]' | sort -u | xargs)" '7001 7002' \
	    "host $i: gov access shows the remaining grants"
	ok "host $i: gov render prints a current value of the counter" renders_counter $i
done

reload_all "$release" downgraded
check_access 'rw r- --' 'the grants and the revocation still work on 0.7.0'
(umask 077 && echo later > "$(shop 1)/later")
is "$(setpriv --reuid 7002 --regid 7002 --clear-groups cat "$(shop 1)/later")" later \
    'a file that 0.7.0 creates inherits the grant'

rm "$tmp/write"
writers_end
wait "${others[@]}"
total=$(cat "$tmp"/counted.* | wc -l) written=$(< "$tmp/written")
diag "$total increments, and $(($(acked) + written)) other writes"
is "$(cat "$tmp/overlaps")" '' 'L1: the lock never had two holders'
is "$(cat "$tmp/lock_errors")" '' 'O9: no command under the lock failed'
is "$(cat "$tmp/refused"; matching -F '?' "$tmp"/acked.*)" '' 'O9: no write failed'
is "$(sort -n "$tmp"/counted.* | diff - <(seq "$total") | head)" '' \
    'each holder read the value of the previous one'
for i in 1 2 3; do
	sync_host "$(host $i)"
	is "$(< "$(shop $i)/counter")" "$total" "host $i: no increment is lost"
	for j in 1 2 3; do
		ok "O1: host $i has the acknowledged writes of host $j" has_acked $j $i
	done
	ok "O1: host $i has each file that was written once" \
	    cmp <(seq "$written") <(seq -f "$(host $i)/config/w.%.0f" "$written" | xargs cat)
done
ok 'O2: all hosts have the same tree' wait_for 5 same 1 2 3
done_testing
