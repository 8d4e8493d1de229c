#!/usr/bin/env bash
# Which reloaders count for a path that their user, 5002, may not write.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need jq setfacl setpriv
reloaders_up 2
wait_for 10 uses_newest_level 1
umask 022
cd "$tmp" || exit
top=$(on 1 top) app=$(on 1 top/app)
mkdir "$top"
spawn become 5002 5000 gov reload --name app "$top" -- sh -c "! grep -rs bad $top"

# counts WANT SETUP CHANGE
counts() {
	rm -rf "${top:?}"/* work && mkdir -p "$app/sub" && touch "$app"/{main,other,sub/f} "$top/above"
	(cd "$app" && eval "$2")
	cp -r "$app" work && (cd work && eval "$3")
	await_states top h1:loaded
	quiet gov rollout --delete "$app" work --rings host=h2,all --manual --detach
	is "$(field 1 top '.reloaders[].required')" "$1" "R10: $1 after '$2', for '$3'"
	quiet gov rollout --abort "$app"
}
counts false true 'touch new'
for setup in 'chown 5002 main' 'chgrp 5000 main; chmod g+w main' 'setfacl -m u:5002:rw main'; do
	counts true "$setup" 'touch new'
done
for change in 'echo 1 > other' 'rm other' 'chmod +x other' 'mkdir d; touch d/f' 'rm -r sub'; do
	counts true 'chown 5002 main' "$change"
done
counts true 'chown 5002 .' 'echo 1 > other'
counts false 'chown 5002 main' 'touch sub/new'
counts false 'chown 5002 sub sub/f' 'touch new'
counts false 'chown 5002 ../above' 'touch new'
counts false 'ln -s main link; chown -h 5002 link' 'touch new'
counts false 'chown 5002 main; chmod 1777 .' 'echo 1 > other'
counts false 'chown 5002 main; chmod 700 .' 'touch new'

chmod 755 "$app"
echo bad > work/new
await_states top h1:loaded
exits 1 'R10: so a bad new file stops at the canary' \
    quiet gov rollout --delete "$app" work --rings host=h1,all --wait 1s
is "$(field 1 top '.cause + " " + .ring')" 'reload_failed host=h1' 'because of its reloader'

# Reloaders share an answer only if they have the same user, groups and paths.
echo good > work/new && touch work/sub/new
chgrp 5001 "$app/other" && chmod g+w "$app/other"
spawn become 5002 5000 gov reload --name sub "$app/sub" -- true
spawn become 5002 5000 gov reload --name twin "$top" -- true
spawn become 5003 5000 gov reload --name user "$top" -- true
spawn become 5003 5001 gov reload --name with-group "$top" -- true
await_states top "$(echo h1:loaded{,,,,})"
quiet gov rollout --delete "$app" work --rings host=h2,all --manual --detach
is "$(field 1 top '[.reloaders[] | select(.required).name] | sort | join(" ")')" \
    'app twin with-group' 'each of several reloaders is judged by its own user and paths'
ok 'all hosts have one digest' wait_for 5 same 1 2
reloaders_done
