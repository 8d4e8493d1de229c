#!/usr/bin/env bash
# author.t: each change says who has made it: program, user and message.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq python3 setpriv unshare setfattr
patient_up 3
H=$(host 1)
export H

# by [PATH]: program, user behind, and message of the newest change there
by() {
	gov log --all --json -n 1 "$H/config/$1" |
	    jq -r '[.program, .user, .message] | join("|")'
}
begun() { touch "$H/config/first" && [ "$(by)" = "touch||" ]; }
ok "changes have an author when all hosts know what that is" wait_for 10 begun
cd "$H/config" || exit

# What is written below differs each time: the same once more is no change.

# ---- how people say something, and with what ----

echo old > old
calls=(
	'sh|sh -c "echo 1 > new"'
	'sh|sh -c ": > old"'
	'sed|sed s/1/2/ new > other'
	'tee|echo 3 | GOV_MESSAGE=$m tee old'
	'cp|cp new copy'
	'touch|touch touched'
	'truncate|truncate -s 1 old'
	'mkdir|mkdir dir'
	'mv|mv copy moved'
	'ln|ln -s new link'
	'ln|ln new hard'
	'chmod|chmod 600 new'
	'setfattr|setfattr -n user.x -v y new'
	'rm|rm moved'
	'rmdir|rmdir dir'
	'python3|python3 -c "open(\"new\", \"a\").write(\"more\")"'
	'gov|echo 4 | gov put -m "$m" put'
	'gov|echo 5 | gov put -p -m "$m" a/b/put'
	'gov|gov restore -m "$m" new'
	'gov|rm new; gov undelete -m "$m" new'
	'gov|echo 6 | GOV_MESSAGE=another gov put -m "$m" put'
)
for call in "${calls[@]}"; do
	m="INC-$((++n)): why"
	export m
	GOV_MESSAGE=$m bash -c "${call#*|}" > /dev/null
	is "$(by)" "${call%%|*}||$m" "${call#*|}"
done
GOV_MESSAGE=once sh -c 'echo 1 > new; GOV_MESSAGE=twice sed s/1/2/ old > new'
is "$(by)" "sed||twice" "what a program runs has a message of its own"
sh -c 'GOV_MESSAGE=exec exec sh -c "echo 1 > new"'
is "$(by)" "sh||exec" "so has what takes its place"
sh -c 'echo 0 > new; echo renamed > /proc/$$/comm
    while [ ! -e stop ]; do echo $((i += 1)) > new; done' &
is_renamed() { [ "$(by new)" = "renamed||" ]; }
ok "a program goes by the name that it gives itself" wait_for 5 is_renamed
touch stop
wait $!
python3 -c 'import os
opens = [(os.POSIX_SPAWN_OPEN, 1, "new", os.O_WRONLY | os.O_TRUNC, 0)]
os.waitpid(os.posix_spawnp("echo", ["echo", "spawned"], {**os.environ,
    "GOV_MESSAGE": "spawned"}, file_actions=opens), 0)'
is "$(by)" "echo||spawned" "or what is begun with the memory of who has opened the file"
exec 3> new
GOV_MESSAGE=inherited sh -c 'echo 1 >&3'
exec 3>&-
is "$(by)" "sh||inherited" "who has written it is the author, not who has opened it"

# ---- who is behind it ----

SUDO_USER=anna sh -c 'echo $$ > new'
is "$(by)" "sh|anna|" "who has become root by sudo"
DOAS_USER=bert sh -c 'echo $$ > new'
is "$(by)" "sh|bert|" "or by doas"
chmod 666 new
chmod 755 "$DIR" "$tmp" 2> /dev/null
setpriv --reuid 65534 --clear-groups env SUDO_USER=anna GOV_MESSAGE=mine \
    sh -c 'echo $$ > new'
is "$(by)" "sh||mine" "who isn't root can say why, but not who he is"
if sh -c 'echo 1 > /proc/self/loginuid' 2> /dev/null; then
	bash -c 'echo 1 > /proc/self/loginuid; exec env -i sh -c "echo \$\$ > new"'
	is "$(by)" "sh|$(id -un 1)|" "whoever has logged in, whatever he has become"
else
	skip "this kernel or container keeps no login"
fi
if command -v sudo > /dev/null && command -v su > /dev/null; then
	su -s /bin/sh -c 'sudo -n true' nobody 2> /dev/null
	sudo GOV_MESSAGE=sudo sh -c 'echo $$ > new'
	is "$(by)" "sh||sudo" "sudo hands a message on, and root's own name is no news"
else
	skip "there is no sudo"
fi

# ---- what else may be in an environment ----

GOV_MESSAGE=$'two\nlines \e[31m%s\xff"\\' sh -c 'echo $$ > new'
is "$(by)" "sh||two lines [31m%s?\"\\" "a message is one line of text"
GOV_MESSAGE=$(head -c 5000 /dev/zero | tr '\0' x) sh -c 'echo $$ > new'
is "$(by | wc -c)" 1029 "and has a bound"
PADDING=$(head -c 120000 /dev/zero | tr '\0' x) GOV_MESSAGE=behind sh -c 'echo $$ > new'
is "$(by)" "sh||behind" "wherever it is in a large environment"
exits 2 "gov refuses a message that would be cut" eval \
    'gov put -m "$(head -c 1025 /dev/zero | tr "\0" x)" new < old 2> "$tmp/err"'

# ---- programs that are hard to look at ----

GOV_MESSAGE=within unshare --pid --fork sh -c 'echo $$ > new'
is "$(by)" "sh||within" "one in another pid namespace"
PADDING=$(head -c 20000 /dev/zero | tr '\0' x) GOV_MESSAGE=threads \
    timeout 60 python3 "$GOV_SRC/tests/history/author.py" "$H/config/busy" "$H/config"
is $? 0 "one that fetches pages of the mount while it writes doesn't hang"
is "$(gov log --json busy | jq -r .message | sort | uniq -c |
    tr -s ' ')" " 50 threads" "each of its threads has its message"
is "$(by busy.mapped)" "python3||" \
    "an environment that is a file of the mount is not waited for"

# ---- another daemon ----

exec 3> new
GOV_MESSAGE=draft sh -c 'echo $$ >&3'
cluster restart 1
exec 3>&-
is "$(by)" "sh||draft" "what one daemon has taken the next commits with its author"
cd / || exit
done_testing
