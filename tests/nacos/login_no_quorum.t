#!/usr/bin/env bash
# A login at a host without a quorum works both there and at the hosts that have one.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/nacos/helpers.sh
. "$GOV_SRC/tests/nacos/helpers.sh"
need_mounts
need curl jq python3
need_h2
patient_up 3
for i in 1 2 3; do printf '[doors]\nnacos_auth = password\n' >> "$DIR/$i/govfs.conf"; done
nacos_up
account() { quiet gov account --state "$(state 2)" "$@"; }
account add app --uid 0 <<< app-password
account add other --uid 0 <<< app-password
mkdir -p "$(host 1)/nacos/config/public/DEFAULT_GROUP"
echo content > "$(host 1)/nacos/config/public/DEFAULT_GROUP/a"
status() { v1 "$@" -o /dev/null -w '%{http_code}'; }
has_status() { [ "$(status "${@:2}")" = "$1" ]; }
fetch='cs/configs?dataId=a&accessToken'
wait_for 10 has_status 200 1 console/health/readiness

fault 1 net_drop_in -1
fault 1 net_drop_out -1
wait_for 10 has_status 503 1 console/health/readiness
token=$(v1 1 auth/users/login -d 'username=app&password=app-password' | jq -r .accessToken)
is "$(v1 1 "$fetch=$token")" content "N3: a client logs in and reads without a quorum"
like "$token" "govs_$(printf '[0-9a-f]%.0s' {1..160})_app" \
    "the ticket is only an issuer, an expiry and a signature"
is "$(status 1 auth/users/login -d 'username=app&password=wrong-password')" 403 \
    "a wrong password is still refused"
wait_for 10 has_status 200 2 console/health/readiness

register() { # HOST: prints the error code
	python3 -c "from nacos_client import Grpc
client = Grpc('${server[$1]}', '$token', agent='grpc-java-netty/1.64')
print(client.call('Instance', serviceName='web', type='registerInstance',
                  instance={'ip': '127.0.0.1', 'port': 80})['errorCode'])"
}
is_sent_away() { [ "$(register 1)" = 301 ]; }
ok "a Java client that registers there is told to change servers" wait_for 10 is_sent_away
is "$(register 2)" 0 "the quorum accepts the same login"

for wrong in "${token%app}other" "${token%_app}" "${token%app}" "${token/_??/_}" "${token/_/_0}" \
    "${token:0:21}7${token:22}" govs_ govs__app "govs_$(printf %0160d 0)_app" \
    govt_ govt__app "govt_$(printf %01000d 0)_app"; do
	is "$(status 2 "$fetch=$wrong")" 403 "an altered ticket is refused"
done
account suspend app
ok "a suspension ends the ticket" wait_for 5 has_status 403 2 "$fetch=$token"
account resume app
wait_for 5 has_status 200 2 "$fetch=$token"
quiet gov member allow --state "$(state 2)" h1 nacos
ok "a restricted host's signature does not count" wait_for 5 has_status 403 2 "$fetch=$token"
quiet gov member allow --state "$(state 2)" h1 /
wait_for 5 has_status 200 2 "$fetch=$token"
account passwd app <<< new-password
ok "a new password ends the ticket" wait_for 5 has_status 403 2 "$fetch=$token"

fault 1 net_drop_in 0
fault 1 net_drop_out 0
wait_for 10 has_status 200 1 console/health/readiness
quiet gov member remove --state "$(state 2)" h1
log_in=(auth/users/login -d 'username=app&password=new-password')
ok "a removed host issues no login" wait_for 10 has_status 503 1 "${log_in[@]}"
is "$(status 2 "${log_in[@]}")" 200 "so the client gets one from the next host"
done_testing
