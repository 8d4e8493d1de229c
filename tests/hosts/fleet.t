#!/usr/bin/env bash
# All disposable hosts are replaced, by clean stops and kills, under a partition, reloaders, steps
# and rollouts.  No command fails, and no operator acts.  fleet_long.t does this with 20 hosts.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/hosts/fleet.sh"
size=${FLEET_SIZE:-4} wave_size=${FLEET_WAVE:-2}
echo "# seed $GOV_SEED"
fleet_up
cluster partitions
for i in 1 2 3; do
	label $i web
	start_services $i
done
works 'the partition is created' partition create team --hosts web --timeout 5m

next=4 old=() running=(1 2 3)
has_joined() { field_is team ".hosts[] | select(.host == \"a$1\") | .state + .problem" up; }
scale_out() {
	local i first=$next
	for ((; next < first + $1; next++)); do
		add_node $next
		start_services $next
		running+=("$next")
	done
	for ((i = first; i < next; i++)); do wait_for 12 has_joined $i; done
}
# Each wave has both kinds of departure; the seed chooses the hosts.
scale_in() {
	local n idx victim
	for ((n = 0; n < wave_size; n++)); do
		idx=$((RANDOM % ${#old[@]}))
		victim=${old[idx]}
		old=("${old[@]:0:idx}" "${old[@]:idx+1}")
		mapfile -t running < <(printf '%s\n' "${running[@]}" | grep -vx "$victim")
		if ((n % 2 == 0)); then kill_node "$victim"; else stop_node "$victim"; fi
	done
}
everywhere() { for i in "${running[@]}"; do cat "$DIR/$i/$1"; done | sort -u; }
voters() {
	gov members --json --mount "$(host 1)/team" |
	    jq -r '[.hosts[] | select(.part != "observer") | .host] | sort | join(" ")'
}

scale_out "$size"
old=("${running[@]:3}")
for ((wave = 1, early = RANDOM % 2; ${#old[@]} > 0; wave++, early = !early)); do
	echo $wave > "$tmp/site"
	((early == 0)) || scale_in
	gov rollout "$(host 2)/config/web/site" "$tmp/site" --rings 50%,all --wait 2s \
	    &> "$tmp/rollout" &
	rollout=$!
	if ((early == 0)); then
		wait_for 9 grep -q 'to ring 50%' "$tmp/rollout"
		scale_in
	fi
	works "wave $wave: health is OK as the hosts go" health
	ok "wave $wave: the partition accepts writes" gov put "$(host 3)/team/config/wave" <<< $wave
	works "wave $wave: a step finishes" step --hosts web --batch $((wave % 2 ? 99 : 2)) \
	    --timeout 3m "wave-$wave" -- run "echo $wave > $DIR/\$NODE/step"
	is "$(everywhere step)" $wave "wave $wave: on every running host"
	ok "wave $wave: the rollout finishes" wait $rollout
	[ "$tap_failed" = 0 ] || diag "$(cat "$tmp/rollout")"
	works "wave $wave: the reloaders have loaded it" sync --loaded "$(host 1)/config/web" -w 3m
	is "$(everywhere loaded)" $wave "wave $wave: on every running host"
	works "wave $wave: all hosts are in sync" sync --all -w 3m
	works "wave $wave: health is OK without them" health
	ok "wave $wave: and so is the partition's" gov health "$(host 1)/team" > /dev/null
	scale_out "$wave_size"
	is "$(voters)" 'h1 h2 h3' "wave $wave: only permanent hosts vote in the partition"
done
for i in "${running[@]}"; do
	is "$(gov cat --strict "$(host "$i")/team/config/wave")" $((wave - 1)) "host $i has it"
done
works 'the partition is deleted without the departed hosts' partition delete -y team --timeout 5m
said '*disposable and offline*: a*' 'which are named'
show_agents
done_testing
