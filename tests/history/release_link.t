#!/usr/bin/env bash
# gov restore LINK/ acts on the link or on its target, whichever has changed.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
# shellcheck source=tests/requests/transports.sh
. "$GOV_SRC/tests/requests/transports.sh"

undo() { quiet "$way" gov restore "$@" "$d/current/"; }
deploy() { mkdir -p new && echo "$2" > new/f && quiet gov apply new "$(realpath "$d/$1")"; }
shows() { sync_host "$mount" && is "$(readlink "$d/current") $(cat "$d"/v[12]/f | xargs)" "$@"; }

for way in both socket_only; do
	fresh "$way"
	gov put -p "$d/v1/f" <<< one
	gov put -p "$d/v2/f" <<< two
	ln -s v1 "$d/current"
	exits 1 "$way: the first deployment cannot be undone" undo
	shows 'v1 one two' "and its release stays"
	good=$(rev 1)
	rm -f backup.tar && quiet gov backup --mount "$mount" backup.tar
	ln -sfn v2 "$d/current"
	touch "$d/v2/f"
	undo
	shows 'v1 one two' "S3: $way: a link that changed last is switched back"
	undo
	shows 'v2 one two' "a second restore undoes the first"
	chown -h 4701 "$d/current"
	undo
	shows 'v2 one two' "the undo of chown -h keeps the release"
	is "$(stat -c %u "$d/current")" 0 "and restores the owner"
	chown -h 4701 "$d/current"
	undo --content-only
	shows 'v1 one two' "--content-only skips it"
	ln -sfn v2 "$d/current"
	gov put "$d/current/f" <<< edited
	exits 1 "a plain write to the target is not undone by a guess" undo
	gov put "$d/current/f" <<< two
	deploy current hotfix
	undo
	shows 'v2 one two' "a target that changed last is restored"
	deploy current bad
	ln -sfn v2 "$d/current" && ln -sfn v2 "$d/current"
	undo
	shows 'v2 one two' "also if the link was created again with the same target"
	deploy current bad
	for _ in 1 2 3; do rm "$d/current" && ln -s v2 "$d/current"; done
	undo
	shows 'v2 one two' "or removed first each time"
	rm "$d/current" && deploy v2 bad && ln -s v2 "$d/current"
	undo
	shows 'v2 one two' "or absent while its target changed"
	deploy v2 bad && ln -sfn v2/ "$d/current"
	undo
	shows 'v2/ one two' "or if it only gained a slash"
	ln -sfn v1 "$d/current" && ln -sfn v2 "$d/current" && ln -sfn v2 "$d/current"
	exits 1 "the undo of a repeated switch is refused" undo
	said '*gov log*current*--to*' "and says what to do"
	shows 'v2 one two' "and the release stays"
	for from in "--to=$good" --from=backup.tar; do
		ln -sfn v2 "$d/current"
		gov put "$d/current/f" <<< hotfix
		undo --content-only "$from"
		shows 'v1 one hotfix' "${from%=*} restores a link that differed"
		gov put "$d/current/f" <<< bad
		ln -sfn v1 "$d/current"
		undo "$from"
		shows 'v1 one hotfix' "and otherwise the target"
	done
	ln -sfn missing "$d/current"
	undo
	shows 'v1 one hotfix' "a dangling link is switched back"
	ln -sfn "$tmp" "$d/current"
	undo
	shows 'v1 one hotfix' "so is one that leads out of govfs"
	ln -s v1 "$d/stable" && ln -sfn stable "$d/current"
	gov put -m next "$d/v2/f" <<< next
	ln -sfn v2 "$d/stable"
	exits 1 "a switch further along a chain of links is refused" undo
	shows 'stable one next' "and changes nothing"
done
done_testing
