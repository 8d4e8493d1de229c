#!/usr/bin/env bash
# S2: gov sync by the root's URL, of a path that reaches a partition through a local link.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
patient_up 1
url=$(cluster web 1 | cut -d/ -f1-3)
cluster partitions
partition create team --hosts all --timeout 5m > /dev/null || bail_out 'there is no partition'
token=$(gov token create ci --mount "$(host 1)")
sync_by_url() {
	GOV_URL=$url GOV_API_TOKEN=$token gov sync "$1" &> /dev/null && echo succeeds || echo fails
}

ln -s "$(mount_of 1 team)/config" "$tmp/local"
ln -s "$tmp/local" "$(host 1)/config/link"
ok 'the link leads into the partition' test "$(host 1)/config/link" -ef "$(host 1)/team/config"
is "$(sync_by_url team/config)" fails 'the direct path is refused'
known_fault 66 "$(sync_by_url config/link)" succeeds fails 'so is the link'

url=http://127.0.0.1:$(free_port)
gov web --mount "$(mount_of 1 team)" --listen "${url##*/}" &> "$tmp/web" {tap_out}>&- {tap_err}>&- &
wait_for 5 grep -q "$url" "$tmp/web"
token=$(gov token create ci --mount "$(mount_of 1 team)")
is "$(sync_by_url config)" succeeds "the workaround: the partition's own URL"
done_testing
