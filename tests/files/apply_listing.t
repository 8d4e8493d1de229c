#!/usr/bin/env bash
# gov apply lists its target in proportion to the source, and the result does not depend on that.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need strace
patient_up 1
target=$(host 1)/config/sites
cd "$tmp" || exit
mkdir -p all/{a,b,c}
for file in all/{a,b,c}/{100..599}; do echo "$file" > "$file"; done
gov apply all "$target" > /dev/null

# Sets $lookups and $listed, the sum of the pages' limits.
apply() {
	strace -f --seccomp-bpf -s 500 -e trace=write,writev,sendto,sendmsg -o trace \
	    gov apply "$1" "$target" > /dev/null || bail_out "cannot apply $1"
	lookups=$(grep -c 'request[\\": ]*get' trace)
	listed=$(grep -oP 'limit[\\": ]*\K\d+' trace | awk '{ n += $1 } END { print n + 0 }')
}

echo changed > all/b/300
apply all
ok "a whole directory needs few lookups ($lookups)" test "$lookups" -gt 0 -a "$lookups" -lt 30
echo ALL/c/300 > all/c/300
tar -C all -cf all.tar .
apply all.tar
ok "so does a tar file ($lookups)" test "$lookups" -lt 30

# part NAME FILE...: a source with those files, one of them changed, and a new one
part() {
	mkdir "$1"
	echo "$1" | tee "all/$2" > "all/c/$1"
	(cd all && cp --parents "${@:2}" "c/$1" "../$1")
	apply "$1"
}
part few c/{100..340}
is "$listed" 0 'a few files list nothing'
part some {a,c}/{400..539}
ok "more files list only a part ($listed)" test "$listed" -gt 0 -a "$listed" -lt 1200
mkdir release
cp -r all/a release/new && cp -r all/a all/new
apply release
is "$listed" 0 'a new directory lists nothing'
ok 'the target has all changes, and keeps the other files' diff -r all "$target"
done_testing
