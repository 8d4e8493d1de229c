#!/usr/bin/env bash
# gov forget erases what the user named, and names what else may hold the secret.
# shellcheck source=tests/safety/helpers.sh disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"

way=both
forget() { quiet "$way" gov forget "$d/$1"; }
has() { sync_host "$mount" && cat "$mount/.gov/rev/$1/config/${d##*/}/$2" &> /dev/null; }
# follow_advice PATH: runs the commands that gov forget prints.
follow_advice() {
	"$way" gov forget "$d/$1" 2>&1 | sed -n 's/.*run: //p' > "$tmp/advice"
	quiet "$way" sh -e "$tmp/advice"
}

fresh neighbors
gov put "$d/app.conf" <<< secret
erased=(sedAb12Cd XXAb12Cd app.conf.tmp tmp.Ab12Cd34Ef app.conf~ .app.conf.swp)
named=(webapp.conf .env other.tmp tmpl sedan.cfg app.conf.new "it's; new")
old=$(cd "$d" && perl -e 'for (@ARGV) { open F, ">", $_; print F 1; close F }
    system "gov", "sync", "."; unlink @ARGV' "${erased[@]}" "${named[@]}")
ok "deleted neighbors are no failure" forget app.conf
for name in "${erased[@]}"; do nok "S4: $name is erased" has "$old" "$name"; done
for name in "${named[@]}"; do ok "S4: $name is not" has "$old" "$name"; done
follow_advice app.conf
for name in "${named[@]}"; do nok "the printed command erases $name" has "$old" "$name"; done
omits 'run: ' 0 "erased files are not named again" gov forget "$d/app.conf"

n=0
for way in both socket_only; do
	for operand in app app/ app/db; do
		fresh "became.$((n += 1))"
		old=$(gov put -p --print-rev "$d/app/db" <<< secret)
		rm -r "$d/app" && mkdir "$d/v1" && ln -s v1 "$d/app"
		ok "$way: $operand is forgotten after the directory became a link" forget "$operand"
		nok "S4: and the path as given is erased" has "$old" app/db
	done
	exits 1 "a name that never existed is an error" forget app/typo

	while read -r operand target; do
		fresh "switched.$((n += 1))"
		mkdir "$d/v1" "$d/v2" && ln -s "${target/DIR/$d}" "$d/current"
		old=$(gov put --print-rev "$d/current/db" <<< secret)
		gov put "$d/v2/db" <<< clean
		ln -sfn v2 "$d/current"
		exits 1 "S4: $way: forget $operand fails while $target has the file" forget "$operand"
		said '*delete its current content*gov forget *v1*' "and says what to do"
		rm -r "$d/v1"
		exits 1 "S4: or has it in history" forget "$operand"
		ok "which stays" has "$old" v1/db
		follow_advice "$operand"
		nok "until the printed command erases it" has "$old" v1/db
		ok "then the command succeeds" forget "$operand"
	done <<-'EOF'
		current/db v1
		current/ DIR/v2/../v1
		current @{env:v1}
	EOF
done

way=both
fresh back 777
as 4701 4701 mkdir "$d/v1" "$d/v2"
ln -s v1 "$d/current"
old=$(as 4701 4701 ./gov put --print-rev "$d/current/db" <<< secret)
as 4701 4701 ./gov put "$d/current/db" <<< clean
for target in v2 current /outside v1; do ln -sfn $target "$d/current"; done
for operand in current/db current/; do
	ok "an owner forgets $operand through root's link, which was switched back" \
	    quiet as 4701 4701 ./gov forget "$d/$operand"
done
said '*/outside*not searched*' "a target outside the tree is named"
nok "S4: the present target is erased" has "$old" v1/db
ok "and the link can still be rolled back" quiet gov restore "$d/current"
done_testing
