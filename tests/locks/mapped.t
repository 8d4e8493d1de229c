#!/usr/bin/env bash
# L8, F1 and F4 beside shared mappings.  mapped.py has directed cases, and mapped_random.py compares
# random histories with a local disk.  MAPPED_SEEDS=N runs so many, from GOV_SEED on.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock python3
make_tmp
CLUSTER_CONF=$'session_ttl_ms = 300000\nwrite_timeout_ms = 30000' cluster_up 3
directed() { timeout 60 python3 "$GOV_SRC/tests/locks/mapped.py" "$@"; }

for ((seed = GOV_SEED; seed < GOV_SEED + ${MAPPED_SEEDS:-4}; seed++)); do
	ok "L8: seed $seed behaves like a local disk" \
	    timeout 120 python3 "$GOV_SRC/tests/locks/mapped_random.py" $seed "$DIR" "$tmp"
done
if kernel_lacks fuse-shared-mmap; then
	skip 'this kernel refuses shared mappings, so the seeds had only private ones'
	done_testing
fi
mapfile -t cases < <(python3 "$GOV_SRC/tests/locks/mapped.py")
for line in "${cases[@]}"; do
	ok "${line#* }" directed "${line%% *}" "$DIR"
done
impatient 1 && cluster restart 1
ok 'L8: an unlock without a quorum takes effect later, after its pages' directed outage "$DIR"
done_testing
