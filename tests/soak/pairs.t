#!/usr/bin/env bash
# Two things at once, each of which has its own tests: the same few in each run; `make
# pairs' has all.  See pairs.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need bridge git inotifywait ip nft nsenter openssl python3 setfattr vim
. "$GOV_SRC/tests/net.sh"
export STRICT_HOSTS=2
net_up 4 # one for who joins
mkdir "$tmp/archive"
openssl rand -hex 32 > "$tmp/archive.key"
export CLUSTER_CONF="session_ttl_ms = 3000
write_timeout_ms = 2000
[archive]
url = file://$tmp/archive
key = $tmp/archive.key
keep = 2m"
cluster_up 3
run_actors soak/pairs.py
ok "A2: what was shipped beside all that is whole" \
    gov backup --verify --state "$(state 1)" "file://$tmp/archive"
done_testing
