#!/usr/bin/env bash
# R1: after a validator has rejected a write, the name has its previous content, even if the
# tool removed or renamed the old file first.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr git perl pgrep python3 rsync setfattr setpriv vim
patient_up 3
umask 022
A=$(host 1)/config/app B=$(host 2)/config/app
old='{"v": 1}'
user() { setpriv --reuid 5001 --regid 5001 --clear-groups "$@"; }
settle() { sync_host "$(host 1)" && sync_host "$(host 2)"; }
describe() {
	cat "$1" && stat -c '%a %u:%g %y' "$1" && getfattr --only-values -n user.note "$1"
} 2> /dev/null
absent() { settle && [ ! -e "$A/$1" ] && [ ! -e "$B/$1" ]; }
reject() { ! install "$bad" "$1" 2> /dev/null || bail_out "$1 was accepted"; }

mkdir -m 777 "$A" && cd "$A" || exit
wait_for 5 setfattr -n gov.check -v '*.json: json, *.slow: slow, *.conf: missing' .
git init -q "$tmp/repo"
bad=$tmp/repo/f.json
echo '{"v": 2,}' > "$bad"
git -C "$tmp/repo" add f.json
git -C "$tmp/repo" -c user.name=t -c user.email=t@example.invalid commit -qm broken
tar -C "$tmp/repo" -cf "$tmp/bad.tar" f.json

while read -r tool; do
	echo "$old" > f.json
	chown 7:8 f.json && chmod 664 f.json && setfattr -n user.note -v kept f.json
	before=$(describe f.json)
	eval "$tool" < /dev/null > /dev/null 2>&1
	settle
	is "$(describe f.json) $(describe "$B/f.json")" "$before $before" "R1: intact after: $tool"
done <<'END'
git -C "$tmp/repo" --work-tree="$A" checkout -f HEAD -- f.json
git -C "$tmp/repo" --work-tree="$A" reset --hard
install -m 600 "$bad" f.json
user install "$bad" f.json
tar -xf "$tmp/bad.tar"
cp "$bad" "$tmp/moved"; mv "$tmp/moved" f.json
cp --remove-destination "$bad" f.json
cp --backup "$bad" f.json
rsync --backup "$bad" f.json
sed -i.bak 's/}/,}/' f.json
perl -pi.bak -e 's/}/,}/' f.json
vim -u NONE -i NONE -N -es -c 'set backupcopy=no backupskip=' -c s/1/x/ -c wq f.json
cp "$bad" staged; ln --backup staged f.json
reject f.json; reject f.json
END
like "$(gov why f.json)" "*line 1*the previous file was put back*" "gov why has cause and result"
like "$(gov log --all -n 1 f.json)" "*govfs-check*" "gov log shows what put the file back"
is "$(cat f.json.bak)" "$old" "the tool's backup file stays"
echo '{"v": 3}' > "$tmp/good"
ok "a valid replacement succeeds" install "$tmp/good" f.json
ok "and is there" cmp "$tmp/good" f.json

ln -s f.json link.json
reject link.json
settle
is "$(readlink "$B/link.json")" f.json "R1: a symbolic link comes back"
touch empty.json a.conf
nok "cp over an empty file is rejected" cp "$bad" empty.json 2> /dev/null
reject empty.json
settle
ok "R1: a file that was empty before stays" test -f "$B/empty.json"
rule=$(getfattr --only-values -n gov.check .)
setfattr -x gov.check . && echo legacy > a.conf && setfattr -n gov.check -v "$rule" .
reject a.conf
settle
is "$(cat "$B/a.conf")" legacy "R1: the old file returns even if the validator is not installed"

# ---- names that had no file ----

for attempt in first second; do
	nok "the $attempt cp of a new file is rejected" cp "$bad" new.json 2> /dev/null
	ok "R1: and leaves no empty file" absent new.json
done
for flags in O_EXCL O_TRUNC; do
	is "$(python3 - "$flags" <<-'PY' | xargs
	import errno, os, sys
	fd = os.open('new.json', os.O_WRONLY | os.O_CREAT | getattr(os, sys.argv[1]))
	os.write(fd, b'{')
	for call in os.fsync, lambda f: os.pwrite(f, b'{}', 0), os.close:
	    try:
	        print(call(fd))
	    except OSError as e:
	        print(errno.errorcode[e.errno])
	PY
	)" "EINVAL EINVAL EINVAL" "$flags: the descriptor of a rejected new file keeps failing"
	ok "and its close creates no file" absent new.json
done

# ---- what must not come back ----

while read -r tools; do
	echo "$old" > f.json
	settle
	eval "$tools" < /dev/null > /dev/null 2>&1
	ok "F11: deleted after: $tools" absent f.json
done <<'END'
rm f.json; echo broken > f.json
rm f.json; dd if="$bad" of=f.json conv=fsync
rm f.json; ln staged f.json
rm f.json; reject f.json
mv f.json f.json.disabled; reject f.json
user rm -f f.json; reject f.json
rm "$B/f.json"; settle; reject f.json
END

reject_later() { # OLD COMMAND NEW: one process removes OLD, runs COMMAND, and is refused NEW
	like "$(python3 -c '
import os, subprocess, sys
os.unlink(sys.argv[1])
subprocess.run(["bash", "-c", sys.argv[2]], check=True)
with open(sys.argv[3], "x") as f:
    f.write("{")' "$@" 2>&1)" "*Invalid argument" "$3 is rejected"
}
for name in stale forgotten; do echo "$old" > $name.json; done
reject_later forgotten.json "gov forget '$A/forgotten.json'" forgotten.json
ok "forgotten content stays forgotten" absent forgotten.json
mkdir ../outside && cp "$bad" ../outside && setfattr -n gov.check -v '*: nonempty' ../outside
reject_later ../outside/f.json 'mv ../outside .' outside/f.json
ok "R1: content from outside the rule does not enter unchecked" absent outside/f.json

# Host 1 rejects when it is released; host 2 accepts.
mkdir -p "$DIR"/{1,2}/checks
printf '#!/bin/sh\nwhile [ -e "${0%%/*}/hold" ]; do sleep 0.05; done; exit 1\n' \
    > "$DIR/1/checks/slow"
echo '#!/bin/sh' > "$DIR/2/checks/slow"
chmod 755 "$tmp" "$DIR"/{1,2}/checks/slow
touch "$DIR/1/checks/hold"
echo first > "$B/a.slow"
settle
install "$bad" a.slow 2> /dev/null &
writer=$!
wait_for 5 pgrep -P "$(cluster pid 1)" govfs-check > /dev/null
sync_host "$B"
echo concurrent > "$B/a.slow"
rm "$DIR/1/checks/hold"
nok "a slow validator rejects" wait "$writer"
settle
is "$(cat a.slow)" concurrent "and a write from another host in the meantime stays"

touch "$DIR/1/checks/hold"
install "$bad" a.slow 2> /dev/null &
writer=$!
wait_for 5 pgrep -P "$(cluster pid 1)" govfs-check > /dev/null
kill -HUP "$(cluster pid 1)"
wait_for 5 grep -q 'handing the mount over' "$DIR/1/log"
rm "$DIR/1/checks/hold"
nok "a write is rejected while the daemon restarts" wait "$writer"
settle
is "$(cat a.slow)" concurrent "R1: and the old file is back"

export -f fault state && export DIR
reject_later stale.json 'removed=$EPOCHSECONDS
for i in 1 2 3; do fault "$i" wall_jump_s 120; done
until touch clock && [ "$(stat -c %Z clock)" -gt $((removed + 60)) ]; do sleep 0.05; done
# A follower learns the new cluster time with a later heartbeat.  .gov/at has no future times.
until readlink "$DIR/1/gov/.gov/at/@$((removed + 90))" > /dev/null; do sleep 0.05; done' stale.json
ok "a removal that is not recent stands" absent stale.json

cd /
ok "all hosts have the same digest" wait_for 10 same 1 2 3
done_testing
