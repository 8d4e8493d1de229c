#!/usr/bin/env bash
# After a crash of govfsd, an inotify watcher is silent, unless it has services.md's PartOf=.
# gov health names the silent ones, with a command that restarts them.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/container.sh"
need inotifywait
need_container
recipe=$(sed -n '\|^# /etc/systemd/system/app.service.d/govfs.conf$|,/^```/{/^```/!p}' \
    "$GOV_SRC/docs/services.md")
[ -n "$recipe" ] || bail_out 'services.md lacks the recipe'
# The image is this machine's Debian, and the package depends on inotifywait's library.
install -D "$(command -v inotifywait)" "$tmp/upper/usr/local/bin/inotifywait"
container_boot
exec > "$tmp/output"

inside 'dpkg -i /govfs.deb; gov init 2>&1; mkdir /etc/systemd/system/app.service.d'
inside 'cat > /etc/systemd/system/app.service.d/govfs.conf' <<< "$recipe"
for unit in app plain; do
	inside "cat > /etc/systemd/system/$unit.service" <<-UNIT
	[Service]
	ExecStart=/usr/local/bin/inotifywait -m -e create /gov/config
	StandardOutput=append:/$unit.log
	UNIT
done
inside 'systemctl daemon-reload; systemctl start app plain'

pid() { inside "systemctl show -P MainPID $1"; }
# A watcher may still be starting, so each attempt creates another file.
notices() { inside "touch /gov/config/$2\$RANDOM; grep -q 'CREATE $2' /$1.log"; } # UNIT NAME
ok 'the service with the recipe gets events' wait_for 3 notices app first
ok 'so does one without it' wait_for 3 notices plain first

app=$(pid app) plain=$(pid plain)
inside 'systemctl reload govfs'
ok 'both watches survive a reload' wait_for 3 eval 'notices app reloaded && notices plain reloaded'
is "$(pid app)" "$app" 'which does not restart the service'

inside "kill -KILL $(pid govfs)"
ok 'after a crash, the service with the recipe gets events again' wait_for 6 notices app crashed
is "$(pid plain)" "$plain" 'the other watcher keeps running'
is "$(set -o pipefail; inside 'cat /plain.log' | matching -Ev 'first|reloaded|[Ww]atches')" '' \
    'without an event or an error'

remedy() { inside 'gov health' | sed -n '/^notice: programs lost/{n; s/^ *//p}'; }
remedy_is() { [ "$(remedy)" = "$1" ]; }
ok "gov health names that watcher's unit" wait_for 3 remedy_is 'systemctl restart plain.service'
ok 'its remedy runs as printed' inside "$(remedy)"
ok 'repairs the watcher' wait_for 3 notices plain repaired
ok 'and ends the notice' wait_for 3 remedy_is ''

inside 'systemctl restart govfs'
ok 'the service gets events after a restart of govfs' wait_for 6 notices app restarted
ok 'a restart keeps the other watch' wait_for 3 notices plain restarted
is "$(remedy)" '' 'and raises no notice'

inside "dpkg -i $user_unit_debs/*.deb 2>&1; systemctl start dbus"
inside 'useradd -m -u 4001 dev; loginctl enable-linger dev; systemctl start user@4001
    watch="inotifywait -m -e create /gov/config"
    systemd-run -q --user -M dev@ --unit "my\\x2dapp" -p StandardOutput=append:/home/dev/log $watch
    systemd-run -q -p StandardOutput=append:/scope.log systemd-run -q --scope --unit login $watch
    ln -s /home/dev/log /user.log'
wait_for 3 eval 'notices user ready && notices scope ready'
inside 'systemctl stop govfs'
is "$(pid app)" 0 'the service with the recipe stops with govfs'
inside 'systemctl start govfs'
ok 'after a stop, the remedy has system and user units' wait_for 3 remedy_is \
    "systemctl restart plain.service; systemctl --user -M 4001@ restart 'my\\x2dapp.service'$(
    )  # restart the other programs"
like "$(inside 'gov health')" '*, uid 0, login.scope)*' 'a scope is named'
ok 'the line runs as printed' inside "$(remedy)"
ok 'and repairs the user unit' wait_for 3 notices user repaired
ok 'only the scope is left' wait_for 3 remedy_is 'restart these programs'
done_testing
