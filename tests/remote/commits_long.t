#!/usr/bin/env bash
# Pushes random git commits, good and bad, through the workflow of "Deploy from git" to three nginx
# servers.  Each included file adds a response header, so a reply shows what a server has loaded.
# shellcheck disable=SC2154,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/remote/workflow.sh"
need git inotifywait
RANDOM=${GOV_SEED:-1}
diag "seed ${GOV_SEED:-1}"
shopt -s nullglob
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test
work=$tmp/git/app serial=0

# ---- Changes.  They run in this shell, because a subshell would reseed RANDOM. ----
write() { rm -f "$1" && echo "${2:-add_header X-Part $((++serial));}" > "$1"; }
# Sets `path' to a name that nginx includes.
pick_path() {
	local dir=$work/d$((RANDOM % 3))
	mkdir -p "$dir"
	path=$dir/$((RANDOM % 3)).conf
}
pick_existing() {
	local all=("$work"/d*/*.conf)
	if [ ${#all[@]} = 0 ]; then good_write; else path=${all[RANDOM % ${#all[@]}]}; fi
}
good_write() { pick_path && write "$path"; }
good_edit() { write "$work/part$((RANDOM % 2))"; }
good_delete() { pick_existing && rm "$path"; }
good_rename() { pick_existing && mv "$path" moved && pick_path && mv moved "$path"; }
good_link() { pick_path && ln -sfn "../part$((RANDOM % 2))" "$path"; }
good_chmod() { pick_existing && if [ -x "$path" ]; then chmod -x "$path"; else chmod +x "$path"; fi; }
good_rmdir() { pick_existing && rm -r "${path%/*}"; }
bad_typo() { pick_path && write "$path" 'lisen 80;'; }
bad_answer() { pick_path && write "$path" 'return 500;'; }
bad_link() { pick_path && ln -sfn nowhere "$path"; }
bad_delete() { rm "$work/part0"; }
bad_json() { write "$work/limits.json" '{'; }
good=(write write write edit delete rename link chmod rmdir) bad=(typo answer link delete json)
declare -A causes=([answer]='health check' [json]=limits.json)

check_out() { rm -r repo/app && git -C git -c tar.umask=022 archive HEAD app | tar -x -C repo; }
commit() { git -C git add -A && git -C git commit -q --allow-empty -m "$1" && check_out; }

# ---- Observations ----
files_of() {
	env -C "$1" find . -printf '%p %y %l\n' -type f -exec cksum {} + -perm -100 -print | sort
}
expected() { cat repo/app/part0 repo/app/d*/*.conf | grep -o '[0-9]*' | sort; files_of repo/app; }
served() {
	curl -q -sfI --unix-socket "site$1/socket" http://localhost/ |
	    sed -n 's/^X-Part: \([0-9]*\).*/\1/p' | sort
	files_of "site$1/app"
}
all_serve() { is "$(for i in 1 2 3; do diff <(expected) <(served $i); done)" '' "$1"; }
watch_others() {
	: > watching
	inotifywait -mr -e create,delete,move,modify,attrib site{2,3}/app/ > events 2> watching &
	watcher=$!
	wait_for 10 grep -q established watching
	attempts=$(cat site{2,3}/log)
}

git init -q -b main git
mkdir "$work"
echo 'server { listen unix:socket; include app/part0; include app/d*/*.conf; return 200; }' \
    > "$work/site.conf"
write "$work/part0"
write "$work/part1"
commit first
ok 'the first commit is deployed' deploy

for ((n = 1; n <= ${COMMITS:-50} && tap_failed == 0; n++)); do
	title="commit $n:"
	for ((k = RANDOM % 4; k >= 0; k--)); do
		kind=${good[RANDOM % ${#good[@]}]}
		title+=" $kind"
		"good_$kind"
	done
	if ((RANDOM % 3 != 0)); then
		commit "$title"
		ok "$title" deploy
		all_serve 'all hosts serve it when the job ends'
		continue
	fi
	kind=${bad[RANDOM % ${#bad[@]}]}
	"bad_$kind"
	commit "$title"
	watch_others
	job deploy push "$deploy_token"
	like "$?: $(cat job)" "1: *${causes[$kind]:-a service on h1 failed}*" "$title, and a bad $kind"
	loaded app
	stop "$watcher"
	is "$(cat events site{2,3}/log)" "$attempts" 'no host beyond the canary has seen it'
	git -C git reset -q --hard HEAD^
	check_out
	all_serve 'all hosts serve the previous commit'
done
reloaders_done
