#!/usr/bin/env bash
# The AppArmor rule of docs/platforms.md serves chronyd and its validator, with Debian's profile.
# The test loads that profile into the kernel, so it runs only in a virtual machine.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
[ -n "${GOV_GUEST_FILES:-}" ] || skip_all "needs the virtual machine of 'tests/platform kernel'"
cp -r "$GOV_GUEST_FILES"/etc/apparmor* /etc
cp -r "$GOV_GUEST_FILES/usr/share/apparmor-features" /usr/share
cp "$GOV_GUEST_FILES"/{sbin/apparmor_parser,usr/sbin/chronyd} /usr/sbin
load_rule() {
	echo "$1" > /etc/apparmor.d/local/usr.sbin.chronyd
	apparmor_parser -r /etc/apparmor.d/usr.sbin.chronyd || bail_out "the profile does not load"
}

patient_up 1
config=$(host 1)/config/chrony
mkdir -p "$config" "$DIR/1/checks"
install /dev/stdin "$DIR/1/checks/chrony" <<'END'
#!/bin/sh
exec chronyd -p -f "$1"
END
echo 'makestep 1 3' > "$config/chrony.conf"
wait_for 20 setfattr -n gov.check -v 'chrony.conf: chrony' "$config"
put() { gov put "$config/chrony.conf" <<< "$1" 2>&1; }
parse() { chronyd -p -f "$config/chrony.conf" 2>&1; }

load_rule ''
like "$(parse)" '*Permission denied' "the default profile denies the service"
like "$(put 'makestep 2 3')" "*$config/chrony.conf : Permission denied*" \
    "and the validator, whose error names the denied path"

load_rule "$(grep -om1 '/gov/config/chrony/.* r,' "$GOV_SRC/docs/platforms.md" |
    sed "s|^/gov|$(host 1)|")"
ok "with the rule, the validator accepts a valid file" put 'makestep 2 3' > /dev/null
is "$(parse)" 'makestep 2 3' "and the service reads it"
like "$(put nonsense)" '*Invalid directive*' "an invalid file is still rejected"
done_testing
