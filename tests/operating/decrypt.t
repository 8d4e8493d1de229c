#!/usr/bin/env bash
# govfs-decrypt with the real age, and the messages of a real nginx that quotes a secret.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/operating/directories.sh"
PATH=$PATH:/usr/sbin:${GOV_DEBIANS:-/var/cache/govfs-debian}/services/usr/sbin
need age jq nginx python3 setpriv
reloaders_up 2
cd "$tmp" || exit
app=$(on 1 app)
for name in web other; do age-keygen -o $name.key 2> /dev/null; done
encrypt() { age -r "$(age-keygen -y web.key)"; }
render() { # [KEY] DIRECTORY
	quiet gov reload --name app --once --output o/ --render "govfs-decrypt $*" "$(on 1 '')" -- true
}

mkdir -p plain/{d,empty,dir.age} "$app"
head -c 300000 /dev/urandom > plain/d/binary
: > plain/nothing
for name in '-a b' $'new\nline' $'\xff' .hidden .swp dir.age/f script; do
	echo odd > "plain/$name"
done
chmod +x plain/script
ln -s "$tmp/web.key" plain/outside
cp -a plain/. "$app"
ok 'without a key, it copies' render "$app"
ok 'every name and content, and links as links' diff -r --no-dereference plain o/
for name in d/binary nothing '-a b' $'new\nline' $'\xff' .hidden script; do
	encrypt < "plain/$name" > "$app/$name.age" && rm "$app/$name"
done
chmod +x "$app/script.age"
touch "$app/.f.age.swp" "$app/#f.age#" && ln -s user@host "$app/.#f.age"
rm -r o .o.gov
ok 'with a key, it decrypts' render "$tmp/web.key" "$app"
ok "to the same files, without editors' files" diff -r --no-dereference plain o/
is "$(stat -c %a o/{script,nothing} | xargs)" '700 600' 'and keeps the executable bit'

version=$(readlink o)
fails() { # DESCRIPTION MESSAGE [ARGUMENT...]
	if [ $# = 2 ]; then render "$tmp/web.key" "$app"; else render "${@:3}"; fi
	like "$? $(readlink o) $(versions_of o) $(cat out)" "1 $version 1 *$2*" "refused: $1"
}
fails 'an encrypted file without a key' 'give a key' "$app"
fails 'the wrong key' 'cannot decrypt' "$tmp/other.key" "$app"
fails 'a missing key' 'none.key: No such file' "$tmp/none.key" "$app"
fails 'a relative path' absolute web.key "$app"
cp web.key "$(on 1 key)"
fails 'a key in the tree' 'every host has a copy' "$(on 1 key)" "$app"
mkdir without && ln -s "$(python3 -c 'import sys; print(sys.executable)')" "$GOV" \
    "$(command -v govfs-decrypt)" without
PATH=$tmp/without "$GOV" reload --name app --once --output o/ \
    --render "govfs-decrypt $tmp/web.key $app" "$app" -- true 2> out
said '*install the package age*' 'without age, the package is named'
: > "$app/x.age"
fails 'an empty file' 'x.age: cannot decrypt'
head -c -1 "$app/d/binary.age" > "$app/x.age"
fails 'a truncated file' 'x.age: cannot decrypt'
encrypt < /dev/null > "$app/x.age" && ln -s "$tmp/victim" "$app/x"
fails 'a link beside the encrypted file' 'x: exists beside'
rm "$app"/x{,.age} && ln -s nothing.age "$app/x.age"
fails 'a link named like an encrypted file' 'x.age: is a symbolic link'
rm "$app/x.age"
mount -t tmpfs none "$app/empty"
fails 'another mount inside' 'empty: is another mount'
umount "$app/empty"
omits odd 1 'it does not run outside a reloader' govfs-decrypt "$tmp/web.key" "$app"

# ---- The source must stay in its mount ----
mkdir -p local/d && echo local-secret | tee local/f > local/d/f
link=$(on 1 link)
ln -s "$link" from-etc
for target in "$tmp/local" ../../../../local "$(on 2 app)" "$tmp/no-such-file"; do
	ln -sfn "$target" "$link"
	for path in "$link" "$link/d" "$tmp/from-etc"; do
		fails "${path##*/} through a link to ${target#"$tmp"/}" "$path: " "$tmp/web.key" "$path"
	done
done
fails 'a local directory' 'not in a govfs mount' "$tmp/local"
ln -sfn link "$link"
fails 'a loop' 'Too many levels' "$link"
for target in app "$app" '@{env:app}'; do
	ln -sfn "$target" "$link"
	ok "a link to ${target#"$tmp"/} is followed" render "$tmp/web.key" "$tmp/from-etc"
done

# A writer exchanges the source, and a directory in it, with links to a local directory.
race=$(on 1 race)
mkdir -p "$race/source/d" && echo public | tee "$race"/source/{,d/}f > /dev/null
ln -s "$tmp/local" "$race/spare" && ln -s "$tmp/local/d" "$race/spare-d"
spawn python3 -c 'import ctypes, os, sys
exchange, top = ctypes.CDLL(None).renameat2, os.open(sys.argv[1], os.O_RDONLY)
while True:
    for a, b in [(b"source", b"spare")] * 2 + [(b"source/d", b"spare-d")] * 2:
        assert exchange(top, a, top, b, 2) == 0' "$race"
copies_nothing_local() {
	rm -rf candidate && mkdir candidate
	GOV_CANDIDATE=$tmp/candidate quiet env -C candidate govfs-decrypt "$race/source"
	! grep -rq local-secret candidate
}
ok 'S1: a link that comes and goes leads to no local file' habit copies_nothing_local
ok 'although the writer was running' kill $!

# ---- nginx quotes a secret to a second reloader ----
rm -r o .o.gov "${app:?}"/*
mkdir site "$(host 1)/status/web"
echo "pid pid; events {} http { access_log off; include $tmp/site/gov/*.conf;
    $(printf '%s_temp_path temp; ' client_body fastcgi proxy scgi uwsgi) }" > site/nginx.conf
install -t bin "$GOV_SRC/src/cli/reload/govfs-reload-service"
command=(govfs-reload-service nginx --pid-file site/pid -- -e stderr -p site -c nginx.conf)
echo 'hunter2;' | encrypt > "$app/auth.conf.age"
secrets=(gov reload --name secrets --once --output site/gov/
    --render "govfs-decrypt $tmp/web.key $app")
quiet "${secrets[@]}" "$app" -- true
quiet "${secrets[@]}" "$app" -- "${command[@]}"
said '*unknown directive "hunter2"*' "the secret's own reloader logs the message"
spawn gov reload --name upstream "$(host 1)/status/web" -- "${command[@]}"
await_states ../status/web h1:failed
quiet gov sync --loaded "$(host 2)/status/web" --timeout 1ms
said '*configuration is invalid*journalctl*' "another reloader's report says where the message is"
is "$(files_with hunter2 "$DIR"/*/{state,log} out)" '' 'S1: and no host has the secret'
stop $!
quotes() { quiet "$@" "${command[@]}"; grep -q hunter2 out; }
nok 'nor does a caller that clears the environment' quotes env -i PATH="$PATH"
ok 'a terminal shows the message' eval 'script -qc "${command[*]}" /dev/null | grep -q hunter2'
hide_markers=(unshare --mount sh -ec 'mount -t tmpfs none /var/lib; exec "$@"' sh)
nok "S1: nor does one in a container that lacks the output's marker" quotes "${hide_markers[@]}"
quiet "${secrets[@]}" --mode 644 "$app" -- true
ok 'so does a host whose output has become public' quotes
install -d -o 5001 home
quiet as_user 5001 5000 gov reload --name user --once --output home/o/ --render true "$app" -- true
nok "an ordinary user's private output counts too" quotes
rm -r home
ok 'until it is deleted' quotes
reloaders_done
