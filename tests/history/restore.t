#!/usr/bin/env bash
# A bad change is taken back in one step, and everybody sees it as any other change.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need inotifywait vim setpriv
patient_up 3
chmod 755 "$tmp"
A=$(host 1) B=$(host 2) C=$(host 3)

test_all()
{
	ok "history begins by itself" wait_for 10 has_history
	test_file
	test_behind
	test_removed
	test_directory
	test_many
	test_large
	test_refusals
	test_leader_dies
	ok "the hosts agree at the end" wait_for 15 same 1 2 3
}

has_history() { gov restore -n --to now "$A/config" > /dev/null; }

# Without a number, it is what it was before the last change.  The editor is a job of its own,
# because another host cannot know that this script both writes and restores.
save() { setsid -w vim -u NONE -N -es -c "%s/.*/$1/" -c wq "$A/config/app/limits" < /dev/null; }
shows() { [ "$(cat "$1")" = "$2" ]; }

# What programs do on another host: they read a file when they hear of it.
reader()
{
	while read -r name; do
		[ "$name" = limits ] && cat "$C/config/app/limits"
	done < "$tmp/names" > "$tmp/read"
}

test_file()
{
	mkdir "$A/config/app"
	echo 100 > "$A/config/app/limits"
	chmod 640 "$A/config/app/limits"
	sync_host "$C"
	reader &
	inotifywait -m -e close_write,moved_to --format %f "$C/config/app" \
	    > "$tmp/names" 2> "$tmp/listens" &
	wait_for 5 grep -q established "$tmp/listens"
	touch -d 2020-02-02 "$A/config/app/limits"
	exec {open}< "$A/config/app/limits"
	save 1
	ok "the others have the bad change" wait_for 5 shows "$C/config/app/limits" 1
	before=$(rev 1)
	ok "gov restore takes back what an editor has saved" \
	    gov restore "$B/config/app/limits" > "$tmp/out"
	ok "where it was given, it is there at once" shows "$B/config/app/limits" 100
	is "$(rev 2)" "$((before + 1))" "in one revision"
	ok "who watches on another host reads what it was" wait_for 5 last_read 100
	is "$(stat -c %a:%y "$B/config/app/limits" | cut -c 1-14)" "640:2020-02-02" \
	    "mode and time are what they were"
	is "$(stat -c %i "$A/config/app/limits")" "$(stat -Lc %i "/dev/fd/$open")" \
	    "it is still the file that a program has open"
	exec {open}<&-
	gov restore "$B/config/app/limits" > "$tmp/out"
	ok "once more: the change is back" shows "$B/config/app/limits" 1
	ok "and by its number any other" \
	    gov restore --to "$before" "$B/config/app/limits" > "$tmp/out"
	like "$(gov restore --to "$before" "$B/config/app/limits")" \
	    "*limits: is as it was at revision $before" "what is so already stays"
}

last_read() { [ "$(tail -n 1 "$tmp/read")" = "$1" ]; }

test_behind()
{
	local leader late file
	leader=$(cluster leader)
	late=$((leader % 3 + 1)) file=$(host "$leader")/config/late
	echo first > "$file"
	echo good > "$file"
	sync_host "$(host "$late")"
	fault "$late" wal_sync_hold 1
	echo bad > "$file"
	gov restore "$(host "$late")/config/late" > "$tmp/out" &
	wait_for 5 waits_or_has_ended "$late" $!
	fault "$late" wal_sync_hold 0
	wait $!
	sync_host "$(host "$leader")"
	is "$(cat "$file")" good "a host that is behind takes back the last change, too"
}

test_removed()
{
	exits 4 "what is there isn't undeleted" gov undelete "$A/config/app/limits" 2> "$tmp/err"
	rm "$A/config/app/limits"
	ok "a file that was removed comes back" \
	    gov undelete "$A/config/app/limits" > "$tmp/out"
	ok "as it was" shows "$A/config/app/limits" 1
	mkdir -p "$A/config/app/tls/old"
	for i in {1..30}; do echo "$i" > "$A/config/app/tls/old/$i"; done
	sync_host "$B"
	# A program that works there.
	(cd "$B/config/app/tls/old" && read -r _ < "$tmp/go" && cd "$PWD" &&
	    cat 7 > "$tmp/seven") &
	rm -r "$A/config/app"
	ok "so does a directory, as it was before anybody began to remove it" \
	    gov restore "$A/config/app" > "$tmp/out"
	is "$(cat "$A"/config/app/tls/old/* | wc -l)" 30 "with all that was in it"
	ok "also on the other hosts" wait_for 5 test -e "$B/config/app/tls/old/30"
	echo > "$tmp/go"
	ok "a program whose directory it was finds it by its name" \
	    wait_for 5 grep -q 7 "$tmp/seven"
}

test_directory()
{
	before=$(rev 1)
	tree "$A" > "$tmp/before"
	cp -r "$A/config/app/tls" "$A/config/app/new"
	mv "$A/config/app/limits" "$A/config/app/limits.bak"
	sed -i s/7/8/ "$A/config/app/tls/old/7"
	ln -s tls "$A/config/app/link"
	ok "a directory becomes what it was" \
	    gov restore --to "$before" "$A/config/app" > "$tmp/out"
	tree "$A" > "$tmp/after"
	ok "with nothing that was made since" diff "$tmp/before" "$tmp/after"
	sync_host "$C"
	tree "$C" > "$tmp/after"
	ok "and so it is elsewhere" diff "$tmp/before" "$tmp/after"
}
tree() { (cd "$1/config" && find app -printf '%p %m %u %l %s\n' | sort &&
    find app -type f -exec md5sum {} + | sort); }

as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }

# rm -rf of more than one revision can bring back.
test_many()
{
	local dir
	for dir in many/a many/b; do
		mkdir -p "$tmp/$dir"
		(cd "$tmp/$dir" && seq 2100 | split -l 1 -a 4)
	done
	mkdir "$A/config/many"
	for dir in a b; do
		tar -C "$tmp/many" -cf "$tmp/many.tar" "$dir"
		gov apply "$tmp/many.tar" "$A/config/many"
	done > "$tmp/out"
	chmod 750 "$A/config/many/b"
	rm -rf "$A/config/many"
	nok "thousands of files don't come back at once" \
	    gov restore "$A/config/many" 2> "$tmp/err"
	ok "gov says how they do" grep -q -- --parts "$tmp/err"
	ok "in parts they do" gov restore --parts "$A/config/many" > "$tmp/out"
	ok "all of them" diff -r "$tmp/many" "$A/config/many"
	is "$(stat -c %a "$A/config/many/b")" 750 "directories, too"
	before=$(rev 1)
	gov restore --parts --to "$before" "$A/config/many" > "$tmp/out"
	is "$(rev 1)" "$before" "once more there is nothing to do"
}

# More than one revision may hold, of each kind, in the place of something else.
test_large()
{
	local i dir=$A/config/large
	mkdir -p "$dir/big" "$dir/dir/below" "$dir/empty"
	for i in {1..36}; do
		head -c 1M /dev/zero | tr '\0' "$((i % 10))" > "$dir/big/$i"
	done
	ln -s big/1 "$dir/link"
	echo file > "$dir/file"
	chmod 700 "$dir/empty"
	touch -d 2020-02-02 "$dir/dir/below" "$dir/dir"
	cp -a "$dir" "$tmp/large"
	before=$(rev 1)
	rm -r "$dir/big" "$dir/link" "$dir/file" "$dir/dir"
	echo else > "$dir/dir"
	mkdir -p "$dir/file/new" "$dir/new"
	touch "$dir/file/new/f" "$dir/new/f"
	chmod 755 "$dir/empty"
	ok "so does what has more bytes, and was replaced" \
	    gov restore --parts --to "$before" "$dir" > "$tmp/out"
	ok "it is what it was" diff -r --no-dereference "$tmp/large" "$dir"
	is "$(cd "$dir" && find . -not -type l -printf '%p %m %T@\n' | sort)" \
	    "$(cd "$tmp/large" && find . -not -type l -printf '%p %m %T@\n' | sort)" \
	    "with mode and times"
	rm -r "$dir/big"
	setfattr -n gov.lifetime -v session "$dir/file"
	nok "S2: a restore in parts fails if it skips an ephemeral file" \
	    gov restore --parts --to "$before" "$dir" > "$tmp/out" 2> "$tmp/err"
	ok "and names that file" grep -q 'large/file: skipped' "$tmp/err"
}

test_refusals()
{
	before=$(rev 1)
	echo bad > "$A/config/app/limits"
	nok "who may not write a file doesn't restore it" \
	    as_nobody gov restore "$A/config/app/limits" 2> "$tmp/err"
	ok "and is told why" grep -q "mode does not allow" "$tmp/err"
	mkdir -m 777 "$A/config/all"
	as_nobody sh -c "echo mine > $A/config/all/mine; echo bad > $A/config/all/mine"
	like "$(gov restore -n "$A/config/all/mine")" "*-bad*+mine*" \
	    "what would change can be seen before"
	echo root > "$A/config/all/roots"
	echo bad > "$A/config/all/roots"
	tree "$A" > "$tmp/before"
	before=$(rev 1)
	nok "where one of many can't be changed" as_nobody \
	    gov restore "$A/config/all/mine" "$A/config/all/roots" 2> "$tmp/err"
	is "$(rev 1)$(cat "$A/config/all/mine")" "${before}bad" "none is"
	ok "his own he takes back himself" \
	    as_nobody gov restore "$A/config/all/mine" > "$tmp/out"
	ok "and has it" shows "$A/config/all/mine" mine
	exits 3 "a revision that isn't kept is said to be none" \
	    gov restore --to 1 "$A/config/app" 2> "$tmp/err"
	nok "hosts are what they are" gov restore "$A/nodes/h1" 2> "$tmp/err"
}

# Each of them happens once, whoever leads.
test_leader_dies()
{
	local leader good=0 i
	leader=$(cluster leader)
	i=$((leader % 3 + 1))
	echo good > "$(host "$i")/config/app/fate"
	echo bad > "$(host "$i")/config/app/fate"
	cluster kill "$leader"
	gov restore "$(host "$i")/config/app/fate" > "$tmp/out" || good=1
	result "$good" "while the leader dies, it is taken back all the same"
	ok "once" shows "$(host "$i")/config/app/fate" good
	cluster start "$leader"
}

mkfifo "$tmp/go" "$tmp/names" || exit
test_all
done_testing
