#!/usr/bin/env bash
# The control requests that write files, as govfs-control(7) describes them.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq setfattr setpriv /usr/bin/python3
patient_up 1
M=$(host 1) uid=0
d=$M/config/app
install -d -m 2775 -g 5000 "$d"
wait_for 5 setfattr -n gov.check -v '*.json: json, nonempty' "$d"

# govfsd hangs up on a silent client, so the request is read first.
client='import _socket, sys
request = sys.stdin.buffer.read()
s = _socket.socket(_socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(request)
sys.stdout.buffer.write(open(s.detach(), "rb").readline())'

# ask REQUEST FILTER: both are jq expressions
ask() {
	jq -cn "$1" | setpriv --reuid "$uid" --regid "$uid" --groups 5000 \
	    /usr/bin/python3 -ISc "$client" "$(state 1)/control" | tee "$tmp/reply" |
	    jq -r "[$2] | map(tostring) | join(\" \")"
	sync_host "$M"
}
put() { ask "{request: \"put\", path: \"config/app/$1\", $2}" "${3:-.refusal // .ok}"; }
apply() { ask "{request: \"apply\", changes: [$1], ${2:-}}" "${3:-.refusal // .ok}"; }

# ---- conditions ----

first=$(put a 'content: "1\n", if_rev: 0, mode: "0664", message: "why"' .rev)
is "$(stat -c %a "$d/a") $(cat "$d/a")" '664 1' "put creates a file"
like "$(gov log "$d/a")" '*why*' "with its message"
is "$(put a 'content: "x", if_rev: 0' '.refusal, .current_rev')" "conflict $first" \
    "a conflict names the current revision"
writers=()
for i in 1 2 3 4; do
	uid=500$i put a "content: \"writer $i\n\", if_rev: $first" > "$tmp/race.$i" &
	writers+=($!)
done
wait "${writers[@]}"
is "$(sort "$tmp"/race.* | xargs)" 'conflict conflict conflict true' "one of four writers wins"
is "$(apply '{path: "config/app/b", content: ""}, {path: "config/app/a", if_rev: 1}' '' \
    '.refusal, .path')" 'conflict config/app/a' "a failed precondition names its path"
ok "and nothing is written" test ! -e "$d/b"
is "$(put a "content: \"x\", base: $first")" conflict "base detects a later write"
is "$(put a 'content: "x", fencing_token: 99')" stale_fencing_token "a stale token is refused"
flock "$d/a" true
is "$(put a "content: \"2\n\", fencing_token: $(getfattr --absolute-names --only-values \
    -n gov.token "$d/a")")" true "the newest token is accepted"

while read -r want change; do
	is "$(apply "$change")" "$want" "$want: $change"
done <<'END'
invalid {path: "config/app/a", content: "x", ifrev: 1}
invalid {path: "config/app/a", content: "x", if_rev: "1"}
invalid {path: "config/app/a", content: "x", delete: true}
invalid {path: "config/app/a", content_base64: "!"}
invalid {path: "config/app/a", mode: "0999"}
invalid {path: "config/../a", content: "x"}
invalid {path: "config/app/a"}
invalid 7
invalid {path: "config/app/n.json", content: "{"}, {path: "config/n", from: "config/app/n.json"}
validation_failed {path: "config/app/n.json", content: ""}
not_found {path: "config/none/a", content: "x"}
is_directory {path: "config/app", content: "x"}
not_empty {path: "config/app", delete: true}
too_large {path: "config/big", content: ("x" * 4200000)}
END

# ---- every kind of change, in one revision ----

before=$(rev 1)
is "$(apply '{path: "config/app/s/t/bin", parents: true, content_base64: "AP8=", uid: 5001,
    gid: 5000, mode: "0640", attributes: {"user.k": "v"}}, {path: "config/app/l", symlink: "b"},
    {path: "config/app/b", from: "config/app/a"}, {path: "config/app/b", content: "3\n"},
    {path: "zk/k", parents: true, content: "z"}, {path: "etcd/k", parents: true, content: "e"}' \
    '' .rev)" $((before + 1)) "one revision holds all kinds of change, in several gateway spaces"
bin() {
	stat -c '%a %u %g' "$d/$1/t/bin" && od -An -tx1 "$d/$1/t/bin" &&
	    getfattr --absolute-names --only-values -n user.k "$d/$1/t/bin"
}
is "$(bin s | xargs) $(cat "$M/zk/k" "$M/etcd/k" "$d/l")" '640 5001 5000 00 ff v ze3' "all arrive"
timed=$(apply '{path: "config/app/moved", from: "config/app/s"}' 'confirm_s: 3600' .rev)
is "$(bin moved | xargs)" '640 5001 5000 00 ff v' "a rename can have a timed rollback"
ask "{request: \"confirm\", rev: $timed, undo: true, scope: {paths: [\"config/app\"]}}" .ok \
    > "$tmp/out"
is "$(bin s | xargs)" '640 5001 5000 00 ff v' "which brings the directory back"

# ---- dry runs and permissions ----

before=$(rev 1)
is "$(put c.json 'content: "{\n,}\n", dry_run: true' \
    '.validated, .files[0].what, (.failure.errors[0] | .path, .validator, .line)')" \
    'false created config/app/c.json json 2' "a dry run returns the line of a validator error"
like "$(put b 'content: "4\n", dry_run: true' '.validated, .files[0].diff')" 'true*-3?+4' \
    "and the diff"
is "$(rev 1)" "$before" "without changing anything"
install -d -m 700 "$d/closed" && echo secret | install -m 666 /dev/stdin "$d/closed/open"
echo secret | install -m 600 /dev/stdin "$d/private"
is "$(uid=5001 put closed/open 'content: "x"')" permission_denied "parents need search permission"
is "$(uid=5001 put private 'content: "x", dry_run: true' '.files[0].hidden, .failure.refusal')" \
    'true permission_denied' "a dry run checks permissions"
nok "and hides unreadable content" grep -q secret "$tmp/reply"
is "$(uid=5001 ask "{request: \"restore\", path: \"config/app\", to: $before, dry_run: true}" \
    .refusal)" permission_denied "a previewed restore lists no unreadable directory"
is "$(apply '{path: "config/app/k", from: "zk/k"}' 'scope: {paths: ["config/app"]}')" \
    out_of_scope "the source of a rename must be in scope"

# ---- approval ----

chown -R 5001 "$d/s"
is "$(ask '{request: "delete", path: "config/app/s", recursive: true}' .ok)" true "delete recurses"
setfattr -n gov.approve -v 1 "$d"
uid=5001
is "$(put b 'content: "4\n"')" needs_approval "a change that needs approval is refused"
is "$(put b 'content: "4\n", dry_run: true' .needs)" 1 "a dry run says so"
is "$(put b 'content: "4\n", dry_run: true, break_glass: true, message: "x"' .failure.refusal)" \
    break_glass_denied "a dry run checks who may break the glass"
is "$(ask '{request: "undelete", path: "config/app/s", propose: true}' .proposal)" 1 \
    "an undelete is proposed"
is "$(put b 'content: "4\n", propose: true, confirm_s: 3600' .proposal)" 2 "so is a timed change"
is "$(ask '{request: "review", id: 1, verdict: "approve", sudo_uid: 7}' .refusal)" not_permitted \
    "the author cannot approve"
uid=5002
is "$(ask '{request: "review", id: 2, verdict: "comment", message: "hm"}' .state)" open "a comment"
like "$(ask '{request: "proposal", id: 2}' '.notes[0].text, .confirm_s, .files[0].diff')" \
    'hm 3600*-3?+4' "is shown with the options and the diff"
is "$(ask '{request: "review", id: 1, verdict: "approve"}' .state)" applied "a colleague approves"
is "$(bin s | xargs)" '640 5001 5000 00 ff v' "the file is back with its group and attributes"
is "$(ask '{request: "proposals"}' '.proposals[].id')" 2 "only open proposals are listed"

uid=5001
is "$(put b 'content: "4\n", propose: true, confirm_s: 3600' .proposal)" 2 \
    "a repeated request returns the open proposal"
is "$(put b 'content: "4\n", propose: true' .proposal)" 3 "other options make a new proposal"
is "$(put b 'content: "5\n", propose: true' .proposal)" 4 "so does other content"
is "$(uid=0 put b 'content: "5\n", propose: true' .proposal)" 5 "so does another author"
uid=0 put b 'content: "6\n", break_glass: true, message: "test"' > /dev/null
is "$(put b 'content: "5\n", propose: true' .proposal)" 6 "a stale proposal is not reused"
mkdir "$tmp/checkout"
for run in first second; do
	echo 7 | tee "$tmp/checkout/b" > "$tmp/checkout/added"
	is "$(gov apply --json "$tmp/checkout" "$d" 2> /dev/null | jq .proposal)" 7 \
	    "the $run run of gov apply reports proposal 7"
done
done_testing
