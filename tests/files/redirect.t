#!/usr/bin/env bash
# F13, O6: a shell script can tell that its redirection has failed.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need perl setfattr setpriv
patient_up 3
A=$(host 1)/config/app
mkdir -m 777 "$A" && cd "$A" || exit
wait_for 5 setfattr -n gov.check -v '*.json: json' .
echo '{}' > f.json
chmod 666 f.json
# as UID COMMAND: without a terminal, on which govfsd would print the failure
as() { setsid -w setpriv --reuid "$1" --regid "$1" --clear-groups "${shell:-sh}" -c "$2" 2> "$tmp/err"; }

# ---- a validator's rejection ----
for shell in sh bash; do
	while read -r write; do
		nok "F13: $shell: $write && sync fails" as 5001 "$write && sync ${write##* }"
	done <<-'END'
	echo bad > f.json
	echo bad >> f.json
	{ /bin/echo bad; } > f.json
	echo bad > new.json
	END
done
ok "F13: only the next fsync does" as 5001 'sync f.json'
ok "F13: a valid save succeeds" as 5001 'echo bad > f.json; echo [] > f.json && sync f.json'
ok "F13: also with the old content" as 5001 'echo bad > f.json; echo [] > f.json && sync f.json'
as 5001 'echo bad > f.json'
ok "F13: another user's fsync succeeds" as 5002 'sync f.json'
ok "F13: and so does root's" sync f.json
cluster restart 1
nok "F13: the writer's fails, even after a reload" as 5001 'sync f.json'
like "$(cat "$tmp/err")" "*Invalid argument*" "F13: with the error of the close"
as 5001 'echo bad > f.json'
echo '[1]' > "$(host 2)/config/app/f.json"
sync_host .
ok "F13: a later commit on another host ends the failure" as 5001 'sync f.json'
# One process removes the file, writes a new one and ignores the close, as unzip does.
as 5001 "perl -e 'unlink q(f.json); open F, q(>f.json); print F q(bad); close F'"
is "$(cat f.json)" "[1]" "F11: the removed file is put back"
nok "F13: and its fsync reports the rejection" as 5001 'sync f.json'

# ---- no leader ----
writes=('echo new > old' 'echo new >> log' 'echo new > created' ': > emptied' ': > flag')
health_is() { [ "$(cut -d ' ' -f 1 "$(host 1)/.gov/health" | head -n 1)" = "$1" ]; }
# A process that waits for the mount is in one of the FUSE module's functions.
waits() { grep -qE 'request_wait|fuse' "/proc/$1/wchan" || [ ! -s "/proc/$1/wchan" ]; }
reset() { rm -f created flag && echo old | tee old log emptied > /dev/null; }
start_writers() {
	local write
	writers=()
	for write in "${writes[@]}"; do
		sh -c "$write" 2> /dev/null &
		writers+=($!)
	done
}
contents() { grep -c '' old log created emptied flag -s | xargs; cat old; }

reset
cluster kill 2 && cluster kill 3
wait_for 10 health_is suspended
start_writers
for pid in "${writers[@]}"; do wait_for 5 waits "$pid"; done
ok "O6: reads and lookups go on meanwhile" sh -c 'ls > /dev/null && cat old && [ ! -e other ]' \
    > /dev/null
ok "O6: before the wait is over" health_is suspended
cluster start 2
for i in "${!writes[@]}"; do
	ok "O6: during an election, ${writes[i]} succeeds" wait "${writers[i]}"
done
is "$(contents | xargs)" "old:1 log:2 created:1 emptied:0 flag:0 new" "O6: and is committed"

reset
impatient 1
cluster restart 1
cluster ready
cluster kill 2
wait_for 10 eval '! health_is ok'
start_writers
for i in "${!writes[@]}"; do
	nok "F13: without a leader, ${writes[i]} fails" wait "${writers[i]}"
done
is "$(contents | xargs)" "old:1 log:1 emptied:1 old" "F11: and changes nothing"
cd /
done_testing
