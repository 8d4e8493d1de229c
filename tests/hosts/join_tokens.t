#!/usr/bin/env bash
# Root can list and revoke join tokens.  A list shows no secret, and exactly the tokens that work.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setpriv
patient_up 1

invite() { gov invite "$@" --state "$(state 1)"; }
create() { invite "$@" 2> /dev/null; }
ids() { invite --list --json | jq -r '.tokens[].id'; }
joins() { # NAME TOKEN
	gov join "$2" --name "$1" --listen "127.0.0.1:$(free_port)" --state "$tmp/$1" \
	    --config "$tmp/$1.conf" 2>&1
}
wait_for 30 create > "$tmp/token" || bail_out "cannot create a token"
wait_for 30 invite --revoke "$(cat "$tmp/token")" || bail_out "the feature level does not rise"
is "$(invite --list | xargs)" 'ID ROLE USES EXPIRES-IN ALLOW' "the list is empty at first"

read -r id token < <(create --role observer --uses 3 --expires 2d --allow /gov/status,/gov/locks \
    --json | jq -r '.id + " " + .code')
like "$(invite --list | tail -n +2 | xargs)" "$id observer 3 4[78]h??m??s status,locks" \
    "a token is listed with its role, uses, lifetime and paths"
omits '[0-9a-f]{17}' 0 "the list has no secret" eval 'invite --list && invite --list --json'
ok "a host joins" joins first "$token"
is "$(invite --list --json | jq -c '.tokens[] | [.uses, .role, .disposable, .allow]')" \
    '[2,"observer",false,["status","locks"]]' "the list counts that use"

for option in --list "--revoke=$id"; do
	like "$(setpriv --reuid 4001 --regid 4001 --clear-groups \
	    gov invite "$option" --mount "$(host 1)" 2>&1)" '*root*' "only root can run ${option%=*}"
done
exits 2 "an operand is still a usage error" invite list
exits 2 "so is --revoke with an option for a new token" invite --revoke "$id" --uses 2
exits 2 "and an empty ID, which must not create a token" invite --revoke ''
omits "${token##*/}" 2 "no error repeats a secret" invite --revoke "${token}x"
is "$(ids)" "$id" "none of these has changed the tokens"

other=$(create --role observer)
ok "a token is revoked by its ID" invite --revoke "$id"
like "$(gov log --state "$(state 1)" members)" "*join token $id was revoked*" "which is recorded"
like "$(joins second "$token")" '*revoked*' "no host joins with it"
like "$(gov members --state "$(state 1)")" '*first*' "the host that has joined stays"
like "$(invite --revoke "$id" 2>&1)" '*no such join token*' "a second revocation fails"
is "$(ids | wc -l)" 1 "another token stays"
ok "a token is revoked by its text" invite --revoke "$other"
cluster kill 1 && cluster start 1 && cluster ready 60
like "$(joins third "$other")" '*revoked*' "a revocation survives a crash"

for _ in {1..64}; do token=$(create --role observer); done
like "$(invite 2>&1)" '*too many*' "64 tokens are the limit"
ok "at the limit, a token can be revoked" invite --revoke "$(ids | head -n 1)"
ok "which makes room" create
fault 1 lived_s 7200
is "$(ids)" '' "expired tokens are not listed"
nok "and admit no host" joins fourth "$token"
ok "64 expired tokens do not make the next invitation fail" create
done_testing
