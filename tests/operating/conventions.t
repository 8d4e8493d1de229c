#!/usr/bin/env bash
# Conventions of all gov commands: a program's options, --mount, --json, --message and help.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq flock unshare zsh
patient_up 1
A=$(host 1)
M=(--mount "$A")
wait_for 5 setfattr -n gov.keep -v 600min "$A/config" # this spelling needs feature level 9
cd "$tmp" || exit
quiet() { "$@" > out 2> err; }
json() { gov "$2" --json "${M[@]}" "${@:3}" 2> err | jq -rc "$1" | xargs; }

args='-n --json -w 1 -h -- x'
read -ra words <<< "$args"
is "$(gov lock "$A/locks/l" -w 1min echo : "${words[@]}")" ": $args" "lock passes options on"
is "$(gov lock -n "$A/locks/l" -- echo : "${words[@]}")" ": $args" "also after --"
is "$(gov elect -m "$A" e echo : "${words[@]}")" ": $args" "elect passes options on"
quiet gov step "${M[@]}" job --hosts all --timeout 1s prog "${words[@]}"
is "$(json '.command[]' step job)" "prog $args" "step passes options on"

for command in status top members tag proposals sync log show diff freeze step checkpoint; do
	ok "$command accepts --mount" quiet gov "$command" "${M[@]}"
done
exits 1 "--mount must name a govfs" quiet gov status --mount "$tmp"
quiet gov init --state "$tmp/s" -c conf --mount /srv/gov
ok "init writes --mount to the configuration" grep -qx 'mountpoint = /srv/gov' conf

# Runs a command in a private mount namespace that shows no other test's cluster.
alone() {
	# shellcheck disable=SC2016
	unshare -m --propagation private sh -c 'findmnt -rnt fuse.govfs -o TARGET |
	    grep -vxF "$0" | xargs -r umount -cil; exec "$@"' "$A" "$@"
}
if [ -e /var/lib/govfs/identity ] || [ -e /etc/govfs/govfs.conf ]; then
	skip "this machine has a host of its own"
else
	is "$(alone gov status --json | jq -r .mountpoint)" "$A" "a single mount is found"
	is "$(alone gov elect e echo ran)" ran "also by elect"
	mkdir second
	quiet alone sh -c "mount --bind $A second; gov status"
	like "$(cat err)" '*select one with --mount*' "gov does not choose between two mounts"
fi

mkdir new && echo 1 > new/f
is "$(json '.what, .path' apply -n new "$A/config")" 'created config/f' "a dry run prints JSON"
is "$(json '.rev > 0' apply --message first -c 'echo noise' new "$A/config")" true \
    "a check's output does not mix with the JSON"
is "$(json .message show)" first "show has the message"
is "$(json .rev apply new "$A/config")" 0 "an apply without changes prints JSON"
is "$(json '.error, .exit_code' cat "$A/absent")" 'failed 1' "a failure prints JSON"
is "$(json .error sync "$A/absent")" failed "once, even from a child process"
is "$(gov cat --bogus --json 2> err | jq -r .error)" usage "a usage error prints JSON"
is "$(flock "$A/locks/l" gov lock --json -n "$A/locks/l" true 2> err | jq -r .error)" conflict \
    "a held lock prints JSON"
is "$(gov lock --json "$A/locks/l" echo own)" own "lock leaves standard output to its command"
is "$(gov elect --json --mount "$A" e sh -c 'echo own; exit 7'; echo $?)" $'own\n7' \
    "so does elect, even if the command fails"
while read -ra words; do
	is "$(json .ok "${words[@]}" < /dev/null)" true "${words[0]} reports success"
done <<-EOF
	tag t
	note $(getfattr --absolute-names --only-values -n gov.rev "$A/config/f") text
	freeze --message INC-1 $A/config
	thaw --message INC-2 $A/config
	members --voters 1 --message INC-3
	member allow h1 / -m INC-4
	transfer
	forget --yes $A/config/f
EOF
quiet gov put --confirm 1h "$A/config/f" <<< 2
quiet gov confirm -m INC-5 "${M[@]}"
is "$(gov log members "${M[@]}" | grep -o 'INC-.' | sort | xargs)" "$(echo INC-{1..5})" \
    "each --message is in the membership log once"

quiet gov cat
like "$(cat err)" 'gov: cat: missing operand*usage:*' "a usage error has a reason"
quiet gov put --if-rev
like "$(cat err)" '*--if-rev requires a value*' "which names the option"
exits 2 "help rejects an unknown command" quiet gov help bogus
for command in $(gov --help | sed -n 's/^  \([a-z]*\) .*/\1/p'); do
	like "$(gov help "$command")" "usage: gov $command *--mount*Example:*gov $command*" \
	    "gov help $command has an example"
done

# shellcheck source=/dev/null
. "$GOV_SRC/examples/gov.bash"
completes() { COMP_WORDS=(gov "$@") COMP_CWORD=$# && _gov && echo "${COMPREPLY[*]}"; }
is "$(completes mem)" 'members member' "bash completes commands"
is "$(completes member d)" 'demote drain' "actions"
is "$(completes rollout --hea)" --health-check "and second names"
is "$(completes backup --fr)" '' "but not an option that the help only mentions"

mkdir functions && cp "$GOV_SRC/examples/gov.zsh" functions/_gov
cat > .zshrc <<-EOF
	fpath+=($tmp/functions)
	autoload compinit && compinit -uD
	save() { print -r -- \$BUFFER >> $tmp/completed; BUFFER=; }
	zle -N save && bindkey , save
EOF
# shellcheck disable=SC2016
ZDOTDIR=$tmp timeout 120 zsh -fc 'zmodload zsh/zpty; zpty z zsh -di
    zpty -w z "$(printf "gov rollo\t--hea\t,gov member dr\t,exit")"; zpty -r z' > out
is "$(xargs < completed)" 'gov rollout --health-check= gov member drain' "zsh completes too"
done_testing
