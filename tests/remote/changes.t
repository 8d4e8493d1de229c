#!/usr/bin/env bash
# Changes by an ordinary account with a URL: links, tokens for dry runs, and the cost in requests.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/rules/rollouts.sh"
need curl jq setfacl
patient_up 1
web=$(cluster web 1 | cut -d/ -f3)
cluster ready
cd "$tmp" || exit
app=$(on 1 app) proxy=$(free_port)
python3 "$GOV_SRC/tests/remote/proxy.py" "$proxy" "$web" requests &
wait_for 10 is_listening "$proxy"
token() { gov token --state "$(state 1)" create "$1" --account ci "${@:2}" > "$1.token"; }
with() { # TOKEN ARGUMENT...
	: > requests
	GOV_URL=http://127.0.0.1:$proxy/ok GOV_API_TOKEN_FILE=$1.token quiet gov "${@:2}"
}
mkdir app
echo 1 > app/f.json
ln -s f.json app/link
gov apply app "$app" > /dev/null
setfacl -R -m u:3001:rwX,d:u:3001:rwX "$app"
setfattr -n gov.check -v '*.json: json' "$app"
wait_for 10 gov account --state "$(state 1)" add ci --uid 3001 --no-password --path "$app"
wait_for 10 token validate --validate
token read --read-only
token write

# ---- Links ----
ln -sfn .. app/link
ok "gov apply switches another user's link" with write apply app config/app
is "$(readlink "$app/link") $(stat -c %u "$app/link")" '.. 3001' 'which then belongs to the caller'
with write rm config/app/link/file
said 'gov: config/app/link/file: *' 'a refused path through a link is named'
ln -sfn f.json app/link
gov apply app "$app" > /dev/null
is "$(stat -c %u "$app/link")" 3001 'root keeps the owner of a link'

# ---- Dry runs ----
before=$(rev 1)
echo '{' > app/f.json
exits 1 'a token with --validate finds an invalid file' with validate apply -n app config/app
exits 0 'a read-only token runs no validator' with read apply -n app config/app
said '*the token is read-only*' 'and says so'
echo 2 > app/f.json
exits 0 'a valid file passes' with validate apply -n app config/app
omits refused 0 'without a warning' cat out
for command in 'apply app config/app' 'rm config/app/f.json' 'mkdir config/app/d' \
    'rollout --rings all --wait 1s config/app app' 'restore config/app/link'; do
	# shellcheck disable=SC2086
	with validate $command
	said '*the token is read-only*' "that token cannot run gov ${command%% *}"
done
control() { # TOKEN OPERATION JSON
	curl -q -s -H "X-Govfs-Token: $(cat "$1.token")" -d "$3" "http://$web/api/control/$2"
}
dry_run() { control validate "$1" '{"dry_run":true,"changes":[{"path":"'"$2"'","content":"1"}]}'; }
like "$(dry_run apply config/other)" '*out_of_scope*' 'or leave its allowed paths'
like "$(dry_run propose config/app/new)" '*read_only_token*' 'or propose'
is "$(rev 1)" "$before" 'nothing has changed'
like "$(gov token --state "$(state 1)" list)" '*read-only, validate*' 'the list shows the option'
gov account --state "$(state 1)" set ci --read-only
like "$(dry_run apply config/app/new)" '*read_only_token*' 'a read-only account overrides it'
gov account --state "$(state 1)" set ci --read-write

# ---- Requests ----
echo secret > "$app/secret"
chmod 600 "$app/secret"
is "$(control read list '{"path":"config/app","sha256":true}' | jq -r '.entries[].sha256 // empty')  -" \
    "$(sha256sum < "$app/f.json")" 'only a readable file has a checksum'
rm "$app/secret"
for n in 100 1000; do
	seq -f app/d%g $((n / 10)) | xargs mkdir -p
	for dir in app/d*; do
		for i in {1..9}; do echo 1 > "$dir/$i"; done
		[ -L "$dir/link" ] || ln -s 1 "$dir/link"
	done
	gov apply app "$app" > /dev/null
	i=1
	for command in 'apply app config/app' 'apply --delete app config/app' \
	    'rollout --rings all --wait 1s config/app app' \
	    'rollout --delete --replace --rings all --wait 1s -u true config/app app'; do
		echo $((++i)) > app/d9/9
		# shellcheck disable=SC2086
		with write $command
		is "$?: $(cat "$app/d9/9")" "0: $i" "$command finds one change among $n files"
		count=$(grep -cvE '/(rollout|health) ' requests)
		ok "with $count requests, apart from waiting" test "$count" -le 30
	done
done
mkdir one && echo 1 > one/small
with write apply one config/app
is "$? $(matching -c '/list ' requests)" '0 0' 'one small file does not make govfsd hash the target'

# ---- A client has no mount that could have expanded a label link ----
ln -s '@{env:d1}' "$app/current" && ln -s d1 one/current && cp -a one/. app
omits label 0 'its plain link is rolled out' \
    eval 'with write rollout --delete --rings all --wait 1s config/app app && cat out'
done_testing
