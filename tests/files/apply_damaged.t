#!/usr/bin/env bash
# A damaged or truncated tar or ZIP file deploys nothing, in every compression.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
cluster_up 1
cd "$tmp" || exit
quiet() { "$@" &> out; }
app=$(host 1)/config/app
mkdir src "$app"
for i in {1..200}; do echo "server 10.$((i * 7 % 256)).$((i * 13 % 256)).$i;"; done > src/a
head -c 150000 /dev/urandom > src/b
# The padding keeps the checksums far behind the end marker.
tar -C src -b 1024 -cf good.tar a b

# flip FILE OFFSET: a copy with one wrong bit; a negative offset counts from the end
flip() {
	python3 -c 'import sys
data = bytearray(open(sys.argv[1], "rb").read())
data[int(sys.argv[2])] ^= 1
open("bad", "wb").write(data)' "$@"
}
# refuses WHAT: the decompressor rejects the file "bad", and so does gov apply
refuses() {
	if "$tool" -t < bad &> /dev/null; then
		skip "$tool accepts $1"
		return
	fi
	quiet gov apply bad "$app"
	is "$? $(ls "$app")" '1 ' "S2: $tool: $1 deploys nothing"
	rm -f "$app"/*
}

for tool in gzip bzip2 xz zstd lz4; do
	command -v $tool > /dev/null || { skip "$tool is not installed"; continue; }
	$tool < good.tar > good
	for offset in 400 70000 -2 -6; do
		flip good $offset
		refuses "a wrong bit at $offset"
	done
	for size in 70000 -1 -9; do
		head -c $size good > bad
		refuses "a truncation at $size"
	done
	{ head -c 9000 good.tar | $tool; tail -c +9001 good.tar | $tool; } > parts
	for file in good parts; do
		dd bs=777 status=none < $file | quiet gov apply - "$app"
		ok "$tool: the intact file '$file' is deployed" diff -r src "$app"
		rm -f "$app"/*
	done
done

{ gzip < good.tar; head -c 5000 /dev/zero; } > padded
ok 'zeros may follow a gzip stream' quiet gov apply --dry-run padded "$app"
head -c $((512 + ($(wc -c < src/a) + 511) / 512 * 512)) good.tar > cut.tar
exits 1 'S2: a tar file that ends between two members deploys nothing' quiet gov apply cut.tar "$app"

mkdir -p "$(host 1)/nacos"
for method in ZIP_STORED ZIP_DEFLATED; do
	python3 -c 'import sys, zipfile
with zipfile.ZipFile("good", "w", getattr(zipfile, sys.argv[1])) as z:
    z.write("src/b", "group/b")' $method
	flip good 70000
	exits 1 "S2: $method: a wrong bit imports nothing" quiet gov import bad "$(host 1)/nacos"
	head -c -30 good > bad
	exits 1 "... nor does a truncated file" quiet gov import bad "$(host 1)/nacos"
	ok '... unlike the intact one' quiet gov import --dry-run good "$(host 1)/nacos"
done
done_testing
