#!/usr/bin/env bash
# Provokes the errors of docs/troubleshooting.md that a healthy cluster gives, and runs each remedy.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/operating/troubleshooting.sh"
need_mounts
need flock getfattr python3 setfattr setpriv
patient_up 3
exec > "$tmp/output"
here=$(host 2) there=$(host 1)
export GOV_STATE=$DIR/2/state

# new_file NAME: sets $dir, $path, and $remote for the same file on another host.
new_file() {
	dir=$here/config/$1 path=$here/config/$1/f remote=$there/config/$1/f
	mkdir "$dir" && save 0 && settle
}
settle() { sync_host "$here" && sync_host "$there"; }
rule() { gov attr "$dir" "$@" && settle; }
cp "$GOV" "$tmp/gov"
as_user() { setpriv --reuid 4701 --regid 4701 --clear-groups "$@"; }

entry 'Device or resource busy'
new_file rollout
wait_for 5 sh -c 'echo 2 | gov rollout --rings host=h1,all --manual --detach "$0" -' "$path"
provoke 'an open rollout' save
why 'a rollout'
remedy 'gov rollout --abort PATH'
saves

new_file killed
chmod 600 "$path"
{ sh -c 'exec > "$0"; echo part; kill -9 $$' "$path"; } 2> /dev/null
provoke 'a chmod after a killed save' chmod 644 "$path"
why 'would get new readers after a failed save'
remedy 'sync PATH'
ok 'then the chmod succeeds' chmod 644 "$path"

entry 'Disk quota exceeded'
new_file quota
gov quota "$dir" --bytes 4K
provoke "a directory's quota" save "$(seq 9000)"
why "the directory's byte quota"
path=$dir remedy 'gov quota PATH --bytes 200M --files 20000'
saves "$(seq 9000)"

entry 'No space left on device'
new_file full
gov quota "$here" --bytes 1M
head -c 700K /dev/zero > "$dir/large"
fill() { head -c "$1" /dev/zero | tee "$path" > /dev/null; }
provoke "the tree's quota" fill 700K
why "the cluster's size quota"
remedy 'gov quota /gov --bytes 4G'
ok 'then the file fits' fill 700K

entry 'Error messages'
save good && good=$(gov sync)
head -c 2M /dev/zero > "$tmp/large"
nok 'install fails for a large file' install "$tmp/large" "$path" 2> /dev/null
ok 'and has emptied the old one' test ! -s "$path"
remedy 'gov log -a PATH'
entry_has '`gov restore --to REV PATH`'
gov restore --to "$good" "$path" 2> /dev/null
is "$(gov cat --strict "$path")" good 'a restore brings it back'

entry 'File too large'
provoke 'a file of 2 MiB' fill 2M
remedy 'gov quota /gov --max-file 4M'
ok 'then the file fits' fill 2M

entry 'Invalid argument'
new_file checked
rule gov.check json
provoke 'a validator' save '{'
why 'rejected by validator'
saves '{}'
provoke "an attribute's value" setfattr -n gov.keep -v soon "$dir"

entry 'cannot move to a subdirectory of itself'
echo '{' > "$here/config/new"
heading='to a subdirectory of itself' provoke 'a validator' mv "$here/config/new" "$path"
why 'rejected by validator'
echo 1 > "$here/config/new"
ok 'valid content can be moved' mv "$here/config/new" "$path"

entry 'A write from a shell has no effect'
ok 'the shell ignores a rejection' sh -c 'echo { > "$0"' "$path"
is "$(< "$path")" 1 'and the file is unchanged'
nok 'gov put reports it' as_printed 'gov put PATH' <<< '{'

entry 'A bad change was committed'
new_file bad
gov put -m mistake "$path" <<< bad
remedy 'gov log --since 2h'
remedy 'gov restore PATH'
is "$(gov cat --strict "$path")" 0 'the old content is back'

entry 'A file was deleted'
rm "$path"
remedy 'gov undelete PATH'
is "$(gov cat --strict "$path")" 0 'the file is back'

entry 'Another host shows old content'
fault 2 replay_hold 1
echo new > "$remote.new"
is "$(ls "$dir")" f 'a lagging host lacks a new file'
fault 2 replay_hold 0
remedy 'gov sync'
is "$(< "$path.new")" new 'then it has the file'

entry 'Operation canceled'
new_file orphan
mkfifo "$tmp/go" "$tmp/done"
{ bash -c 'exec > "$0"; echo part; (read -r < "$1/go"; /bin/echo rest 2> "$1/done") & kill -9 $$' \
    "$path" "$tmp"; } 2> /dev/null
echo > "$tmp/go"
like "$(< "$tmp/done")" "*$heading*" "$heading: a write after the opener was killed"
saves

entry 'Operation not permitted'
new_file ephemeral
setfattr -n gov.lifetime -v session "$remote" && settle
provoke "another host's ephemeral file" save
why 'is ephemeral and belongs to another host'
path=$remote saves
provoke 'a FIFO' mkfifo "$dir/fifo"

entry 'Operation not supported'
provoke 'a mistyped attribute' setfattr -n gov.kep -v 1y "$dir"
provoke O_TMPFILE python3 -c 'import os, sys; os.open(sys.argv[1], os.O_TMPFILE | os.O_RDWR)' "$dir"
ok 'the right name works' setfattr -n gov.keep -v 1y "$dir"

entry 'Permission denied'
new_file modes
provoke 'the mode' as_user tee "$path" <<< 1
entry_has '"may not write it"'
like "$(as_user "$tmp/gov" why "$path" 2>&1)" '*may not write it*' 'gov why blames the mode'
remedy 'gov access show PATH'
chown 4701 "$path"
ok 'its owner can write' as_user tee "$path" <<< 1
rule gov.approve 1
provoke 'an approval rule' save 2
why 'need approval'
exits 9 'gov put makes a proposal' as_printed 'gov put -m REASON PATH' <<< 2
new_file restricted
gov member allow h2 status --mount "$there" && settle
provoke 'a restricted host' save
why 'this host may not change that path'
entry_has '`gov member allow HOST PATH...`'
gov member allow h2 / --mount "$there"
saves

entry 'Read-only file system'
new_file frozen
gov freeze -m test "$path"
provoke 'a freeze' save
why 'frozen'
remedy 'gov thaw PATH'
saves
rule gov.freeze '00:00-24:00'
provoke 'a freeze window' save 2
why 'freeze window'
remedy 'gov put --break-glass -m REASON PATH' <<< 2

entry 'Stale file handle'
new_file conflict
update() { # COMMAND: runs between the read and the write
	python3 -c 'import os, sys
with open(sys.argv[1], "r+") as f:
    f.read(); os.system(sys.argv[2]); f.write("more")' "$path" "$1"
}
provoke 'a concurrent update' update "echo other > $remote"
why 'has changed since it was read'
settle
ok 'a new open, read and write succeed' update true

new_file guarded
rule gov.guard /locks/guard
provoke 'a guard' save
path=$dir as_printed 'gov attr PATH gov.guard'
ok 'the attribute names the lock' grep -q locks/guard "$tmp/out"
why 'does not hold the lock'
ok 'a save under the lock succeeds' gov lock "$here/locks/guard" -- tee "$path" <<< 1

entry 'No locks available'
path=$dir/new
lock_new=(sh -c 'exec 9> "$0"; flock -n 9' "$path")
provoke 'a new file below a guard' "${lock_new[@]}"
why 'the gov.guard attribute'
ok "the guard's holder can lock the file" gov lock "$here/locks/guard" -- "${lock_new[@]}"
path=$here/config/checked/new
lock_new=(sh -c 'exec 9> "$0"; echo { >&9; flock -n 9' "$path")
provoke 'a new file that a validator rejects' "${lock_new[@]}"
save
ok 'an existing file can be locked' flock -n "$path" true

entry 'A lock is never released'
new_file fenced
lock=$here/locks/job
exec 9<> "$lock" && flock 9
path=locks/job shows 'cat /gov/.gov/locks/PATH' held
path=$lock remedy 'gov lock --break PATH'
ok 'another host gets the lock' flock -w 60 "$there/locks/job" tee "$remote" <<< successor
settle

entry 'Stale file handle'
provoke 'a former lock holder' save
why 'has lost its lock'
provoke 'a retry does not help' save

entry 'Input/output error'
provoke 'the descriptor of a lost lock' sh -c 'cat <&9'
path=$lock why 'lock was broken'
{ exec 9>&-; } 2> /dev/null
exec 9<> "$lock"
ok 'the reopened file can be locked and read' sh -c 'flock 9 && cat <&9'
saves
exec 9>&-

entry 'Get debug logs'
entry_has '`log = debug`'
sed -i '/^\[host\]/a log = debug' "$(cluster conf 2)"
cluster restart 2
saves 2
ok 'a reload enables debug messages' wait_for 5 grep -qw debug "$DIR/2/log"

entry 'Report a bug'
for line in 'gov --version' 'gov status --json' 'gov top --once' 'gov health --history' \
    'gov debug metrics' 'gov debug dump'; do
	remedy "$line"
done

is "$(sed -n 's/^### //p' "$GOV_SRC/docs/troubleshooting.md" |
    matching -vxFf <(sed -n "s/^entry '\(.*\)'/\1/p" "${0%.t}"{,_outage}.t))" '' \
    'each entry of the page has a test'
exec >&"$tap_out"
done_testing
