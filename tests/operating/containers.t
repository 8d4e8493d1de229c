#!/usr/bin/env bash
# A container that was given the directory above the mountpoint, with propagation
# rslave, has the tree again when the daemon has crashed and is back; and a daemon in one:
# Containers in govfs(7).
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need mount nsenter unshare
make_tmp

# As on a host: what is mounted below is seen by those who have it from here.
mkdir "$tmp/c" "$tmp/volume"
mount --bind "$tmp/c" "$tmp/c"
mount --make-rshared "$tmp/c"
cluster_up 1
echo one > "$(host 1)/config/f"

# docker run -v $tmp/c/1:$tmp/volume:rslave
unshare -m --propagation slave sleep 1000 &
container=$!
inside() { nsenter -t "$container" -m -r "$@"; }
begun() { [ "$(readlink "/proc/$container/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ]; }
wait_for 5 begun
inside mount --rbind "$tmp/c/1" "$tmp/volume"
reads() { [ "$(inside cat "$tmp/volume/gov/config/f")" = "$1" ]; }
ok "a container reads the tree" reads one

ok "the daemon crashes" cluster kill 1
nok "... and the container reads nothing" reads one 2> /dev/null
ok "the daemon is started again" cluster start 1
ok "the container has the new mount" wait_for 5 reads one
cluster ready
ok "it writes" inside sh -c "echo two > '$tmp/volume/gov/config/f'"
is "$(cat "$(host 1)/config/f")" two "... and is read outside"

kill "$container"

# docker run without --pid host: the daemon can't see who uses the tree.
cluster kill 1
cat > "$tmp/contained" << EOF
#!/bin/sh
exec unshare --pid --fork --kill-child --mount --propagation unchanged sh -c '
	mount --make-private /proc && mount -t proc proc /proc && exec "\$0" "\$@"' \\
    "$GOVFSD" "\$@"
EOF
chmod +x "$tmp/contained"
ok "the daemon runs in a container" env GOVFSD="$tmp/contained" "$GOV_SRC/examples/cluster" \
    "$DIR" start 1
cluster ready
f=$(host 1)/config/f
flock "$f" sh -c 'touch "$0"; while [ -e "$0" ]; do sleep 0.05; done' "$tmp/held" &
wait_for 5 test -e "$tmp/held"
exits 1 "L1: who locks a file outside of it excludes others" flock -n "$f" true
rm "$tmp/held"
wait $!
ok "... until it is free" flock -n "$f" true

cluster kill 1
cluster down
umount "$tmp/c"
done_testing
