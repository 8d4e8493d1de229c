#!/usr/bin/env bash
# Rule values as people save them, and input that is too deep for a validator.
# shellcheck source=tests/safety/helpers.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/safety/helpers.sh"
need python3

fresh values
value() { getfattr --absolute-names --only-values -n "$1" "$d"; }
ok "a value may come from a Windows editor" \
    setfattr -n gov.approve -v "0x$(printf '\xef\xbb\xbf2\r\n' | od -An -tx1 | tr -d ' ')" "$d"
is "$(value gov.approve)" 2 "and is stored without the marks"
ok "an offset may lack its colon" quiet gov attr "$d" gov.freeze '2020-01-01 - 2020-01-02 +0100'
is "$(value gov.freeze)" '2020-01-01 - 2020-01-02 +01:00' "and is stored with it"

fresh patterns
quiet gov attr "$d" gov.check $'\xef\xbb\xbf*.json: json'
exits 1 "a byte-order mark is no part of a pattern" quiet gov put "$d/a.json" <<< '{'
for rule in '*.yml|*.yaml: yaml' '.yml: yaml' '*.yml;*.yaml: yaml' \
    $'*.yml\xc2\xa0: yaml' $'\xe2\x80\x9c*.yml\xe2\x80\x9d: yaml'; do
	quiet gov attr "$d" gov.check "$rule"
	said '*probably matches no file*' "'$rule' gets a warning"
done
quiet gov attr "$d" gov.check '*.yaml: yaml, *.xml: xml, *.json: json'
is "$(matching -c probably said)" 0 "ordinary patterns get none"

nested() { python3 -c "print('$1' * $3 + '$2' * $3)"; }
ok "YAML may nest 256 levels" quiet gov put "$d/a.yaml" < <(nested [ ] 256)
ok "so may XML" quiet gov put "$d/a.xml" < <(nested '<a>' '</a>' 256)
quiet gov put "$d/a.yaml" < <(nested [ ] 400000)
said '*more than 256 levels*' "deeper YAML is rejected"
quiet gov put "$d/a.xml" < <(nested '<a>' '</a>' 257)
said '*more than 256 levels*' "so is deeper XML"
quiet gov put "$d/a.json" < <(nested [ ] 2049)
said '*depth*' "and JSON beyond 2,048 levels"
done_testing
