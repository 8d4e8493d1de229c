#!/usr/bin/env bash
# tests/lint finds a mistake in each language, and caches only what has passed.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/..}/tests/lib.sh"
make_tmp

finds() { # FILE CONTENT FINDING
	printf '%b\n' "$2" > "$tmp/$1"
	like "$("$GOV_SRC/tests/lint" "$tmp/$1" 2>&1; echo "status $?")" "*$3*status 1" \
	    "the mistake in $1 is found"
}
export LINT_CACHE=$tmp/cache
finds null.c 'int main(void) { int *p = 0; return *p; }' NullDereference
finds unquoted.t "#!/bin/sh\nrm \$1" SC2086
finds untyped.py 'import os\n\n\ndef f(x):\n    return x' 'F401*no-untyped-def'
finds reserved.c 'int _Count;' reserved-identifier
finds unset.t "#!/bin/bash\n. tests/lib.sh\necho \"\$tmp \$tpm\"" 'SC2154*tpm'
finds format.go 'package main\n\nimport "fmt"\n\nfunc main() { fmt.Printf("%d", "") }' 'wrong type'
finds spacing.go 'package main\nfunc main( ) {}' '+func main() {}'
finds Raw.java 'class Raw { java.util.List list; }' rawtypes
finds spacing.rs 'fn main( ) {}' '+fn main() {}'

echo '<project/>' > "$tmp/pom.xml"
finds Typed.java 'import absent.Name;\nclass Typed { Name name; int n = ""; }' prob.found.req

echo '#define DIVISOR 1' > "$tmp/divisor.h"
printf '#include "divisor.h"\nint f(int n) { return n / DIVISOR; }\n' > "$tmp/divide.c"
ok "a correct file passes" "$GOV_SRC/tests/lint" "$tmp/divide.c"
is "$(find "$LINT_CACHE" -type f | wc -l)" 1 "only that result is cached"
echo '#define DIVISOR 0' > "$tmp/divisor.h"
like "$("$GOV_SRC/tests/lint" "$tmp/divide.c"; echo "status $?")" '*ivision by zero*status 1' \
    "a file is checked again when its header changes"
done_testing
