#!/usr/bin/env bash
# O9: all hosts of a fleet reload at once, again and again, under writes.  The upgrade from the
# last release comes first, one host at a time.  RELOAD_HOSTS and RELOAD_ROUNDS set the size.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock inotifywait python3
need_release
make_tmp
mapfile -t hosts < <(seq "${RELOAD_HOSTS:-20}")
new=$GOVFSD GOVFSD=$tmp/govfsd
cp "$release/govfsd" "$GOVFSD"
patient_up 3
for _ in "${hosts[@]:3}"; do cluster add observer > /dev/null || bail_out 'no observer joins'; done
mkdir "$(host 1)/config/churn"

for i in "${hosts[@]}"; do
	sync_host "$(host "$i")"
	flock --no-fork "$(host "$i")/locks/host$i" sleep 9000 &
	inotifywait -m -e create --format %f "$(host "$i")/config/churn" > "$tmp/events$i" \
	    2> "$tmp/watching$i" &
	wait_for 10 grep -qs established "$tmp/watching$i"
	wait_for 10 grep -qs held "$(host 1)/.gov/locks/host$i"
done

churn() { # I
	python3 - "$(host "$1")/config/churn" "$1" "$tmp" >> "$tmp/made$1" 2>> "$tmp/errors" <<-'PY'
	import itertools, os, sys, time
	directory, host, tmp = sys.argv[1:]
	for n in itertools.takewhile(lambda _: not os.path.exists(tmp + '/stop'), itertools.count()):
	    os.mkdir(f'{directory}/{host}.{n}')
	    os.rmdir(f'{directory}/{host}.{n}')
	    print(f'{host}.{n}')
	    time.sleep(0.005)
	PY
}
n_made() { cat "$tmp"/made* | wc -l; }
has_made() { [ "$(n_made)" -ge "$1" ]; }
n_checkpoints() { cat "$DIR"/*/log | grep -c 'installed a checkpoint'; }
reload_all() {
	local i reloads=() status=0
	for i in "${hosts[@]}"; do
		cluster restart "$i" &
		reloads+=($!)
	done
	for i in "${reloads[@]}"; do wait "$i" || status=1; done
	return $status
}

checkpoints_at_join=$(n_checkpoints)
writers=()
for i in 1 "${hosts[@]: -2}"; do
	: > "$tmp/made$i"
	churn "$i" &
	writers+=($!)
done
cp --remove-destination "$new" "$GOVFSD"
for i in "${hosts[@]}"; do cluster restart "$i" || bail_out "host $i does not upgrade"; done
for ((round = 0; round < ${RELOAD_ROUNDS:-25}; round++)); do
	wait_for 6 has_made $(($(n_made) + 30)) || break
	reload_all || break
done
touch "$tmp/stop"
wait "${writers[@]}"
is "$round" "${RELOAD_ROUNDS:-25}" "all ${#hosts[@]} hosts reload in each round"
is "$(< "$tmp/errors")" '' "O9: none of $(n_made) writes fails"
is "$(n_checkpoints)" "$checkpoints_at_join" 'O9: no host needs a checkpoint'

sort "$tmp"/made* > "$tmp/expected"
has_all_events() { sort "$tmp/events$1" | cmp -s - "$tmp/expected"; }
incomplete='' unlocked=''
for i in "${hosts[@]}"; do
	poll_for 2 has_all_events "$i" || incomplete+=" $i"
	! flock -n "$(host 1)/locks/host$i" true || unlocked+=" $i"
done
is "$incomplete" '' 'O9: every watcher gets each event once'
is "$unlocked" '' 'O9: every host keeps its lock'
ok 'all hosts have the same state' wait_for 10 same "${hosts[@]}"
done_testing
