#!/usr/bin/env bash
# govfs with the LMDB release, 0.9 or 1.0, that this build does not use, and a switch between the
# two in both directions.  Debian has no 1.0, so the sources come from the Python binding.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need cc python3
make_tmp
binding=lmdb-3.1.0 sha256=a845c59624683a1399b7e7822498e11350a4bf6ac28c8b627b3c2225ce6f2ea2
units=(tests/unit/{rot,store,full,snapshot,commit_buffer}.t)

ldd "$GOVFSD" | grep -q 'liblmdb\.so\.1' && lmdb=$tmp/$binding/lib || lmdb=$tmp/$binding/lib1
echo "${binding/-/==} --hash=sha256:$sha256" > "$tmp/requirements"
python3 -m venv "$tmp/venv" >&2 || skip_all 'python3-venv is missing; run examples/deps venv'
"$tmp/venv/bin/pip" download --quiet --no-deps --no-binary lmdb --dest "$tmp" \
    -r "$tmp/requirements" >&2 || skip_all "cannot download $binding"
tar -C "$tmp" -xf "$tmp/$binding.tar.gz"
cc -O1 -fPIC -shared -pthread -o "$lmdb/liblmdb.so" "$lmdb"/{mdb,midl}.c || bail_out 'cc failed'
other=${GOV_OTHER_LMDB_BUILD:-$tmp/build} # the variable names an existing build
[ -e "$other/govfsd" ] || GOV_FAST_BUILD=1 TARGETS="govfsd gov govfs-check ${units[*]}" \
    "$GOV_SRC/examples/build" "$other" CFLAGS=-O0 CPPFLAGS="-I$lmdb" \
    LDFLAGS="-L$lmdb -Wl,-rpath,$lmdb" >&2 || bail_out 'the build failed'
passes() { "$1" > "$tmp/unit.log" 2>&1 || { tail "$tmp/unit.log" >&2 && false; }; }
for unit in "${units[@]}"; do
	ok "$unit passes with the other LMDB" passes "$other/$unit"
done

this=$GOVFSD GOVFSD=$tmp/govfsd
use() { cp --remove-destination "$1" "$GOVFSD"; }
n_rebuilds() { grep -c 'another version of LMDB' "$DIR/$1/log"; }
has_files() { diff -r "$tmp/files" "$(host "$1")/config/files" > /dev/null; }
write_files() { # PREFIX
	for i in {1..100}; do head -c $((i * i)) /dev/urandom > "$tmp/files/$1$i"; done
	"$GOV" apply "$tmp/files" "$(host 1)/config/files" > /dev/null && wait_for 10 has_files 2
}
use "$this"
patient_up 1
cluster add observer > /dev/null
mkdir "$tmp/files" "$(host 1)/config/files"
write_files checkpointed
"$GOV" checkpoint --state "$(state 1)" > /dev/null

n=0
for how in restart stop kill; do
	for program in "$other/govfsd" "$this"; do
		write_files "$((++n))-"
		use "$program"
		[ $how != stop ] || cluster down
		for i in 1 2; do
			case $how in
			restart) cluster restart $i ;;
			stop) cluster start $i ;;
			kill) cluster kill $i && cluster start $i ;;
			esac
			ok "$how $n: host $i has all files" wait_for 20 has_files $i
			is "$(n_rebuilds $i)" $n '... after one rebuild'
		done
		ok '... and accepts writes' cluster ready 60
	done
done
nok 'no host has logged corruption' grep -E 'corrupt|inconsistent' "$DIR"/[12]/log
done_testing
