#!/bin/bash
# History of format 4 is packed after the upgrade, while a host crashes.  Every version stays
# readable, and all hosts keep the same digest.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/compat/stored.sh"
need_mounts
need python3 zstd
unpack 4
cp "$stored/versions" "$tmp"

# write_versions FROM TO: version N goes to file N % 10; notes the revision of each
write_versions() {
	python3 - "$(host 1)" "$1" "$2" >> "$tmp/versions" <<-'PY'
	import os, sys
	for n in range(int(sys.argv[2]), int(sys.argv[3])):
	    path = f'{sys.argv[1]}/versions/f{n % 10}'
	    with open(path, 'w') as file:
	        file.write(f'version {n}\n' * 20)
	    print(n, int(os.getxattr(path, 'gov.rev')))
	PY
}
# unreadable HOST: prints the files that have a version which is missing or wrong
unreadable() {
	sync_host "$(host "$1")"
	python3 - "$(host "$1")" "$tmp/versions" <<-'PY'
	import sys
	wrong = set()
	for n, rev in (map(int, line.split()) for line in open(sys.argv[2])):
	    try:
	        text = open(f'{sys.argv[1]}/.gov/rev/{rev}/versions/f{n % 10}').read()
	    except OSError:
	        text = None
	    if text != f'version {n}\n' * 20:
	        wrong.add(f'f{n % 10}')
	print(*sorted(wrong))
	PY
}
# shellcheck disable=SC2317
has_crashed() { ! gov debug metrics --state "$(state "$1")" > /dev/null 2>&1; }
# The rows of the database, from its newer meta page.
count_keys() {
	python3 - "$(state 1)/store/data.mdb" <<-'PY'
	import os, struct, sys
	with open(sys.argv[1], 'rb') as file:
	    metas = [os.pread(file.fileno(), 152, i * os.sysconf('SC_PAGESIZE')) for i in (0, 1)]
	print(max(struct.unpack_from('Q16xQ', meta, 120)[::-1] for meta in metas)[1])
	PY
}

unpacked=$(count_keys)
cluster up 2 || bail_out 'the stored cluster does not start'
cluster add > /dev/null || bail_out 'a third host cannot join'
gov tag --mount "$(host 1)" old "$(awk '$1 == 500 { print $2 }' "$tmp/versions")" > /dev/null
write_versions 1000 1050

for round in 0 1 2; do
	fault 3 apply_crash $((1 + 2 * round))
	write_versions $((1050 + 10 * round)) $((1060 + 10 * round))
	wait_for 20 has_crashed 3
	cluster kill 3 2> /dev/null
	cluster start 3
done
ok "O10: a host that crashed during the conversion has the same digest" wait_for 20 same 1 2 3
is_packed() { [ "$(count_keys)" -lt $((unpacked - 500)) ]; }
ok "the old records are packed: over 500 of $unpacked keys are gone" wait_for 10 is_packed
is "$(unreadable 3)" "" "every version is readable"
is "$(gov log -a --json "$(host 3)/versions/f3" | grep -o '"rev": *[0-9]*' | sort -u |
    wc -l)" 108 "and gov log lists each"

gov forget -f "$(host 1)/versions/f7" > /dev/null
is "$(unreadable 2)" f7 "gov forget erases one file's packed versions"
gov checkpoint --state "$(state 2)" > /dev/null
cluster kill 2
rm -r "$(state 2)/store"
cluster start 2
is "$(unreadable 2)" f7 "a database that is rebuilt from a checkpoint has the packs"
gov restore "$(host 1)/versions/f0" --to old > /dev/null
is "$(head -n 1 "$(host 1)/versions/f0")" "version 500" "a tagged version is restored from a pack"
ok "all hosts have the same digest" wait_for 20 same 1 2 3
done_testing
