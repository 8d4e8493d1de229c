#!/usr/bin/env bash
# W4: watchers on the writer's host are woken after the commit.  W5: gov.deliver=rename.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
patient_up 2
A=$(host 1)/config B=$(host 2)/config
wait_for 5 setfattr -n gov.deliver -v write "$A" # needs feature level 10

# events DIRECTORY PYTHON: the events there after the last call of forget()
events() {
	python3 - "$@" <<-'PY'
	import ctypes, os, struct, subprocess, sys
	from mounts import sync
	NAMES = {2: 'MODIFY', 8: 'CLOSE_WRITE', 0x40: 'MOVED_FROM', 0x80: 'MOVED_TO',
	         0x100: 'CREATE', 0x200: 'DELETE', 0x400: 'DELETE_SELF', 0x800: 'MOVE_SELF'}
	libc = ctypes.CDLL(None)
	os.chdir(sys.argv[1])
	sync('.')
	watch = libc.inotify_init1(os.O_NONBLOCK)
	assert libc.inotify_add_watch(watch, b'.', sum(NAMES)) >= 0
	assert libc.inotify_add_watch(watch, b'f', 0x400 | 0x800) >= 0
	def forget():
	    sync('.')
	    try:
	        data = os.read(watch, 1 << 16)
	    except BlockingIOError:
	        return
	    while data:
	        _, mask, _, size = struct.unpack_from('iIII', data)
	        found.append(NAMES.get(mask, str(mask)) + ':' + data[16:16 + size].strip(b'\0').decode())
	        data = data[16 + size:]
	def run(command):
	    subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL)
	def begin(name='f'):
	    fd = os.open(name, os.O_WRONLY | os.O_TRUNC)
	    os.write(fd, b'%d' % os.getpid())
	    forget()
	    found.clear()
	    return fd
	found = []
	exec(sys.argv[2])
	forget()
	print(*sorted(set(found)))
	PY
}
mkdir "$A/d"
echo old > "$A/d/f"
is "$(events "$A/d" 'os.close(begin())')" CLOSE_WRITE:f \
    "a write that nobody has looked at raises no second event"
for look in 'cat f' 'stat f' 'ls -l' 'getfattr -n gov.rev f'; do
	is "$(events "$A/d" "fd = begin(); run('$look'); os.close(fd)")" 'CLOSE_WRITE:f MODIFY:f' \
	    "W4: IN_MODIFY follows the commit after: $look"
done
is "$(events "$A/d" 'fd = begin(); run("cat f"); os.fsync(fd)')" MODIFY:f "W4: also after fsync"
raised() { metric 1 govfs_replay_ops; }
has_raised() { [ "$(raised)" -ge "$1" ]; }
echo old > "$A/repeated"
before=$(raised)
(exec 7> "$A/repeated" && echo new >&7 && cat "$A/repeated" > /dev/null)
ok "W4: the event is repeated for libraries that drop events" wait_for 5 has_raised $((before + 2))
ln "$A/d/f" "$A/d/g"
is "$(events "$A/d" 'fd = begin("g"); run("cat g"); os.fsync(fd)')" 'MODIFY:f MODIFY:g' \
    "W4: for every hard link"
rm "$A/d/g"
is "$(events "$A/d" '
fd = begin()
open("f").read()
try:
    os.pwrite(fd, b"x", 1 << 30)
except OSError:
    pass')" MODIFY:f "W4: a writer that watches its own file learns that its write was discarded"

for i in 1 2; do
	is "$(python3 - "$(host $i)/config/d/f" "$A/d/f" <<-'PY'
	import os, subprocess, sys, time
	from mounts import sync
	fd = os.open(sys.argv[1], os.O_RDONLY)
	os.read(fd, 99)
	time.sleep(1)  # F1: until then, a descriptor shows one version
	for value in 'a', 'b':
	    subprocess.run(['sh', '-c', 'echo $0 > $1', value, sys.argv[2]], check=True)
	    sync(sys.argv[1])
	    print(os.pread(fd, 99, 0).decode().strip(), end='')
	PY
	)" ab "W4: on host $i, a watcher that keeps the file open reads the new content at once"
done

nok "gov.deliver takes only its two values" setfattr -n gov.deliver -v move "$A/d" 2> /dev/null
nok "and only on a directory" setfattr -n gov.deliver -v rename "$A/d/f" 2> /dev/null
setfattr -n gov.deliver -v rename "$A/d"
inode=$(stat -c '%i %h' "$A/d/f")
for dir in "$A/d" "$B/d"; do
	for change in "echo \$\$ > $A/d/f" "echo \$\$ | gov put $A/d/f" "gov restore $A/d/f"; do
		is "$(events "$dir" "run('$change')")" 'CLOSE_WRITE:f MODIFY:f MOVED_TO:f' \
		    "W5: on host ${dir: -14:1}, IN_MOVED_TO follows: ${change//$A/}"
	done
	is "$(stat -c '%i %h' "$dir/f") $(ls "$dir")" "$inode f" "W5: the file is the same inode"
done
like "$(events "$B/d" "run('echo x > $A/d/new')")" '*CREATE:new*MOVED_TO:new' "W5: a new file too"
for dir in "$A/d" "$B/d"; do
	for ln in ln ln ln ln 'ln -s'; do # the event of link(2) races with the call's return
		like "$(events "$dir" "run('$ln $A/d/new $A/d/link')")" '*CREATE:link*MOVED_TO:link' \
		    "W5: on host ${dir: -14:1}, a name from $ln too"
		is "$(cat "$dir/link")" x "... which leads to the file"
		rm "$A/d/link"
	done
done
echo x > "$A/outside"
like "$(events "$B/d" "run('ln $A/outside $A/d/linked')")" '*CREATE:linked*MOVED_TO:linked' \
    "W5: on host 2, IN_MOVED_TO follows a hard link from a directory without gov.deliver=rename"

rewrite() { for i in {1..200}; do echo "$i" > "$A/d/f" || return; done; }
rewrite &
writer=$!
ok "W5: readers never find the name missing or empty" python3 - "$A/d/f" "$B/d/f" $writer <<'PY'
import os, sys
while open(sys.argv[1]).read() != '200\n' and os.path.exists('/proc/' + sys.argv[3]):
    for path in sys.argv[1:3]:
        assert os.stat(path).st_nlink == 1 and os.stat(path).st_size > 0 and open(path).read()
PY
ok "and the writer does not fail" wait $writer
done_testing
