#!/usr/bin/env bash
# gov render with a URL, with a checkout, without a mount, and in a partition.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/templates/templates.sh"
. "$GOV_SRC/tests/hosts/partitions.sh"
unset {http,all}_proxy {HTTP,ALL}_PROXY
templates_up 1
url=$(cluster web 1 | cut -d/ -f1-3)
cluster ready
echo 10.0.0.1:80 > "$top/status/web/a"
echo 1 | tee "$app"/{v,gone} > "$top/config/other"
token=$(gov token create ci --mount "$top" --read-only --path "$app,$top/status/web" 2> /dev/null)
by_url() { GOV_URL=$url GOV_API_TOKEN=$token "$@"; }
text='{{ read("v") }} {{ exists("gone") }} {{ ls(".") | join(",") }} {{ service("web")[0].port }}'
export through=by_url

renders "$text" '1 True gone,t.j2,v 80' 'a read-only token renders'
refuses '{{ read("../other", 1) }}' '*t.j2:1: /gov/config/other: *' 'only within its paths'
mkdir -p checkout/.git
echo 2 | tee checkout/v > checkout/.git/config
printf %s "$text" > checkout/t.j2
before=$(rev 1)
is "$(by_url gov render --from checkout "$app/t.j2") $(rev 1)" "2 False t.j2,v 80 $before" \
    "a checkout replaces the template's directory, and changes nothing"
ln -s "$tmp/checkout" checkout/link
mkfifo checkout/pipe
for path in link/v pipe .git/config; do
	echo "{{ read('$path') }}" > checkout/t.j2
	refuses '' "*t.j2:1: /gov/config/app/$path: *" "a preview cannot read $path" --from checkout
done
refuses '' '--from none: No such file*' 'a missing checkout' --from none
truncate -s 1G checkout/large
refuses '' '*larger than 64 MiB' 'a huge checkout' --from checkout

cluster partitions
partition create team --hosts all --timeout 5m > /dev/null || bail_out 'there is no partition'
app=$top/team/config through=''
echo team > "$app/v"
refuses '{{ read("/gov/config/v", 1) }}' '*not a path of the tree at /gov/team' \
    "a partition's template cannot name the root"
renders '{{ read("/gov/team/config/v") }} {{ read("/gov.d/team/config/v") }}' 'team team' \
    'it has both paths of the partition'
mkdir -p gov.d/wrong
is "$(unshare -m sh -c "mount --bind $top/team/ gov.d/wrong && gov render gov.d/wrong/config/t.j2")" \
    'team team' 'also where a container mounts it under another name'
is "$(unshare -m sh -c "umount -l $(mount_of 1 team) &&
    gov render --state $DIR/1/state.d/team config/t.j2")" 'team team' 'and without a mount'
app=$top/config/app
refuses '{{ read("/gov/team/config/v", 1) }}' '*in the partition team*' 'the root cannot read it'
done_testing
