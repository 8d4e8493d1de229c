#!/usr/bin/env bash
# "Load Consul's keys" of docs/migrate.md, as printed.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/guide.sh"
need_mounts
need jq python3
patient_up 1
cd "$tmp" || exit
target=$(host 1)/config/consul
placeholders=([/gov/]=$(host 1)/)
run_on() { TMPDIR=$tmp bash -c "$2"; }
export_keys() { # KEY BASE64...
	jq -n '[$ARGS.positional | _nwise(2) | {key: .[0], flags: 0, value: .[1]}]' --args "$@" \
	    > consul.json
}
recipe=$(guide_blocks migrate.md | grep "^Load Consul's keys" | cut -f 4-)

before=$(rev 1)
for key in ../escape /absolute a//b app/ app/port/below app app/.git/config .git \
    "$(printf %0256d 0)"; do
	export_keys app/port ODA= "$key" eA==
	like "$(run_on a "${recipe//\/gov\//$(host 1)/}" 2>&1; echo "exit $?")" \
	    $'*: this key cannot be a path; rename it\nexit 1' "the key ${key:0:20} is refused"
done
is "$(rev 1)" "$before" "without a change"

export_keys app/ '' app/port ODA= app/empty '' 'app/a b/ü' AP8K folder/ ''
follow migrate.md "Load Consul's keys"
is "$(cat "$target"/app/{port,empty}) $(base64 "$target/app/a b/ü")" '80 AP8K' "values are exact"
ok "an empty folder is kept" test -d "$target/folder"
is "$(stat -c %a "$target")" 700 "only root can read the keys"
done_testing
