#!/usr/bin/env bash
# A tagged commit builds the plain version, and dpkg sorts the builds in the order of their commits.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need dpkg git
make_tmp
cd "$tmp" && git init -q . || exit
export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@localhost
commit() { git commit -q --allow-empty -m "$1"; }
version() { "$GOV_SRC/src/lib/base/build-version" "$tmp" "$1"; }

commit 'an earlier release' && git tag v1.1.0
commit begin && versions=("1.1.0+git1.00000000" "$(version 1.2.0)")
commit change && versions+=("$(version 1.2.0)")
like "${versions[-1]}" '1.2.0~git3.????????' 'a commit before the release has a suffix'
commit release && git tag -a -m release v1.2.0 && versions+=("$(version 1.2.0)")
is "${versions[-1]}" 1.2.0 'the tagged commit has the plain version'
commit later && versions+=("$(version 1.2.0)")
like "${versions[-1]}" '1.2.0+git5.????????' 'a later commit has a suffix'
commit next && versions+=("$(version 1.3.0)")
for ((i = 1; i < ${#versions[@]}; i++)); do
	ok "dpkg sorts build $i above the one before" \
	    dpkg --compare-versions "${versions[i]}" gt "${versions[i - 1]}"
done
git checkout -q v1.2.0^
is "$(version 1.2.0)" "${versions[2]}" 'the tag does not change the version of an earlier commit'
done_testing
