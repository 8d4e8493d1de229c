#!/usr/bin/env bash
# Both formats of the metrics, and the routes that disable and enable an instance.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
PATH=$PATH:${GOV_DEBIANS:-/var/cache/govfs-debian}/services/usr/bin
need curl jq promtool
patient_up 1
A=$(host 1)
link=$(cluster web 1) || bail_out "the web server does not start"
base=$(cut -d/ -f1-3 <<< "$link")
add_account prometheus 5001
root=$(gov token --mount "$A" create root)
user=$(gov token --mount "$A" create scraper --account prometheus --read-only)
call() { curl -s --noproxy '*' -H "Authorization: Bearer $1" "$base/api/v1/$2" "${@:3}"; }
value() { grep -F -- "govfs_$1 " "$tmp/text" | awk '!/^#/ { print $NF }'; }

gov ttl "$A/status" 1h > /dev/null
mkdir "$A/status/web" "$A/status/"$'"\\\n\xfe' "$A/status/"$'"\\\n\xff' "$A/config/team"
mkdir -m 700 "$A/status/secret" "$A/config/secret"
touch "$A/status/web/"{a,b,c} "$A/config/team/f"
for dir in team secret; do gov quota "$A/config/$dir" --files 1 > /dev/null; done
is "$(call "$user" instances/disable --json '{"path":"status/web/a"}' | jq -r .code)" \
    read_only_token "a read-only token cannot disable an instance"
for step in disable/a disable/b enable/b; do
	call "$root" "instances/${step%/*}" --json "{\"path\":\"status/web/${step#*/}\"}" > /dev/null
done
nok "a quota refuses a write" mkdir "$A/config/team/more"
gov freeze -m test "$A/config" > /dev/null
nok "a freeze refuses an open" tee "$A/config/f" < /dev/null
nok "and gov put" gov put "$A/config/f" <<< x

call "$user" metrics > "$tmp/text"
ok "promtool accepts /api/v1/metrics" promtool check metrics < "$tmp/text"
is "$(repeated cat "$tmp/text")" "" "names that are not UTF-8 stay distinct"
for want in frozen=2 quota_exceeded=1 read_only_token=1 no_quorum=0; do
	is "$(value "writes_refused_total{cause=\"${want%=*}\"}")" "${want#*=}" "refused writes: $want"
done
for want in up=2 disabled=1 lost=0; do
	is "$(value "instances{service=\"web\",state=\"${want%=*}\"}")" "${want#*=}" "instances: $want"
done
is "$(value 'quota_used_files{path="config/team"}')" 1 "quota use is exported"
nok "private directories are omitted" grep secret "$tmp/text"

slow_writes() {
	call "$user" metrics > "$tmp/text"
	echo $(($(value request_time_seconds_count) - $(value 'request_time_seconds_bucket{le="0.25"}')))
}
before=$(slow_writes)
fault 1 wal_sync_delay_ms 300
mkdir "$A/slow"
fault 1 wal_sync_delay_ms 0
is "$(slow_writes)" $((before + 1)) "one slow write shows in the histogram"

curl -s --noproxy '*' "$base/metrics" > "$tmp/text"
for name in fuse_requests behind_ms 'request_time_seconds{quantile="0.99"}'; do
	like "$(value "$name")" '[0-9]*' "/metrics keeps $name"
done
nok "and names no file" grep 'config/team\|service=' "$tmp/text"
# Exit code 3: it has objections to the names, which are fixed.
omits error 3 "promtool can still parse it" promtool check metrics < "$tmp/text"
done_testing
