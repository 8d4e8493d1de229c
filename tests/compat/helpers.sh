# The functions that the lines of tests/compat/steps use.
# M and S are the mount and state directory of h1; N is the state directory of h2, which has no mount.
# shellcheck shell=bash disable=SC2034
set -o pipefail
C=$M/config

rev_of() { getfattr --absolute-names --only-values -n gov.rev "$1"; }
as() { setpriv --reuid "$1" --regid "$1" --groups 5000 "${@:2}"; }

# eventually COMMAND...: for what govfsd does after it has replied
eventually() {
	until "$@" > /dev/null 2>&1; do sleep 0.05; done
}
rollout_is() { gov rollout --status --json "$1" | jq -e ".state == \"$2\""; }

# Turns lines into the keys of an object, so that more of them are allowed.
as_set() { jq -Rnc '[inputs | {(.): true}] | add'; }
commands() { gov --help | sed -n 's/^  \([a-z][a-z-]*\)  *[a-z].*/\1/p'; }
options() {
	local command
	for command in $(commands); do
		gov "$command" --help | sed -nE "s/^ {2,6}((-.), )?(--[a-z-]+).*/$command \2 \3/p"
	done
}
metric_names() { sed -n 's/^# TYPE //p' | as_set; }

# http METHOD ROUTE [CURL_OPTION...]: the body, and then a line with the status and headers
http() {
	curl -qs --noproxy '*' -m 120 -X "$1" -H "Authorization: Bearer $(cat "${WHO:-root}.token")" \
	    -w '\n{"status":%{http_code},"content_type":"%{content_type}"}\n' "${@:3}" \
	    "${LINK%%#*}$2"
}
etag() { http GET "$1" -o /dev/null -D - | sed -n 's/^etag: \(.*\)\r/\1/Ip'; }

# control JSON: one request on the control socket; fails if it is refused
control() {
	python3 -S -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.argv[2].encode() + b"\n")
line = s.makefile().readline()
print(line, end="")
sys.exit("\"ok\":true" not in line)' "$S/control" "$1"
}

# control_log JSON: the changes of all pages, because a busy daemon ends a page early
control_log() {
	local request=$1 reply
	while reply=$(control "$request") || return; do
		jq -c '.changes[]' <<< "$reply"
		request=$(jq -c --argjson first "$1" '$first + {at: (.at // empty)}' <<< "$reply")
		[ -n "$request" ] || return 0
	done
}

# guide PAGE NUMBER...: runs these "sh" blocks of a guide of release 0.2.0, in $C/guide
guide() {
	local number script rev
	rev=$(gov sync "$M")
	for number in "${@:2}"; do
		script=$(git -C "$GOV_SRC" show "289e0361:docs/$1" |
		    awk -v n="$number" '/^ *```/ { inside = /```sh/ && ++i == n; next } inside' |
		    sed "s,4711,$rev,; s,4710,$((rev - 1)),; s,/config,&/guide,g; s, /gov\b, $M,g
			s,/var/backups,.,; s,\b\(ops\|dev\|sre\)\b,root,g; s,^sudo ,,
			s,canary.10%.,,; s,--wait 10m,--wait 1s,")
		[ -n "$script" ] || return 99
		GOV_STATE=$S VISUAL='sed -i s/^/x/' \
		    bash -ec "vi() { \$VISUAL \"\$@\"; }; $script" > /dev/null || return
	done
}
