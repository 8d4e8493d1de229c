#!/usr/bin/env bash
# gov services --host, and the elections of a service's user.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/remote.sh"
. "$GOV_SRC/tests/operating/reloaders.sh"
need jq setfattr setpriv
reloaders_up 3
url=http://$(cluster web 1 | cut -d/ -f3)
cluster ready
umask 022
cd "$tmp" || exit
A=$(host 1) B=$(host 2)
export GOV_STATE=$DIR/1/state
disabled() { gov services --all --json | jq -r 'select(.disabled) | .name' | sort | xargs; }

shop=nacos/naming/public/G/shop
gov ttl "$A/status" 1h
mkdir -p "$A"/{status/{api,web},"$shop"}
chown 5001 "$A/status/web"
echo 10.0.0.1:80 zone=a > "$A/status/web/a"
sync_host "$B"
for file in api/b1 web/b2 web/b3; do echo 10.0.0.2:80 > "$B/status/$file"; done
touch "$B/$shop/127.0.0.1:80@C"
all='127.0.0.1:80@C b1 b2 b3'

gov services web --disable b3 -m broken
quiet gov services --disable --host h2 -m reboot
said 'h2: disabled 3 instances' 'a host is disabled'
is "$(disabled)" "$all" 'with all of its instances, and no other'
is "$(for flag in status/api/.b1. status/web/.b2. "$shop/127.0.0.1:80@C%"; do
	getfattr --only-values -n gov.rev "$A/${flag}disabled" 2> /dev/null && echo
done | uniq | wc -l)" 1 'in one commit'
is "$(getfattr --only-values -n gov.lifetime "$A/status/web/.b2.disabled" 2> /dev/null)" forever \
    'T10: the flags do not expire'
like "$(gov services api)" '*disabled at * with its host by *: reboot' 'the listing says why'
is "$(gov services --host h2 --disable --json | jq .rev)" 0 'a repetition changes nothing'
gov services api --disable b1
quiet gov services --enable --host h1
is "$(disabled)" "$all" "enabling another host leaves the flags"
quiet gov services --enable --host h2
is "$(disabled)" 'b1 b3' 'instances that were disabled by name, before or meanwhile, stay disabled'
gov services api --enable b1 && gov services web --enable=b3

ok 'a host without instances is no error' quiet gov services --disable --host h3
exits 1 'a misspelled host is' quiet gov services --disable --host h22
for words in '--host h2' '--disable' 'web --disable' 'web --disable --host h2' \
    '--disable b2 --host h2' '--disable --host h2 --label zone=a'; do
	# shellcheck disable=SC2086
	exits 2 "gov services $words" quiet gov services $words
done

# ---- permissions and rules ----
exits 1 'a user cannot disable all' quiet as_user 5001 5000 gov services --disable --host h2
said '*disabled 2 instances*' 'but its own services'
said '*/status/api/b1: skipped: you may not write*' 'and the others are named'
is "$(disabled)" 'b2 b3' 'which stay in service'
quiet gov services --enable --host h2
long=$B/status/web/$(printf %0250d 0)
touch "$long"
exits 1 'an instance that can have no flag is an error' quiet gov services --disable --host h2
said '*000: skipped: *too long*' 'which names it'
rm "$long"
quiet gov services --enable --host h2
mkdir -m 700 "$A/status/private"
exits 1 'a private service may have instances too' \
    quiet as_user 5001 5000 gov services --enable --host h2
said '*/status/private: skipped: you may not list*' 'so it is named'
rmdir "$A/status/private"

gov freeze -m incident "$A/status/api" > /dev/null
exits 1 'a frozen service refuses the commit' quiet gov services --disable --host h2
is "$(disabled)" '' 'as a whole'
gov thaw "$A/status/api" > /dev/null
setfattr -n gov.approve -v 1 "$A/status/api"
exits 9 'an approval rule makes it a proposal' quiet gov services --disable --host h2
is "$(disabled)" '' 'which disables nothing yet'
quiet gov services --disable --host h2 --break-glass -m incident
is "$(disabled)" "$all" '--break-glass skips the review'
quiet gov services --enable --host h2 --break-glass -m incident
GOV_MESSAGE='break-glass: test' setfattr -x gov.approve "$A/status/api"

# ---- by URL, while the host is down ----
add_account olga 5002 --operator
gov token create olga --account olga > olga.token
remote() { GOV_URL=$url GOV_API_TOKEN_FILE=olga.token gov "$@"; }
is "$(remote services web --format addresses --label zone=a)" 10.0.0.1:80 '--label works by URL'
add_account sam 5003
gov token create sam --account sam > sam.token
GOV_URL=$url GOV_API_TOKEN_FILE=sam.token quiet gov services --disable --host h2
is "$?: $(disabled)" '1: ' 'an account that is no operator needs write permission'
cluster kill 2
cluster ready
gov ttl "$A/status/web/b2" 100ms
wait_for 10 test ! -e "$A/status/web/b2"
ok 'an operator disables a host that is down' quiet remote services --disable --host h2
is "$(disabled)" "$all" 'also its lost instance'
ok 'and enables it' quiet remote services --enable --host h2
is "$(disabled)" '' 'completely'

# ---- elections ----
install -d -o 5001 "$A/locks/web"
gov attr "$A/locks/web" gov.lifetime session
elect() { quiet as_user 5001 5000 gov elect --mount "$A" "$@"; }
exits 1 "a user cannot hold an election in root's directory" elect job -- true
said '*use DIR/NAME*' 'and is told what to do'
exits 4 'in its own, an election excludes another host' \
    elect web/job -- gov elect --nonblock --mount "$(host 3)" web/job -- true
ok 'and runs the command' elect web/job -- test -e "$A/locks/web/job"
exits 1 'a mistyped directory starts no second election' \
    quiet gov elect --mount "$A" wbe/job -- true
cp "$GOV_SRC/examples/cron-once" bin
run_job() { TREE=$(host "$1") as_user 5001 5000 cron-once web/job 999999999 echo "$1"; }
is "$(run_job 1 && run_job 3)" 1 'cron-once runs its job once in that directory'
reloaders_done
