#!/usr/bin/env bash
# A checkpoint on its way over a slow link, which takes a while: what has come stays,
# whatever breaks meanwhile, and what came damaged comes again.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/net.sh"
need_mounts
need tc
net_up 3

FILES=24
status() { timeout 5 gov status --state "$(state "$1")" 2> /dev/null; }
leader() { # among hosts 1 and 2
	local i
	for i in 1 2; do
		status "$i" | grep -q "is leader" && echo "$i" && return
	done
	return 1
}
percent() { status 3 | sed -n 's/^catching up \([0-9]*\) %.*/\1/p'; }
got() { [ "$(percent)" -ge "$1" ]; }
log_has() { grep -q "$2" "$DIR/$1/log"; }
link() { ip -n "$NET-sw" link set p3 "$1"; }
rate() { # RATE: to host 3
	tc -n "$NET-sw" qdisc replace dev p3 root tbf rate "$1" burst 32kb latency 200ms
}
fill() { # WHAT
	local n
	for n in $(seq "$FILES"); do
		head -c 1000000 /dev/urandom > "$(host 1)/config/$1$n" || return 1
	done
}
newest() { # checkpoint of HOST
	find "$(state "$1")/checkpoints" -name '????????????????' -printf '%f\n' |
	    sort | tail -n 1
}
# Both others have the same one, if nobody has changed anything meanwhile.
checkpoint() {
	gov checkpoint --state "$(state 1)" > /dev/null &&
	    gov checkpoint --state "$(state 2)" > /dev/null &&
	    [ "$(newest 1)" = "$(newest 2)" ]
}
# Host 3 misses what is in nobody's log by then.
away() { # WHAT
	local i
	cluster kill 3
	umount -l "$(host 3)" 2> /dev/null
	fill "$1" || return 1
	for i in 1 2; do
		echo "$i" > "$(host 1)/config/$1.again"
		wait_for 10 same 1 2 && wait_for 10 checkpoint || return 1
	done
	echo over > "$(host 1)/config/$1.again"
}

patient_up 3
mkdir -p "$(host 1)/config"

# ---- the link, and this host ----
ok "a host is away for long" away a
rate 8mbit # 24 s for all of it, unless it is let go
cluster start 3 &
ok "the others' checkpoint comes" wait_for 20 got 10
is "$(status 3 | grep -c "^lagging")" 1 "O10: it says that it is lagging"
link down
before=$(percent)
result $((before >= 10 && before < 100 ? 0 : 1)) "the link breaks at $before %"
link up
ok "and it goes on there" wait_for 20 got $((before + 10))
fault 3 net_flip 1
ok "what came damaged comes again" wait_for 10 log_has 3 "arrived damaged"
before=$(percent)
cluster kill 3
umount -l "$(host 3)" 2> /dev/null
: > "$DIR/3/log"
result $((before < 100 ? 0 : 1)) "its daemon dies at $before %"
cluster start 3 &
ok "the next one finds that" wait_for 20 log_has 3 "resuming the checkpoint transfer"
have=$(sed -n 's/.*transfer at \([0-9]*\) %.*/\1/p' "$DIR/3/log")
result $((have > before - 10 ? 0 : 1)) "... $have %"
rate 1gbit
ok "all of it arrives" wait_for 30 same 1 2 3
nok "and nothing of that twice" log_has 3 "restarting the transfer"
nok "what is not needed is removed" test -e "$(state 3)/checkpoints/incoming"

# ---- who has it ----
ok "a host is away again" away b
rate 8mbit
cluster start 3 &
ok "one of them sends it" wait_for 20 got 20
first=$(leader)
cluster kill "$first"
ok "he dies, and the other one leads" wait_for 30 leader > /dev/null
ok "and goes on where he was" wait_for 10 got 22
rate 1gbit
cluster start "$first"
ok "all of it arrives" wait_for 30 same 1 2 3
nok "and nothing of that twice" log_has 3 "restarting the transfer"

ok "a host is away once more" away c
first=$(leader)
printf rotten | dd of="$(state "$first")/checkpoints/$(newest "$first")" bs=1 \
    seek=9000000 conv=notrunc 2> /dev/null
cluster start 3 &
ok "a checkpoint that rots on its disk" wait_for 20 log_has 3 "is damaged at byte"
ok "comes from another host, where it is damaged" wait_for 30 same 1 2 3
nok "and the rest of it once" log_has 3 "restarting the transfer"

ok "and a last time" away d
for i in 1 2; do
	printf rotten | dd of="$(state "$i")/checkpoints/$(newest "$i")" bs=1 \
	    seek=9000000 conv=notrunc 2> /dev/null
done
cluster start 3 &
ok "one that has rotted at one place on all disks" wait_for 20 log_has 3 \
    "no host has an intact checkpoint"
ok "is made anew, and comes" wait_for 60 same 1 2 3
done_testing
