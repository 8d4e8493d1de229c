#!/usr/bin/env bash
# govfsd's fallbacks for kernels that lack optional features.  `tests/run release linux5.14` runs
# all tests of CI in this way.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 strace
export GOV_KERNEL_MASK=5.14
patient_up 1
file=$(host 1)/config/file
echo old > "$file"

for feature in fuse-noflush fd-count unique-mount-id fuse-prune; do
	ok "the log says that $feature is masked" kernel_lacks "$feature (masked)"
done
like "$(python3 -c 'import mmap; mmap.mmap(0, 0, prot=mmap.PROT_READ)' < "$file" 2>&1)" \
    '*No such device' "a masked feature is not used"

# server SOCKETS PYTHON: a process with many sockets, and two free numbers among them
server() {
	python3 -c "
import fcntl, os, resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
sockets = [socket.socket(socket.AF_UNIX) for _ in range($1)]
del sockets[5], sockets[-5]
def begin():
    fd = os.open(sys.argv[1], os.O_RDWR | os.O_TRUNC)
    os.write(fd, os.urandom(8))
    return fd
$2" "$file"
}
for copy in 'os.dup(fd)' 'os.dup2(fd, 3000)' 'sockets.pop(0).close() or os.dup2(fd, 3000)'; do
	before=$(rev 1)
	server 1000 "fd = begin(); copy = $copy; os.close(fd); os.write(copy, b'+'); os.close(copy)"
	is "$(($(rev 1) - before)) $(wc -c < "$file")" "1 9" "F2: one commit after $copy"
done

# Each scan is a message to a helper process, which replies by sendmsg(2).
for sockets in 20 1000 3000; do
	: > "$tmp/attached"
	strace -e trace=recvmsg -o "$tmp/calls" -p "$(cluster pid 1)" 2> "$tmp/attached" &
	wait_for 5 grep -q attached "$tmp/attached"
	before=$(rev 1)
	server $sockets 'for _ in range(20): os.close(begin())'
	kill $!
	wait $!
	is "$(($(rev 1) - before)) $(($(grep -c '^recvmsg' "$tmp/calls") < 10))" "20 1" \
	    "with $sockets sockets, saves commit without a scan of the descriptors"
done

cluster down
context=no_u:no_r:no_t
sed -i "/^\[host\]/a selinux_context = $context" "$(cluster conf 1)"
nok "govfsd does not mount without the configured SELinux context" cluster start 1 2> /dev/null
ok "and names the setting" grep -q "rejects selinux_context = $context" "$DIR/1/log"
done_testing
