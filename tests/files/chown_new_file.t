#!/usr/bin/env bash
# F2: root changes the owner or group of a file that a user has created, and is still writing.  The
# change is part of the first commit.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need getfattr python3 setfattr
patient_up 2
install -d -o 4701 "$(host 1)/config/d"
wait_for 5 setfattr -n gov.check -v '*.json: json' "$(host 1)/config/d"
sync_host "$(host 2)"

# save NAME WRITER CHANGER OWNER GROUP [FIRST SECOND]: the user WRITER writes FIRST, CHANGER calls
# chown, and WRITER writes SECOND.  Prints the results of the chown and of the rest, each with what
# another host then has.  User 4701 is also in group 4708.  If TOP is set, the chown first applies
# to the directory; if LAST is set, it applies to the directory afterwards, as in chgrp -R.
save() {
	python3 - "$(host 1)/config/d" "$(host 2)/config/d" "$@" <<-'PY'
	import errno, os, sys
	here, there, name, writer, changer, owner, group, *parts = sys.argv[1:]
	first, second = parts or ['1', '2']

	def report(call, *arguments):
	    try:
	        call(*arguments)
	        print('ok', end=' ')
	    except OSError as e:
	        print(errno.errorcode[e.errno], end=' ')
	    os.getxattr(there, 'gov.sync')
	    os.seteuid(0)
	    try:
	        with open(f'{there}/{name}') as f:
	            print(f'{f.read()}/{os.stat(f.name).st_uid}:{os.stat(f.name).st_gid}')
	    except FileNotFoundError:
	        print('missing')

	def finish(f):
	    with f:
	        f.write(second.encode())

	os.setgroups([4708]); os.setegid(4701); os.seteuid(int(writer))
	f = open(f'{here}/{name}', 'wb', 0)
	f.write(first.encode())
	os.seteuid(0); os.seteuid(int(changer))
	if os.getenv('TOP'):
	    os.chown(here, int(owner), int(group))
	report(os.chown, f.name, int(owner), int(group))
	if os.getenv('LAST'):
	    os.chown(here, int(owner), int(group))
	os.seteuid(int(writer))
	report(finish, f)
	PY
}
gives() { is "$(save "${@:3}" | xargs)" "$1" "$2"; } # WANT DESCRIPTION ARGUMENT...

text='is part of the first commit'
gives 'ok missing ok 12/4702:4701' "F2: root's new owner $text" a 4701 0 4702 -1
gives 'ok missing ok 12/4701:4709' 'so is a group that the writer lacks' b 4701 0 -1 4709
gives 'ok missing ok 2/4702:4709' 'also before the first write' c 4701 0 4702 4709 '' 2
gives 'ok missing ok [2]/4702:4701' 'and below a validator' b.json 4701 0 4702 -1 '[' '2]'
gives 'ok missing EINVAL missing' 'which still checks the content' a.json 4701 0 4702 -1 '[' 2
is "$(umask 077 && save c.json 4701 0 4702 -1 | xargs)" 'ok missing ok 12/4702:4701' \
    'the writer need not be able to read the validated file'
gives 'ok missing ok 12/4701:4701' "a chown that changes nothing $text" d 4701 0 4701 4701
gives 'ok missing ok 12/4701:4708' "root's change to a group of the writer $text" e 4701 0 -1 4708
gives 'ok missing ok 12/4701:4708' "the writer's own change of group $text" f 4701 4701 -1 4708
gives 'ok missing ok 12/4702:4709' "a chown of root's own new file $text" g 0 0 4702 4709
gives 'ok missing ok 12/4701:4709' "a validated file's new group $text" l.json 4701 0 -1 4709
chmod g+s "$(host 1)/config/d"
TOP=1 gives 'ok missing ok [2]/4701:4709' "the new group of a setgid directory $text" \
    h.json 4701 0 -1 4709 '[' '2]'
gives 'ok missing ok 12/4701:4710' 'so is another group' i 4701 0 -1 4710
LAST=1 gives 'ok missing ok [2]/4701:4711' "chgrp -R of a validated setgid directory $text" \
    j.json 4701 0 -1 4711 '[' '2]'
gives 'ok missing ok [2]/4701:4712' 'also if that directory keeps its group' \
    k.json 4701 0 -1 4712 '[' '2]'
done_testing
