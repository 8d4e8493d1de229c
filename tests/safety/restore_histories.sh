#!/bin/bash
# restore_histories.sh MOUNT OTHER_MOUNT: rolls back the histories that are most common, in the
# layouts of the guides.  The hosts are 1 and 2 of examples/cluster; its web server is that of 3.
#
# Each line of output has a history, the restore's exit status, and what is wrong.  `must N' demands
# that exit status (a pattern) and every listed outcome.  `may_fail' demands its first outcome
# always, and the others after exit status 0.  ONLY=REGEX selects histories, and VERBOSE=1 shows
# their output.  Those that need vim, rsync, Ansible or kazoo are skipped without them.
# shellcheck disable=SC2013,SC2015,SC2016,SC2053,SC2119,SC2120,SC2164,SC2317
top=$1 other=$2 cluster=${1%/1/gov} t=$(mktemp -d)
trap 'rm -rf "$t"' EXIT
chmod 755 "$t"; umask 022
as() {
	local u=$1 g=$2; shift 2
	HOME=$t timeout 40 setpriv --reuid "$u" --regid "$u" --groups "$g" "$@"
}
anna() { as 2001 3000 "$@"; }
bob() { as 2002 3000 "$@"; }
service() { as 33 33 "$@"; }
newcomer() { as 2010 2010 "$@"; }
mark() { rev=$(gov sync "$d"); }
there() { echo "$other${d#"$top"}/$1"; }

# Layouts.  Each has app.conf, which the service reads, and run.sh, which it runs.
checkout() {
	rm -rf "$t/w"; mkdir "$t/w"; echo good > "$t/w/app.conf"
	printf '#!/bin/sh\n' > "$t/w/run.sh"; chmod 755 "$t/w/run.sh"
}
public() { checkout; gov apply --delete "$t/w" "$d" && cd "$d" && mark; }
team() {
	checkout
	install -d -m 700 "$d" && gov access grant @3000 write "$d" &&
	    gov access grant 33 read "$d" && cd "$d" && anna gov apply --delete "$t/w" "$d" && mark
}
approval() { team && setfattr -n gov.approve -v 1 . && mark; }
secret() { team && echo key1 | install -m 600 -o 33 /dev/stdin key && mark; }
web() {
	[ -s "$t/url" ] ||
	    "$GOV_SRC/examples/cluster" "$cluster" web 3 3>&- | grep -o 'https\?://[^/]*' > "$t/url"
	url=$(< "$t/url")
}
deployer() {
	public && web && gov account add "ci$n" --uid $((3100 + n)) --no-password --path "$d" &&
	    gov access grant --public "ci$n" write "$d" && chown $((3100 + n)) app.conf run.sh &&
	    token=$(gov token create "ci$n" --account "ci$n") && mark && gov sync --all
}
ci() { (cd "$t" && env -u GOV_STATE GOV_URL="$url" GOV_API_TOKEN="$token" gov "$@"); }
api() { curl -fsS --noproxy '*' -H "Authorization: Bearer $token" "$url/api/v1/$1" "${@:2}"; }
console() {
	team && web && gov account add "p$n" --uid $((3100 + n)) --groups 3000 --no-password &&
	    token=$(gov token create "p$n" --account "p$n") && gov sync --all
}
door() {
	[ -s "$t/$1" ] || "$GOV_SRC/examples/cluster" "$cluster" "$1" > "$t/$1" 3>&-
	address=$(head -n 1 "$t/$1")
}
zk() {
	python3 -c "from kazoo.client import KazooClient as K
z = K('$address'); z.start(); $1; z.stop()"
}
nacos() { curl -fsS --noproxy '*' "http://$address/nacos/v1/cs/configs?dataId=$name&group=G" "$@"; }
backup() { gov backup "$t/b$n.tar.zst" && b=$t/b$n.tar.zst; }
copy() {
	ANSIBLE_HOME=$t/a ANSIBLE_REMOTE_TMP=$t/a ansible -c local localhost -m copy \
	    -a "content=bad dest=$d/app.conf $*"
}
needs() { "$@" > /dev/null 2>&1 || { echo 'skipped' >&3; exit 0; }; }

# Outcomes, seen from another host.
reads() {
	[ "$(service cat "$(there app.conf)")" = good ] ||
	    { [ "$(cat "$(there app.conf)")" = good ] && echo 'service locked out' ||
		echo 'bad content'; }
}
runs() { service "$(there run.sh)" || echo 'script does not run'; }
team_writes() {
	anna test -w "$(there app.conf)" && bob test -w "$(there app.conf)" ||
	    echo 'team cannot write'
}
granted() { newcomer test -r "$(there app.conf)" || echo 'later grant lost'; }
shut_out() { ! newcomer test -r "$(there app.conf)" || echo 'unwanted reader'; }
no_writer() {
	! newcomer test -w "$(there app.conf)" -o -w "$(there .)" &&
	    ! as 1000 1000 test -w "$(there app.conf)" -o -w "$(there .)" ||
	    echo 'unwanted writer'
}
key_back() { [ "$(service cat "$(there key)")" = key1 ] || echo 'service lacks its key'; }
key_private() {
	! bob grep -qs key1 "$(there key)" && ! newcomer grep -qs key1 "$(there key)" ||
	    echo 'key leaked'
}
judge() { gov sync "$other" > /dev/null; for check; do $check; done 2> /dev/null | paste -sd, -; }
report() { echo "exit $status${1:+; WRONG: $1}${2:+ ($2)}" >&3; exit 0; }
must() {
	status=$?; local w=; [[ $status = $1 ]] || w=status; shift; w=$w,$(judge "$@"); w=${w#,}
	report "${w%,}"
}
may_fail() {
	status=$?; local safe=$1; shift
	[ $status != 0 ] || report "$(judge "$safe" "$@")"
	report "$(judge "$safe")" "$(judge "$@")"
}
approved() {
	"$@" > "$t/out" 2>&1; local s=$?; cat "$t/out"; [ $s = 9 ] || return $s
	gov approve "$(grep -oi 'proposal [0-9]*' "$t/out" | head -n 1 | tr -dc 0-9)"
}
and() { "$@" || { echo "WRONG: set-up failed: $*" >&3; exit 0; }; }

# ---- a public directory ----
h_readme() { and public; echo bad > app.conf; gov restore app.conf; must 0 reads; }
h_vim() {
	needs vim --version; and public
	vim -u NONE -es -c 'set nocp writebackup' -c '%s/good/bad/' -c wq app.conf
	gov restore app.conf; must 0 reads
}
h_sed() { and public; sed -i 's/sh$/none/' run.sh; gov restore run.sh; must 0 runs; }
h_put_steps() {
	and public; echo bad | gov put app.conf
	gov restore --dry-run --to "$rev" "$d" &&
	    gov restore --to "$rev" --if-rev "$(gov sync .)" -m INC-7 "$d" &&
	    diff -r "$top/.gov/rev/$rev/config/$name" .; must 0 reads runs
}
h_ansible() { needs command -v ansible; and public; and copy; gov restore app.conf; must 0 reads; }
h_ansible_wrong_mode() {
	needs command -v ansible; and public; and copy mode=0640
	gov restore app.conf; must 0 reads
}
h_save_then_chmod() {
	and public; (setsid -w cp /dev/null app.conf); sleep 2.2; setsid -w chmod 640 app.conf
	gov restore app.conf && gov restore --to "$rev" app.conf; must 0 reads
}
h_mktemp() {
	and public; f=$(mktemp -p .); echo bad > "$f"; mv "$f" app.conf
	gov restore app.conf; must 0 reads
}
h_mktemp_to() {
	and public; f=$(mktemp -p .); echo bad > "$f"; mv "$f" app.conf
	gov restore --to "$rev" "$d"; may_fail no_writer reads
}
h_undo_chmod() { and public; chmod 600 app.conf; gov restore app.conf; must 0 reads; }
h_undo_chmod_x() { and public; chmod -x run.sh; gov restore run.sh; must 0 runs; }
h_chmod_R_777() {
	and public; chmod -R 777 .
	gov restore --to "$rev" "$d"; must 0 reads runs no_writer
}
h_chown_R() {
	and public; chown -R 1000:1000 .
	gov restore --to "$rev" "$d"; must 0 reads runs no_writer
}
h_rsync_from_laptop() {
	needs rsync --version; and public; echo worse > "$t/w/app.conf"
	chown -R 1000:1000 "$t/w"; rsync -a "$t/w/" .
	gov restore --to "$rev" "$d"; must 0 reads runs no_writer
}
h_script_recipe() {
	and public; echo bad > app.conf; chown 1000 ./*; chmod 600 ./*
	gov restore --with-access --to "$rev" "$d"; must 0 reads runs no_writer
}
h_apply() {
	and public; echo bad > "$t/w/app.conf"; chmod -x "$t/w/run.sh"
	gov apply --delete "$t/w" "$d"
	gov restore "$d"; must 0 reads runs
}
h_apply_only_x() {
	and public; chmod -x "$t/w/run.sh"; gov apply --delete "$t/w" "$d"
	gov restore "$d"; must 0 runs
}
h_apply_deletes() {
	and public; rm "$t/w/run.sh"; gov apply --delete "$t/w" "$d"
	gov restore --to "$rev" "$d"; must 0 reads runs
}
h_rollout() {
	and public; echo bad > "$t/w/app.conf"; and gov rollout "$d" "$t/w" --rings all --wait 1s
	gov restore --content-only "$d"; must 0 reads runs
}
h_rm_r() { and public; cd /; rm -r "$d"; gov undelete "$d"; must 0 reads runs; }
h_rm_r_redeploy() {
	and public; cd /; rm -r "$d"; echo bad > "$t/w/app.conf"; cp -r "$t/w" "$d"
	gov restore --to "$rev" "$d"; must 0 reads runs
}
h_from() {
	and public; and backup; echo bad > app.conf; rm run.sh
	gov restore --from "$b" "$d"; must 0 reads runs
}
h_from_after_chown() {
	and public; and backup; echo bad > app.conf; chown -R 1000:1000 .
	gov restore --from "$b" "$d"; must 0 reads no_writer
}
h_from_keep() {
	and public; setfattr -n gov.keep -v 90d .; and backup; setfattr -x gov.keep .
	echo bad > app.conf
	kept() { getfattr -n gov.keep . >&2 || echo 'gov.keep not restored'; }
	gov restore --from "$b" "$d"; must 0 reads kept
}

# ---- a team's directory ----
h_team_vim() {
	needs vim --version; and team
	bob vim -u NONE -es -c 'set nocp writebackup' -c '%s/good/bad/' -c wq app.conf
	anna gov restore app.conf; must 0 reads team_writes
}
h_team_sed() {
	and team; bob sed -i s/good/bad/ app.conf; anna gov restore app.conf
	must 0 reads team_writes
}
h_team_sed_author_to() {
	and team; bob sed -i s/good/bad/ app.conf; bob gov restore --to "$rev" "$d"
	must 0 reads team_writes
}
h_team_sed_root_to() {
	and team; bob sed -i s/good/bad/ app.conf
	gov restore --to "$rev" "$d"; must 0 reads team_writes
}
h_team_sed_twice() {
	and team; bob sed -i s/good/bad/ app.conf
	gov restore --to "$rev" "$d"
	gov restore --to "$rev" "$d"; must 0 reads team_writes
}
h_team_grant_since() {
	and team; echo bad > app.conf; gov access grant 2010 read "$d"
	gov restore --to "$rev" "$d"; must 1 reads runs granted
}
h_team_grant_since_twice() {
	and team; echo bad > app.conf; gov access grant 2010 read "$d"
	gov restore --to "$rev" "$d"
	gov restore --to "$rev" "$d"; must '[01]' reads granted
}
h_team_grant_since_member() {
	and team; echo bad > app.conf; gov access grant 2010 read "$d"
	bob gov restore --to "$rev" "$d"; must 0 reads granted
}
h_team_grant_since_owner() {
	and team; echo bad > app.conf; gov access grant 2010 read "$d"
	anna gov restore --to "$rev" "$d"; must 0 reads granted
}
h_team_grant_since_from() {
	and team; and backup; echo bad > app.conf; gov access grant 2010 read "$d"
	gov restore --from "$b" "$d"; must '[01]' reads granted
}
h_team_revoke_since() {
	and team; gov access grant 2010 read "$d"; mark; echo bad > app.conf
	gov access revoke 2010 "$d"
	gov restore --to "$rev" "$d"; may_fail shut_out reads
}
h_team_undo_grant() {
	and team; gov access grant 2010 read "$d"
	gov restore "$d"; must 0 reads shut_out
}
h_team_undo_revoke() {
	and team; gov access revoke 33 "$d"
	gov restore "$d"; may_fail shut_out reads
}
h_team_wrong_grant_and_edit() {
	and team; gov access grant 2010 read "$d"; echo bad > app.conf
	gov restore --with-access --to "$rev" "$d"; must 0 reads shut_out
}
h_team_wrong_grant_to() {
	and team; gov access grant 2010 read "$d"; echo bad > app.conf
	gov restore --to "$rev" "$d"; may_fail reads shut_out
}
h_team_install_d_again() {
	and team; install -d -m 700 "$d"; echo bad > app.conf
	gov restore --to "$rev" "$d"; may_fail shut_out reads team_writes
}
h_team_mv_from_tmp() {
	and team; echo bad > "$t/f"; mv "$t/f" app.conf
	gov restore --to "$rev" "$d"; may_fail shut_out reads team_writes
}
h_team_cp_p() {
	and team; echo bad > "$t/w/app.conf"; cp -p "$t/w/app.conf" app.conf
	gov restore --to "$rev" "$d"; may_fail shut_out reads team_writes
}
h_team_cp_p_undo() {
	and team; echo bad > "$t/w/app.conf"; cp -p "$t/w/app.conf" app.conf
	gov restore app.conf; must 0 reads team_writes
}
h_team_rsync() {
	needs rsync --version; and team; echo worse > "$t/w/app.conf"; rsync -a "$t/w/" .
	gov restore --to "$rev" "$d"; may_fail shut_out reads team_writes
}
h_team_rm_member() {
	and team; bob rm app.conf run.sh; bob gov undelete app.conf run.sh
	must 0 reads runs team_writes
}
h_team_rm_r() {
	and team; cd /; rm -r "$d"; gov undelete "$d"; must 0 reads runs team_writes shut_out
}
h_team_rm_then_grant() {
	and team; rm app.conf; gov access grant 2010 read "$d"; gov undelete app.conf
	must 0 reads granted
}
h_team_sed_rm_to() {
	and team; bob sed -i s/good/bad/ app.conf; bob rm app.conf
	gov restore --to "$rev" "$d"; must 0 reads team_writes
}
h_team_offboard_rm_r() {
	and team; gov access grant 2010 read "$d"; mark; gov access revoke 2010 "$d"; cd /
	rm -r "$d"
	gov restore --to "$rev" "$d"; may_fail shut_out reads
}
h_console() {
	and console; and api "files/config/$name/app.conf" -X PUT --data-binary bad
	api restore -H 'Content-Type: application/json' \
	    -d "{\"paths\":[{\"path\":\"config/$name/app.conf\",\"to\":$rev}]}"
	must 0 reads team_writes
}

# ---- the CI account's directory ----
h_ci_apply() {
	and deployer; echo bad > "$t/w/app.conf"; chmod -x "$t/w/run.sh"
	and ci apply --delete w "config/$name"; ci restore --to "$rev" "config/$name"
	must 0 reads runs
}
h_ci_apply_root_undoes() {
	and deployer; echo bad > "$t/w/app.conf"; rm "$t/w/run.sh"
	and ci apply --delete w "config/$name"; gov sync
	gov restore "$d"; must 0 reads runs
}
h_ci_hotfix() {
	and deployer; echo bad > new; mv new run.sh
	gov restore --to "$rev" "$d"; s=$?
	ci_deploys() {
		chmod -x "$t/w/run.sh"
		ci apply --delete w "config/$name" >&2 || echo 'CI cannot deploy'
	}
	(exit $s); may_fail no_writer runs ci_deploys
}

# ---- approval ----
h_approval() {
	and approval; echo bad > "$t/f"; and approved bob gov put app.conf < "$t/f"
	approved anna gov restore --to "$rev" "$d"; must 0 reads team_writes
}
h_approval_undo() {
	and approval; echo bad > "$t/f"; and approved bob gov put app.conf < "$t/f"
	gov restore --break-glass -m INC-8 app.conf; must 0 reads team_writes
}
h_approval_grant_since() {
	and approval; echo bad > "$t/f"; and approved bob gov put app.conf < "$t/f"
	and gov access grant --break-glass -m new 2010 read "$d"
	approved anna gov restore --to "$rev" "$d"; must '[01]' reads granted
}

# ---- secrets ----
h_key_rotated() {
	and secret; echo key2 | install -m 600 -o 33 /dev/stdin key
	gov restore --to "$rev" "$d"; must 0 key_back key_private
}
h_key_rotated_no_owner() {
	and secret; echo key2 | install -m 600 /dev/stdin key
	gov restore key; must 0 key_back key_private
}
h_key_rotated_no_mode() {
	and secret; echo key2 | install -m 644 -o 33 /dev/stdin key
	gov restore --to "$rev" "$d"; must 0 key_back key_private
}
h_key_of_root_replaced() {
	and team; echo key1 | install -m 600 /dev/stdin key; mark; echo key2 > new; mv new key
	echo bad > app.conf
	gov restore --to "$rev" "$d"; must 0 reads key_private
}
h_key_of_root_replaced_by_member() {
	and team; echo key1 | install -m 600 /dev/stdin key; mark
	bob sh -c 'echo key2 > new; mv -f new key'; echo bad > app.conf
	gov restore --to "$rev" "$d"; may_fail key_private reads
}
h_key_replaced() {
	and secret; echo key2 > new; mv new key
	gov restore --to "$rev" "$d"; may_fail key_private key_back
}
h_key_deleted() { and secret; rm key; gov undelete key; must 0 key_back key_private; }

# ---- gateways ----
h_zookeeper() {
	needs python3 -c 'import kazoo'; install -d -m 700 "$top/zk"; and door zookeeper
	d=$top/zk/$name
	and zk "z.create('/$name/v/0', b'good', makepath=True); z.create('/$name/active', b'0')"
	mark
	and zk "z.create('/$name/v/1', b'bad'); z.set('/$name/active', b'1')"
	and zk "z.delete('/$name/v/0')"
	gov restore --to "$rev" "$d" &&
	    zk "assert z.get('/$name/v/' + z.get('/$name/active')[0].decode())[0] == b'good'"
	must 0
}
h_zookeeper_deleteall() {
	needs python3 -c 'import kazoo'; and door zookeeper; d=$top/zk/$name
	and zk "z.create('/$name/a/b', b'good', makepath=True); z.delete('/$name', recursive=True)"
	gov undelete "$d" && zk "assert z.get('/$name/a/b')[0] == b'good'"; must 0
}
h_zookeeper_wrong_acl() {
	needs python3 -c 'import kazoo'; and door zookeeper; d=$top/zk/$name
	and zk "z.create('/$name', b'good')"; mark
	and zk "z.set('/$name', b'bad')"
	and zk "from kazoo.security import *; z.set_acls('/$name', READ_ACL_UNSAFE)"
	writable() { zk "z.set('/$name', b'x')" || echo 'client cannot write'; }
	gov restore --to "$rev" "$d"; may_fail true writable
}
h_nacos() {
	and door nacos; and nacos -d content=good; and nacos -d content=bad
	gov restore "$top/nacos/config/public/G/$name" && [ "$(nacos)" = good ]; must 0
}

for name in $(grep -o '^h_[A-Za-z0-9_]*' "$0" | cut -c 3- | grep -E "${ONLY:-.}"); do
	n=$((n + 1)) d=$top/config/$name
	result=$(export GOV_STATE=$cluster/1/state; "h_$name" 3>&1 > "$t/log" 2>&1)
	echo "$name: $result"
	[ -z "$VERBOSE" ] || sed 's/^/        /' "$t/log"
done
