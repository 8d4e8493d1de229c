#!/usr/bin/env bash
# Three unprivileged voters without /dev/fuse, and one host that mounts the tree.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/zookeeper/helpers.sh"
need_mounts
need curl jq python3 setpriv unshare
make_tmp
DIR=$tmp/home/c
install -d -o 5001 -g 5001 "$tmp/home"
# The build directory may be closed to other users.
install -D -t "$tmp/bin" "$GOV" "$GOVFSD" "$GOV_BUILD"/govfs-{check,doors,web} \
    "$GOV_SRC/examples/cluster"
PATH=$tmp/bin:$PATH GOV=$tmp/bin/gov GOVFSD=$tmp/bin/govfsd
cd "$tmp/home" || exit

user=(setpriv --reuid 5001 --regid 5001 --clear-groups)
on() { GOV_STATE=$(state "$1") "${user[@]}" gov "${@:2}"; }
user_cluster() {
	GOV_BUILD=$tmp/bin CLUSTER_PORTS='' CLUSTER_CONF='write_timeout_ms = 30000' \
	    unshare -m sh -c 'mount --bind /dev/null /dev/fuse && exec "$@"' sh \
	    "${user[@]}" cluster "$DIR" "$@" {tap_out}>&- {tap_err}>&-
}

user_cluster up 1 --no-mount || bail_out "the first host does not start"
is "$(user_cluster add; user_cluster add)" $'2\n3' "an ordinary user founds and joins a cluster"
gateway=$(user_cluster zookeeper | sed -n 1p)
cluster add observer mount > /dev/null || bail_out "the mounting host does not join"
three_voters() { [ "$(on 1 status --json | jq .voters)" = 3 ]; }
ok "the three hosts without a mount vote" wait_for 6 three_voters
M=$(host 4)

# ---- gov ----

sed -n '/^gov mkdir/,/^gov rm/p' "$GOV_SRC/docs/install.md" > "$tmp/guide"
like "$(GOV_STATE=$(state 1) "${user[@]}" sh -e < "$tmp/guide" 2>&1; echo "exit $?")" \
    '*app.json*more load*{"workers": 4}*exit 0' "the guide's commands run as written"
on 1 mkdir -p config/app/sub
on 2 attr config/app gov.check '*.json: json'
on 1 put config/app/a.json <<< 1 > /dev/null
like "$(on 3 put config/app/a.json <<< '{' --json 2> /dev/null)" '*"validation_failed"*' \
    "validators run"
like "$(on 3 rules config/app/a.json)" 'gov.check = *has to pass json*' "gov rules"
is "$(on 3 cat --strict "$(host 3)/config/app/a.json")" 1 "a path below the mount point works"
printf '\0\377' | on 1 put config/app/$'caf\xe9' > /dev/null
is "$(on 1 cat config/app/$'caf\xe9' | od -An -tx1)" ' 00 ff' "so do binary names and contents"
exits 4 "gov rm --if-rev detects a conflict" on 1 rm --if-rev 1 config/app/a.json 2> /dev/null
exits 4 "gov mkdir refuses an existing directory" on 1 mkdir config/app 2> /dev/null
on 1 rm config/app/$'caf\xe9' config/app/a.json
ok "gov undelete" on 1 undelete config/app/a.json > /dev/null
mkdir new && echo 2 > new/b.json
ok "gov apply" on 2 apply new config/app/sub > /dev/null
is "$(on 1 ls --strict -r config/app | xargs)" 'a.json sub sub/b.json' "gov ls"
on 1 attr --mode 640 --group 7 config/app/a.json
sync_host "$M"
is "$(stat -c '%a %u %g' "$M/config/app/a.json")" '640 5001 7' "the mount shows the changes"
like "$(setpriv --reuid 5002 --regid 5002 --clear-groups gov cat --state "$(state 1)" \
    config/app/a.json 2>&1)" '*Permission denied' "other users have no privileges"
on 1 mkdir status/web
is "$(on 1 ttl status/web 10m)" ttl=600s "gov ttl"
first=$(on 1 put --print-rev status/web/a <<< up)
sync_host "$M"
heartbeat() { stat -c %y "$M/status/web/a"; }
refreshed_since() { [[ $(heartbeat) > $1 ]]; }
before=$(heartbeat)
is "$(on 1 put --print-rev status/web/a <<< up)" "$first" "F5: equal content makes no revision"
ok "but refreshes a TTL file" wait_for 5 refreshed_since "$before"
for command in 'blame config/app/a.json' 'freeze -m test config/app' 'why config/app' \
    'thaw config/app' 'quota config' 'sync --all --within 60s' proposals 'tag t' 'show t' \
    'backup b.tar' 'backup --verify b.tar' 'backup --history b.full' checkpoint members \
    'rm -r config/app/sub' 'restore --from b.tar config/app' 'cat config/app/sub/b.json'; do
	read -ra words <<< "$command"
	ok "gov $command" on 1 "${words[@]}" > /dev/null
done
for command in 'lock locks/a true' 'elect a true' 'step a'; do
	read -ra words <<< "$command"
	like "$(on 1 "${words[@]}" 2>&1)" '*needs a mount*' "gov $command says that it needs a mount"
done
ok "a host without a mount confirms a rollout" \
    on 1 rollout --rings host=h2,all --manual --detach config/app/a.json - <<< 5 > /dev/null
is "$(on 1 cat --strict config/app/a.json; on 2 cat --strict config/app/a.json)" $'1\n5' \
    "a rollout reaches only its ring"
ok "and can be aborted" on 1 rollout --abort config/app/a.json > /dev/null

# ---- servers ----

link=$(user_cluster web 1) || bail_out "the web UI does not start"
api() { curl -qs --noproxy '*' -H "Authorization: Bearer $1" "${@:3}" "${link%%#*}api/v1/$2"; }
token=$(api '' login -d "{\"code\":\"${link##*=}\"}" -H 'Content-Type: application/json' |
    jq -r .token)
is "$(api "$token" files/config/app/a.json)" 1 "the web UI shows a file"
is "$(api "$token" 'history?path=config/app' | jq '.changes | length > 0')" true "and its history"
ok "govfsd --reload" "${user[@]}" govfsd --reload "$(cluster pid 1)"
is "$(grep -c 'session: .* is open' "$DIR/1/log")" 1 "reloads keep the session"
is "$(client "print(c.create('/n', b'znode')); c.close()")" /n "the ZooKeeper gateway works"

# ---- failover ----

leader=$(cluster leader)
other=$((leader % 3 + 1))
on "$leader" sync > /dev/null
GOV_STATE=$(state "$leader") "${user[@]}" gov watch config/app &> "$tmp/events" &
wait_for 5 grep -q watching "$tmp/events"
echo 3 > "$M/config/app/a.json"
ok "a write on the mount wakes gov watch" \
    wait_for 5 grep -q '^CLOSE_WRITE config/app/a.json [0-9]' "$tmp/events"
cluster kill "$leader"
ok "O5: after the leader is killed, the mount accepts writes" cp new/b.json "$M/config/app/c.json"
ok "and so does a host without a mount" on "$other" rm -r config/app/sub
is "$(on "$other" cat --strict config/app/{a,c}.json)" $'3\n2' "no write is lost"
like "$(on "$leader" cat new/b.json 2>&1)" '*not running*' "gov never falls back to a local file"
user_cluster start "$leader"
for event in 'CLOSE_WRITE config/app/c.json' 'DELETE config/app/sub/b.json'; do
	ok "gov watch catches up: $event" wait_for 5 grep -q "^$event" "$tmp/events"
done
ok "all four hosts have the same tree" wait_for 5 same 1 2 3 4
done_testing
