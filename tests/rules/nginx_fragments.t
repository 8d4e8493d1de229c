#!/usr/bin/env bash
# The validator of docs/changes.md for the files of the nginx reloader, beside the real nginx.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
. "$GOV_SRC/tests/rules/validators.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need openssl
make_tmp
link_tool "$tmp/checks" nginx || skip_all 'nginx is not installed'
PATH=$PATH:/usr/sbin:$tmp/checks/bin
patient_up 1
cp -a "$tmp/checks" "$DIR/1/"
cd "$tmp" || exit
web=$(on 1 web) copy=$tmp/lib/web/conf
mkdir -p "$web/snippets" "${copy%/*}"
placeholders=([/gov/config]=$(host 1)/config [/var/lib/]=$tmp/lib/)
run_on() { bash -ec "$2"; }
put() { quiet gov put "$web/$1" <<< "$2"; }

follow changes.md 'Files for the nginx reloader'
ok 'a fragment is accepted' put a.conf \
    "server { listen unix:$tmp/a; location / { proxy_pass http://web; } }"
nok 'a typo is rejected' put b.conf 'server { lisen 80; }'
said '*unknown directive "lisen"*b.conf*' "with nginx's message"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key \
    -out crt 2> /dev/null
cat key crt | gov put "$web/a.pem"
put snippets/hello 'return 200 hello;'
site="server { listen unix:$tmp/b ssl; include $copy/snippets/hello;
    ssl_certificate $copy/a.pem; ssl_certificate_key $copy/a.pem; }"
ok 'a fragment names other files by their copies' put b.conf "$site"
nok 'which are checked too' put snippets/hello 'retrun 200;'
nok 'must exist' put b.conf "${site//a.pem/b.pem}"
nok 'and cannot be deleted' quiet gov rm "$web/snippets/hello"

cat > nginx.conf <<END
pid $tmp/nginx.pid;
events {}
http {
	access_log off;
	$(printf "%s_temp_path $tmp/temp; " client_body fastcgi proxy scgi uwsgi)
	upstream web { server 127.0.0.1:1 down; }
	include $copy/*.conf;
}
END
ok "nginx accepts the reloader's copy" quiet gov reload --once --name nginx --mode 644 \
    --render "govfs-decrypt $web" --output "$copy/" "$web" -- \
    nginx -t -e stderr -c "$tmp/nginx.conf"
done_testing
