#!/usr/bin/env bash
# Under a reloader, a template gets only watched inputs, and a canary stops a bad one.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/templates/templates.sh"
need age age-keygen
templates_up 2
mkdir -m 777 local
mkdir "$top"/config/{application,public} && mkdir -m 700 "$top/config/closed"
for file in application/v public/{v,w,private} closed/v app/private; do echo 1 > "$top/config/$file"; done
chmod 600 "$top"/config/{public,app}/private
once() {
	rm -f local/output
	${user:+as_user 5001 5000} gov reload --once --name once --render "$*" \
	    --output "$tmp/local/output" "$app" ${also:+"$also"} -- true 2> log &&
	    cat local/output && return
	grep -v -m 1 warning: log >&2
	return 1
}
export through=once

renders '{{ read("private") }}' 1 'a private file below PATHS can be read'
for text in '{{ read("../application/v", 1) }}' '{{ exists("../application/none") }}' \
    '{{ ls("../application", []) }}' '{% include "../application/v" ignore missing %}'; do
	refuses "$text" '*t.j2:1: /gov/config/application*: is not watched*' "$text is refused"
done
refuses '{{ service("web", []) }}' '*/gov/status/web: is not watched*' 'and so is a service'
ln -s ../public ../closed "$app"
ln -s ../app/private "$top/config/closed/back"
for path in public/{v,private} closed/{v,none,back}; do
	refuses "{{ read('$path', 1) }}" "*/app/$path: *link leads out of*" \
	    "S1: a link does not reveal $path"
done
ln -s ../public/../app/private "$app/detour"
refuses '{{ read("detour") }}' '*after a name*' 'or pass through an unwatched directory'
echo local > file && ln -s "$tmp/file" "$app/local"
refuses '{{ read("local", 1) }}' '*/gov/config/app/local: *' 'or lead to a local file'
user=1 refuses '{{ read("private", 1) }}' '*Permission denied' "the reloader's permissions apply"
through='' renders '{{ read("public/v") }}' 1 'without a reloader, links are followed'
rm -r "${app:?}"/{public,closed,local,private}
mkdir -p "$top/config/releases/1/app" && ln -s releases/1 "$top/config/current"
also=$top/config/releases app=$top/config/current/app renders x x 'PATHS may pass through a link'
refuses x '--from: *' 'a checkout is refused' --from "$tmp/local"
like "$(once gov render "$(on 2 app/t.j2)" 2>&1)" '*not in the tree*' "so is another daemon's tree"

age-keygen -o key 2> /dev/null
echo hunter2 | age -r "$(age-keygen -y key)" > "$app/password.age"
refuses '{{ secret("password.age") }}' '*private directory*' '--key refuses a file output' --key key
into_directory() { # MODE
	# A private output registers itself in /var/lib.
	unshare -m sh -c 'mount -t tmpfs none /var/lib && exec "$@"' sh \
	    gov reload --once --name dir --render "gov render --key $tmp/key $app/t.j2 > f" \
	    --output "$tmp/dir$1/" --mode "$1" "$app" -- cat "dir$1/f" 2>&1
}
like "$(into_directory 644)" '*private directory*' 'and a public directory'
like "$(into_directory 640)" '*hunter2*' 'a private directory gets the secret'

ln -s ../public/next "$app/link" && ln -s v "$top/config/public/next"
echo '{{ read("link", "none") }} {{ service("web") | length }}' > "$app/t.j2"
for i in 1 2; do
	sync_host "$(host $i)"
	spawn gov reload --name app --render "gov render $(on $i app/t.j2)" --output "$tmp/out$i" \
	    "$(host $i)"/{config/{app,public},status/web} -- true
done
ok 'a link may lead to another of the PATHS' wait_for 9 holds out2 '1 0'
echo 2 > "$top/config/public/v"
ok "a change of the link's target is loaded" wait_for 9 holds out2 '2 0'
ln -sfn new "$top/config/public/next"
ok 'so is a change of a link on the way' wait_for 9 holds out2 'none 0'
echo 3 > "$top/config/public/new"
ok 'the creation of the target' wait_for 9 holds out2 '3 0'
echo 10.0.0.1:80 > "$top/status/web/a"
ok 'and a new instance' wait_for 9 holds out2 '3 1'

loaded app
echo '{{ typo }}' > bad && echo good > good
nok 'a canary stops a bad template' quiet gov rollout "$app/t.j2" bad --rings host=h2,all --wait 1s
said "*t.j2:1: 'typo' is undefined*" 'the rollout names the line'
loaded app
quiet gov rollout "$app/t.j2" good --rings host=h2,all --manual --detach
ok 'a good template reaches the canary' wait_for 9 holds out2 good
is "$(gov render "$app/t.j2")" '3 1' 'while the other host renders the old one'
cluster kill 2
is "$(gov render "$app/t.j2")" '3 1' 'also when it is alone'
reloaders_done
