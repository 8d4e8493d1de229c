#!/usr/bin/env bash
# F6, O3: the same script on every host at once, as boot, cron and configuration
# management run it.  Nobody is told of the others, and nobody may need to be.
# In the first round of a script, the replay is held, so each host loses its races.  The other
# rounds draw random races, with a short delay.
# shellcheck disable=SC2016
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need git rsync tar
need_mounts
patient_up 3
mkdir -p "$tmp/tree/sub/deep"
for i in 1 2 3 4 5; do
	echo "$i" > "$tmp/tree/$i"
	echo "$i" > "$tmp/tree/sub/deep/$i"
done
tar -C "$tmp" -cf "$tmp/tree.tar" tree
git -c init.defaultBranch=main init -q "$tmp/repo"
cp -r "$tmp/tree" "$tmp/repo"
git -C "$tmp/repo" add .
git -C "$tmp/repo" -c user.name=t -c user.email=t@t commit -qm all
export tmp

# once SCRIPT [held]: in one new directory, $D of mount $M, by host $I of three, each in
# a shell of its own that starts when the others do
mkfifo "$tmp/gate"
exec {gate}<> "$tmp/gate"
once() {
	local i pids=() status=0 dir
	[ "$((n_rounds % 50))" != 0 ] || some_dirs || return 1
	n_rounds=$((n_rounds + 1))
	dir=config/$batch/$((n_rounds % 50))
	for i in 1 2 3; do
		[ -z "${2:-}" ] || { sync_host "$(host $i)" && lag $i; } || return 1
		M=$DIR/$i/gov D=$DIR/$i/gov/$dir I=$i N=$n_rounds \
		    sh -euc "read -r go; $1" <&"$gate" 2> "$tmp/err.$i" &
		pids+=($!)
	done
	printf '\n\n\n' >&"$gate"
	for i in ${2:+1 2 3}; do
		wait_for 5 waits_or_has_ended "$i" "${pids[i - 1]}"
		end_lag "$i"
	done
	for i in 1 2 3; do
		wait "${pids[i - 1]}" && continue
		diag "host $i: $(cat "$tmp/err.$i")"
		status=1
	done
	return $status
}
n_rounds=0 batch=0
some_dirs() {
	sync_host "$(host 1)" # which shows late what is to be removed
	rm -rf "$(host 1)/config/$batch"
	batch=$((batch + 1))
	mkdir "$(host 1)/config/$batch" "$(host 1)/config/$batch"/{0..49}
	sync_host "$(host 2)" && sync_host "$(host 3)"
}
delay_all() { for i in 1 2 3; do fault $i replay_delay_ms "$1"; done; }
together() { # SCRIPT
	ok "held: $1" once "$1" held
	delay_all 20
	ok "together: $1" habit once "$1"
	delay_all 0
}

together 'mkdir -p "$D/app/up" && echo up > "$D/app/up/$I" && test -s "$D/app/up/$I"'
together 'mkdir -p "$M/new.$N/up" && test -d "$M/new.$N/up"'
together 'mkdir "$D/app" 2>/dev/null || :; echo up > "$D/app/$I"'
together 'mkdir "$D/app" 2>/dev/null || test -d "$D/app"'
together 'install -d -m 750 "$D/a/b/c" && cp "$tmp/tree/1" "$D/a/b/c/$I"'
together 'cd "$D"; mkdir -p app/log app/run; touch app/log/$I app/run/$I'
together 'ln -s rel "$D/current" 2>/dev/null || test "$(readlink "$D/current")" = rel'
together 'ln -sfn rel-$I "$D/current"; readlink "$D/current" | grep -q rel-'
together 'echo x > "$D/made"; test "$(cat "$D/made")" = x'
together 'touch "$D/stamp"; test -e "$D/stamp"'
together 'echo $I > "$D/new.$I"; mv "$D/new.$I" "$D/conf"; test -s "$D/conf"'
together 'echo $I > "$D/new.$I"; ln "$D/new.$I" "$D/lock" 2>/dev/null || test -s "$D/lock"'
together 'set -C; echo $I > "$D/lock" || test -e "$D/lock"'
together 'echo $I | tee -a "$D/log" > /dev/null; grep -qx $I "$D/log"'
together 'mkdir -p "$D/etc"; cp -r "$tmp/tree" "$D/etc/$I"; diff -r "$tmp/tree" "$D/etc/$I"'
together 'mkdir -p "$D/tree"; rsync -a "$tmp/tree/" "$D/tree"; cmp "$tmp/tree/5" "$D/tree/5"'
together 'tar -C "$D" --overwrite -xf "$tmp/tree.tar"; diff -r "$tmp/tree" "$D/tree"'
together 'git clone -q "$tmp/repo" "$D/$I"; diff -r "$tmp/tree" "$D/$I/tree"'
done_testing
