#!/usr/bin/env bash
# The system call filter by itself, as if a template had left Jinja's sandbox.  Needs no build.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
/usr/bin/python3 -c 'import jinja2, yaml' || skip_all 'needs python3-jinja2 and python3-yaml'
make_tmp
echo text > "$tmp/file"
probe() {
	env -C "$tmp" PYTHONPATH="$GOV_SRC/src/check/validators" \
	    /usr/bin/python3 "$GOV_SRC/tests/templates/confined.py" "$@"
}

confined=$(probe calls confined)
free=$(probe calls free)
for call in open create stat list unlink inet unix fork signal limit exec; do
	is "$(grep -h "^$call " <<< "$free"$'\n'"$confined" | xargs)" "$call ok $call refused" \
	    "the filter refuses $call"
done
free=$(probe filters free)
like "$free" '*striptags*wordwrap*' "Jinja's filters are found"
is "$(diff <(probe filters confined) - <<< "$free")" '' 'each gives the same result in the sandbox'
done_testing
