#!/usr/bin/env bash
# R1: validators work when govfsd is an ordinary user and has no mount.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/rules/validators.sh"
need python3 setpriv
make_tmp
chmod 755 "$tmp"
link_tool "$tmp/checks" nginx || skip_all "nginx is not installed"
install -D -t "$tmp/bin" "$GOV_BUILD"/{gov,govfsd,govfs-check} "$GOV_SRC/examples/cluster"
install -D -t "$tmp/share/govfs/validators" "$GOV_SRC"/src/check/validators/{nginx,govfs_view.py}
mkdir -m 777 "$tmp/user"
user=(env -u CLUSTER_PORTS "GOV=$tmp/bin/gov" "GOVFSD=$tmp/bin/govfsd")
[ "$(id -u)" != 0 ] || user+=(setpriv --reuid 4321 --regid 4321 --clear-groups)
DIR=$tmp/user/c
"${user[@]}" "$tmp/bin/cluster" "$DIR" up 1 --no-mount > /dev/null || bail_out "no cluster"
cp -r "$tmp/checks" "$DIR/1/"
run() { "${user[@]}" "$tmp/bin/gov" "$1" --state "$(state 1)" "${@:2}"; }

wait_for 20 run mkdir config/web
wait_for 20 run attr config/web gov.check 'nginx.conf: nginx'
ok "a valid main file is accepted" run put config/web/nginx.conf \
    <<< "events {} http { include $(host 1)/config/web/*.site; }"
ok "and a valid included file" run put config/web/a.site <<< 'server { listen 80; }'
like "$(run put config/web/a.site <<< 'wrong;' 2>&1)" "*rejected*/config/web/a.site:1*" \
    "R1: a broken file is found through an absolute include"
done_testing
