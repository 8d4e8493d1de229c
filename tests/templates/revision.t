#!/usr/bin/env bash
# A commit in the middle of a rendering.  secret() runs age, so a wrapper of age can make it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/templates/templates.sh"
templates_up 1
mkdir hook "$app/list"
touch key "$app/hook"
printf '#!/bin/sh\ncd %s && . %s\n' "$app" "$tmp/script" | install /dev/stdin hook/age
PATH=$tmp/hook:$PATH
# meanwhile SCRIPT: runs in each pass, with the number of the pass in $n
meanwhile() { echo "n=\$((\$(cat a) + 1)); echo \$n > a; $1" > script; echo 0 | tee "$app/a" > "$app/b"; }
hook='{{ secret("hook") }}'

meanwhile 'cp a b'
renders "{{ read('a') }}$hook {{ read('b') }}" '1 1' 'two files are from one revision' --key key
meanwhile 'cp a b'
renders "{% if read('a') ~ secret('hook') != read('b') %}{{ fail('mixed') }}{% endif %}" '' \
    'the error of a mixture is not reported' --key key
meanwhile "echo 10.0.0.1:80 > ../../status/web/\$n"
renders "{{ service('web') | length }}$hook {{ read('a') }}" '1 1' 'instances too' --key key
meanwhile "rm list/*; cp a list/\$n"
echo 0 > "$app/list/0"
renders "{% for name in ls('list') %}$hook{{ name }} {{ read('list/' ~ name) }}{% endfor %}" '1 1' \
    'a directory that never stops changing is rendered' --key key
meanwhile "echo 'new {{ read(\"a\") }}' > t.j2"
renders "old $hook{{ read('a') }}" $'new 1\n' 'the template itself is an input' --key key
meanwhile :
refuses "{{ read('x' ~ read('a'), '') }}$hook" '*each of 20 attempts' \
    'ever new inputs are an error' --key key
done_testing
