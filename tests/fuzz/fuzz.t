#!/usr/bin/env bash
# Runs each fuzzer for FUZZ_SECONDS (default: 60), and reports its coverage of its own subject.
# With FUZZ_SECONDS=0, each runs only its corpus.
# `tests/run release fuzzers` builds them.  The corpus and failed inputs stay in that directory.
#
#   fuzz.t [NAME...]
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr zstd
fuzzers=${FUZZ_BUILD:-$GOV_BUILD/fuzzers}
export UBSAN_OPTIONS=print_stacktrace=1
[ -x "$fuzzers/tests/fuzz/wal" ] || skip_all "needs the build of 'tests/run release fuzzers'"

declare -A subjects=(
	[api]='/web/(arguments|auth|file_routes|login)'
	[backup]='/backup/(load|pax|settings)'
	[checkpoint]='/archive/(read|segment)|/past/lz'
	[command]='lib/command/command'
	[conf]='/base/(conf|text)|/net/roster'
	[control]='lib/protocol/|/changes/change_(args|compile|review)'
	[etcd]='/etcd/(proto|validate)|/keypath'
	[frames]='consensus/group/|cluster/(catchup|engine|lease|observer|relay)/'
	[handshake]='/net/(channel|noise|secure)'
	[http]='gateway/httpd/'
	[import]='/govimport/export_apollo'
	[machine]='state/(machine|batch|hosts)/'
	[nacos]='/nacos/(instance|message)'
	[net]='/net/channel'
	[patch]='/changes/patchfile'
	[peer]='/raft/message|/relay/wire|cluster/reports/'
	[properties]='base/properties'
	[replies]='/bucket/xml|/base/protobuf|/govimport/(etcd_source|remote)|/remote_call'
	[routes]='gateway/(apollo|etcd|nacos)/'
	[rules]='lib/rules/(labels|pin|rules|times|zone)'
	[validators]='/checker/(formats|locate)'
	[values]='/base/(duration|hex|posix_acl|size|traceparent|when)|/keyspace/escape|ticket'
	[wal]='/wal/wal_format'
	[x500]='/tls/x500'
	[zookeeper]='gateway/zk/'
)
# These fuzzers reach their subject with any input, but only a valid one reaches this function.
declare -A required=([api]=set_value [backup]=settings_next [checkpoint]=digest_add
	[conf]=roster_print [control]=change_compile [frames]=asking_renew [import]=properties_print
	[machine]=tree_name_del [patch]=patchfile_apply [peer]=reports_give [replies]=object_name
	[routes]=nacos_register [rules]=zone_offset [values]=invite_print [x500]=imitates_hex
	[zookeeper]=parse_operation)
# These subjects print a message for each invalid input.
declare -A options=([frames]=-close_fd_mask=2 [import]=-close_fd_mask=2
	[replies]=-close_fd_mask=2 [validators]=-close_fd_mask=1)
limit=-max_total_time=${FUZZ_SECONDS:-60}
# Only a search is sure to reach the required functions.
[ "${FUZZ_SECONDS:-}" != 0 ] || limit=-runs=0 required=()
[ $# != 0 ] || set -- "${!subjects[@]}"
chosen=" $* "

# record TEST [ARGUMENT...]: saves what the test's Python clients send
record() {
	install -m 666 /dev/null "$tmp/${1%/*}"
	FUZZ_TRAFFIC=$tmp/${1%/*} PYTHONUSERBASE=$tmp/python GOV_DEADLINES=0 \
	    "$GOV_SRC/tests/$1" "${@:2}" > /dev/null
}

# provide FUZZERS TEST [ARGUMENT...]: records the test if a chosen fuzzer matches that expression
provide() { [[ ! $chosen =~ \ ($1)\  ]] || ok "$2 provides traffic" record "${@:2}"; }

make_backup() (
	cd "$(host 1)/config" && echo content > file && ln file link && ln -s file symlink &&
	    setfattr -n user.a -v b file && wait_for 5 gov quota --bytes 1M . &&
	    gov backup --state "$(state 1)" "$tmp/backup.tar"
) > /dev/null

# UBSan does not stop a run, because clang also reports NULL + 0, which any empty slice may compute.
fuzz() {
	local status=0
	TMPDIR=$tmp GOV_STATE=$(state 1) "$fuzzers/tests/fuzz/$1" \
	    "$limit" -seed="$GOV_SEED" -timeout=60 \
	    -print_coverage=1 -artifact_prefix="$fuzzers/$1-" \
	    ${options[$1]:+"${options[$1]}"} "$fuzzers/corpus/$1" &> "$fuzzers/$1.log" ||
	    status=$?
	grep -av 'applying zero offset to null pointer' "$fuzzers/$1.log" |
	    grep -a -m 1 -A 12 -E '== ?ERROR|Assertion|runtime error' > "$tmp/report"
	[ -s "$tmp/report" ] || return $status
	diag "$(cat "$tmp/report")"
	return 1
}

# Lines are "COVERED_FUNC: hits: N edges: N/N FUNCTION FILE:LINE".  Fails without any coverage.
report_coverage() {
	awk -v name="$1" -v subject="${subjects[$1]}" -v required="${required[$1]:-}" '
		/^COVERED_FUNC/ && $6 == required { required = "" }
		/^Done [0-9]+ runs/ { runs = $2 }
		/COVERED_FUNC/ && $NF ~ subject {
			split($5, edges, "/")
			reached += edges[1]; total += edges[2]; called += edges[1] > 0; functions++
		}
		END {
			printf "# %s: %d runs reached %d of %d functions and %d of %d edges\n",
			    name, runs, called, functions, reached, total
			exit !reached || required != ""
		}' "$fuzzers/$1.log" >&2
}

patient_up 1
gov put -p "$(host 1)/apollo/app/default/a.properties" <<< 'a=b'
gov put -p "$(host 1)/apollo/signed/%secrets" <<< 'secret'
site=$(PYTHONUSERBASE=$tmp/python python3 -m site --user-site)
install -D -t "$site" "$GOV_SRC/tests/fuzz/usercustomize.py"
provide 'etcd|http' etcd/api.t
provide 'nacos|http' nacos/api.t
provide control requests/mistakes.t
provide zookeeper zookeeper/zookeeper.t nodes many watches rights
ok "a backup provides a tar file" make_backup
ok "each fuzzer has seeds" python3 "$GOV_SRC/tests/fuzz/seeds.py" "$tmp" "$(state 1)" \
    "$fuzzers/corpus" "$@"
for name; do
	ok "$name: no input fails" fuzz "$name"
	ok "$name: the inputs reach its subject" report_coverage "$name"
done
done_testing
