#!/usr/bin/env bash
# The toml validator accepts TOML 1.0 and no more, with each Python that this machine has.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need python3
make_tmp

valid=(
	$'a = {b = [1,\n2,], c = """\n"""} # {\n[t]\n[[u]]'
	$'a = "\\\\e \\\\x41 ,}"\nb = \'\\e 07:32 {\'\nc = \'\'\'{\'\n\\x\'\'\'\''
	$'d = """{"\n\\""""""'
	$'a = 1979-05-27T07:32:00-07:00\r\nb = 1979-05-27 07:32:00.5+01:00\r\nc = 07:32:00 # 07:32'
)
only_1_1=(
	$'a = {b = 1,\nc = 2}' 'a = [{b = 1, }]' $'a = {b = 1 # }\n}' 'a = "\e"' '"\x41" = 1'
	$'a = """"\n\\\\\\e"""' 'a = 07:32' 'a = 1979-05-27T07:32+01:00'
)
validate() { printf '%s\n' "$1" > "$tmp/a.toml" && "$python" "$validator" "$tmp/a.toml" 2>&1; }
validator=$GOV_SRC/src/check/validators/toml

for python in /usr/bin/python3 /usr/local/bin/python3*[0-9]; do
	"$python" -c 'import tomllib' 2> /dev/null || "$python" -c 'import tomli' 2> /dev/null ||
	    continue
	for text in "${valid[@]}"; do
		is "$(validate "$text"; echo $?)" 0 "$python accepts ${text@Q}"
	done
	for text in "${only_1_1[@]}"; do
		like "$(validate "$text"; echo " $?")" $'*at line *, column *)\n 1' \
		    "$python rejects ${text@Q}"
	done
	has_run=1
done
[ -n "${has_run:-}" ] || skip_all 'no Python has a TOML parser'
done_testing
