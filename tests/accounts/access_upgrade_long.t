#!/usr/bin/env bash
# gov access in a cluster that still has a host of release 0.7.0.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfacl
need_release fecb7618
GOV=$release/gov GOVFSD=$release/govfsd patient_up 3
URL=$(GOV=$release/gov GOVFSD=$release/govfsd cluster web 1 | cut -d/ -f1-3)
token=$(gov token create t --state "$(state 1)")
install -d -m 700 "$(host 1)/config/shop"

# shellcheck disable=SC2086
for words in show 'grant @7101 read' 'revoke daemon'; do
	said=$(gov access $words "$(host 1)/config/shop" 2>&1)
	like "$?: $said" '1: *needs govfs 0.8.0*' "$words names the version that it needs"
	said=$(no_proxy='*' GOV_URL=$URL GOV_API_TOKEN=$token gov access $words config/shop 2>&1)
	like "$?: $said" '1: *needs govfs 0.8.0*' 'also by URL'
done
cluster kill 2 && cluster start 2 && cluster ready && sync_host "$(host 2)"
ok 'one upgraded host suffices' gov access grant @7101 read "$(host 2)/config/shop"
sync_host "$(host 1)"
like "$(getfacl -np "$(host 1)/config/shop")" '*group:7101:r-x*' 'the old hosts apply the grant'
ok 'and have the same tree' wait_for 5 same 1 2 3
done_testing
