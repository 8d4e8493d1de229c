# Shared by the tests of gov render.  Source it after lib.sh.
# shellcheck shell=bash disable=SC2154
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq
/usr/bin/python3 -c 'import jinja2, yaml' || skip_all 'needs python3-jinja2 and python3-yaml'
umask 022

# templates_up N: sets $top to host 1's mount, and $app to the directory of the template t.j2
templates_up() {
	reloaders_up "$1"
	cp -r "$GOV_SRC/src/check/validators" "$tmp/bin" # for as_user
	top=$(host 1) app=$(on 1 app)
	mkdir "$app" "$top/status/web"
	gov ttl "$top/status/web" 1h > /dev/null
	cd "$tmp" || exit
}

# render TEXT [ARGUMENT...]: $through names a function that runs the command
render() {
	printf %s "$1" > "$app/t.j2"
	${through:-} gov render "$app/t.j2" "${@:2}"
}

# renders TEXT OUTPUT DESCRIPTION [ARGUMENT...]
renders() { is "$(render "$1" "${@:4}" 2>&1; echo ", exit $?")" "$2, exit 0" "$3"; }

# refuses TEXT MESSAGE-PATTERN DESCRIPTION [ARGUMENT...]: and prints no output
refuses() {
	like "$(render "$1" "${@:4}" 2> "$tmp/error"; echo "exit $?: $(cat "$tmp/error")")" \
	    "exit 1: gov: $2" "$3"
}
