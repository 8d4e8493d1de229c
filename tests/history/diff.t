#!/usr/bin/env bash
# diff.t: gov diff and gov show say what differs: so well that a copy of the old tree
# becomes the new one by it.
# shellcheck disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"

need_mounts
need git python3
cluster_up 3
one=$(host 1) two=$(host 2)
begun() { mkdir "$one/config/first" && gov log "$one/config/first" > /dev/null; }
wait_for 10 eval 'rmdir "$one/config/first" 2>/dev/null; begun' || bail_out "no history"
cd "$one" || exit

# ---- files as people change them ----

# Lines that are added, removed, replaced, moved; names with blanks and line breaks, links,
# binary files, files without an end of line.
python3 - "$one/config" "$two/config" "$tmp/revisions" <<'PY'
import os, random, shutil, sys
dice = random.Random(4711)
names = ['a', 'b c', 'd\ne', 'f"g', 'ü', 'dir/x', 'dir/y', 'dir2/x']
revisions = open(sys.argv[3], 'w')
for round in range(120):
    top = sys.argv[1 + round % 2]
    os.getxattr(top, 'gov.sync')
    path = os.path.join(top, dice.choice(names))
    other = os.path.join(top, dice.choice(names))
    os.makedirs(os.path.dirname(path), exist_ok=True)
    os.makedirs(os.path.dirname(other), exist_ok=True)
    way = dice.randrange(12)
    if way == 0 and os.path.lexists(path):
        os.remove(path)
    elif way == 1 and os.path.lexists(path) and not os.path.lexists(other):
        os.rename(path, other)
    elif way == 2 and not os.path.lexists(path):
        os.symlink(dice.choice(names), path)
    elif way == 3 and os.path.isfile(path) and not os.path.islink(path):
        os.chmod(path, dice.choice([0o644, 0o755]))
    elif not os.path.islink(path):
        lines = open(path).read().splitlines(True) if os.path.exists(path) else []
        for _ in range(dice.randrange(1, 5)):
            at = dice.randrange(len(lines) + 1)
            lines[at:at + dice.randrange(3)] = ['line %d\n' % dice.randrange(9)] * \
                dice.randrange(4)
        text = ''.join(lines)
        if dice.randrange(5) == 0:
            text = text.rstrip('\n')
        new = path + '.new' if way > 8 else path
        open(new, 'w').write(text)
        os.rename(new, path)
    print(os.getxattr(top, 'gov.sync').decode().strip(), file=revisions)
PY
mapfile -t revs < "$tmp/revisions"

# becomes FROM TO: the tree then, by the diff
becomes()
{
	rm -rf "$tmp/copy" "$tmp/want"
	mkdir "$tmp/copy" "$tmp/want"
	cp -a ".gov/rev/$1/config" "$tmp/copy/" && cp -a ".gov/rev/$2/config" "$tmp/want/"
	gov diff "$1" "$2" config > "$tmp/patch" || return 1
	[ ! -s "$tmp/patch" ] || (cd "$tmp/copy" && git apply "$tmp/patch") || return 1
	# No patch has empty directories.
	find "$tmp/copy" "$tmp/want" -depth -type d -empty -delete
	mkdir -p "$tmp/copy" "$tmp/want"
	diff -r --no-dereference "$tmp/copy" "$tmp/want"
}
every_one()
{
	local i
	for i in $(seq 0 7 112); do
		becomes "${revs[i]}" "${revs[i + 5]}" || { diag "${revs[i]} ${revs[i + 5]}"; return 1; }
	done
}
ok "a few changes, forwards" every_one
ok "all changes at once" becomes "${revs[0]}" "${revs[119]}"
ok "and back again" becomes "${revs[119]}" "${revs[0]}"
is "$(gov diff "${revs[3]}" "${revs[3]}")" "" "nothing differs from itself"

# ---- what is asked ----

seq 1 30 > config/app
was=$(cat .gov/version)
sed -i 's/^7$/seven/' config/app
is "$(gov diff config/app | tail -n +4 | grep '^[-+]')" "-7
+seven" "without a revision it is what was changed last"
is "$(gov diff "$was" config/app)" "$(gov diff config/app)" "since a revision"
is "$(gov diff "$was" now config/app)" "$(gov diff config/app)" "between two"
is "$(gov show | sed '1,/^$/d')" "$(gov diff config/app)" "gov show has it below its head"
like "$(gov show | head -n 1)" "revision $(cat .gov/version)" "and says which one it is"
is "$(gov diff --json config/app | jq -r .diff)" "$(gov diff config/app)" "for programs"
exits 3 "a revision that isn't kept has an exit code of its own" gov diff 1
like "$(gov diff 1 2>&1)" '*no longer retained, the oldest revision is *' "and a sentence"
exits 1 "one that hasn't been yet" gov show 999999
exits 1 "what is neither revision nor path" gov diff what

mkdir config/web
mv config/app config/web/app
sed -i 's/^9$/nine/' config/web/app
gov diff "$was" > "$tmp/moved"
is "$(grep '^rename' "$tmp/moved")" "rename from config/app
rename to config/web/app" "a file that was saved and moved is the same"
is "$(grep '^[-+][a-z0-9]' "$tmp/moved")" "-7
+seven
-9
+nine" "with what is other in it"
is "$(gov diff "$was" config/web/app)" "$(cat "$tmp/moved")" "asked for by its new name"

# ---- what is no text ----

was=$(cat .gov/version)
printf 'a\0b' > config/binary
setfattr -n user.binary -v 0x00ff00 config/web/app
is "$(gov diff "$was" | grep Binary)" "Binary files /dev/null and b/config/binary differ" \
    "a binary file differs"
like "$(gov show)" '*user.binary=0x00ff00*' "an attribute, too"
like "$(gov log -n 1 config/binary)" '*config/binary created 3 bytes' "gov log has its size"

# ---- large files ----

python3 -c 'print("".join("%d\n" % (i * 7919 % 100003) for i in range(150000)), end="")' > config/large
sed -i -n '1~3!p;$p' config/large
ok "of a MiB in a moment" soon 5000 eval 'gov diff config/large > "$tmp/large"'
is "$(grep -c '^-[0-9]' "$tmp/large")" 50000 "with all its lines"

done_testing
