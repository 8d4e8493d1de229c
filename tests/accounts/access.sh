# shellcheck shell=bash disable=SC2034,SC2154
# Shared by the tests of gov access: one host, whose mount is $M.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/api/api.sh"
need jq setfacl setpriv
patient_up 1
M=$(host 1)
export GOV_STATE=$DIR/1/state no_proxy='*'
cp "$GOV" "$tmp/gov" # where other users can run it
cd "$tmp" || exit
umask 022

# as UID GROUPS SCRIPT
as() { PATH=$tmp:$PATH setpriv --reuid "$1" --regid "$1" --groups "$2" bash -ec "$3"; }
# may UID GROUPS FILE...: the kernel's answer for each file, for example "rw r- --"
may() {
	as "$1" "$2" "for f in ${*:3}; do
		if true < \$f; then printf r; else printf -; fi
		if true >> \$f; then echo w; else echo -; fi
	done" 2> /dev/null | paste -sd ' '
}
# try COMMAND...: "STATUS: OUTPUT"
try() {
	local output
	output=$("$@" 2>&1)
	echo "$?: $output"
}
# fresh NAME: $S is a new closed directory with the file f.
fresh() { S=$M/config/$1 && install -d -m 700 "$S" && echo a > "$S/f"; }
account() { gov account add "$1" --no-password --uid "${@:2}"; }
