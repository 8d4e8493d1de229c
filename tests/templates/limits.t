#!/usr/bin/env bash
# The limits of a template, and machines that lack something.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/templates/templates.sh"
need strace
templates_up 1
at=/gov/config/app/t.j2

for i in {1..8}; do head -c $((1048576 - 100)) /dev/zero | tr '\0' x > "$app/$i"; done
printf %1000s '' > "$app/more"
all='{% for i in "123456781" %}{{ read(i)[0] }}{% endfor %}'
renders "$all" xxxxxxxxx 'a template reads almost 8 MiB; a repeated read counts once'
refuses "$all{{ read('more') }}" "$at:1: */more: *at most 8 MiB" 'but no more'
for part in 1 2 3; do
	mkdir $part
	head -c 3000000 /dev/zero | tr '\0' x | split -a 3 -b 4000 - $part/$part
	gov apply $part "$app/many" > /dev/null
done
renders '{% set names = ls("many") %}{{ names | length }} {{ read("many/" ~ names[-1]) | length }}' \
    '2250 4000' 'the unread files of a listed directory do not count'
renders '{{ ("x" * (vars.n | int * 2**20)) | length }}' 419430400 'it can use 400 MiB' n=400
refuses '{{ ("x" * (vars.n | int * 2**20)) | length }}' "$at:1: *512 MiB of memory" 'not 512' n=512
refuses '{{ "x" * (vars.n | int * 2**20) }}' '*larger than 64 MiB' 'the output is limited' n=65
refuses '{% include "t.j2" %}' "$at:1: *recursion*" 'and so is recursion'

printf '\n{%% for a in range(99999) %%}{%% for b in range(99999) %%}{%% endfor %%}{%% endfor %%}' \
    > "$app/t.j2"
SECRET=1 gov render "$app/t.j2" > output 2>&1 7< /dev/null &
job=$!
is_confined() { engine=/proc/$(pgrep -P $job) && grep -q '^Max cpu time  *10 ' "$engine/limits"; }
wait_for 9 is_confined
is "$(tr '\0' ' ' < "$engine/environ")" 'PYTHONHASHSEED=0 ' 'the engine inherits no environment'
has_only_channel() { [ "$(readlink "$engine"/fd/* | uniq | cut -d: -f1)" = socket ]; }
ok 'and no descriptor except its channel' wait_for 1 has_only_channel
wait $job
like "$?: $(cat output)" "1: gov: $at:2: *10 s of CPU time" 'an endless loop is stopped'

without_seccomp() {
	ASAN_OPTIONS=detect_leaks=0 strace -f -o /dev/null -e inject=seccomp,prctl:error=EINVAL "$@"
}
through=without_seccomp refuses x '*does not allow seccomp' 'without the filter, nothing is rendered'
# shellcheck disable=SC2016
without() { unshare -m sh -ec 'for f in $0; do mount --bind "$1" "$f"; done; shift; exec "$@"' "$@"; }
module() { /usr/bin/python3 -c "import $1; print($1.__file__)"; }
echo 'raise ModuleNotFoundError("no such module")' > absent.py
through="without $(module jinja2) absent.py" refuses x '*package python3-jinja2' 'without Jinja'
through="without $(module yaml) absent.py" refuses '{{ "1" | from_yaml }}' \
    "$at:1: *package python3-yaml" 'only from_yaml needs PyYAML'
without_python() { without "$(realpath -qe /usr{,/local}/bin/python3)" /dev/null "$@"; }
through=without_python refuses x '*package python3-jinja2' 'without Python'
ok 'where a reloader with other commands works' quiet without_python \
    gov reload --once --name cat --render "gov cat $app/t.j2" --output "$tmp/copy" "$app" -- grep x copy
done_testing
