# table.awk, after figures.awk: prints the medians of the rows that have any figure.
# With -v check=1, it prints "figure column" for both sides of each ratio that needs more rounds,
# and fails if there is one.

BEGIN { MAX_ERROR = 0.05 }

function show(key,    x) {
	if (key == "")
		return "-"
	x = median(key)
	return sprintf(x < 10 ? "%.2f" : x < 1000 ? "%.1f" : "%.0f", x)
}

# Tail latencies and failover pauses vary too much to wait for them.
function show_ratio(x, y,    ratio, text) {
	if (!has_ratio(x, y))
		return "-"
	ratio = mean(x, y)
	text = sprintf("%s%.2f", is_equal(ratio) ? "equal " : "", ratio)
	if (error > MAX_ERROR && x !~ /_(p99|gap) /) {
		n_uncertain++
		if (check)
			print x "\n" y
	}
	return error < 0 ? text : sprintf("%s +-%.0f%%", text, 100 * error)
}

# What a row should reach, and whether it does.
function target(text, g,    t, got, ret) {
	if (split(text, t, " ") == 0)
		return ""
	ret = (larger ? ">= " : "<= ") text
	if (g == "" || (t[2] != "" && !has_ratio(g, is[t[2]])))
		return ret
	got = t[2] == "" ? median(g) : mean(g, is[t[2]])
	ret = ret ((larger ? got >= t[1] : got <= t[1]) ? ": yes" : ": NO")
	return t[2] == "" ? ret : sprintf("%s, %.2f", ret, got)
}

END {
	format = "%-44s%9s%9s%10s%9s%20s%18s  %s\n"
	out = sprintf("\n" format, "", "govfs", "etcd", "ZooKeeper", "raw", "/peer", "/raw", "target")
	for (r = 1; r <= n_rows; r++) {
		split(row[r], f, "|")
		sub(/^\./, " ", f[1])
		larger = (f[5] == ">")
		g = best(f[2], "govfs")
		is["etcd"] = best(f[3], "etcd")
		is["zk"] = best(f[3], "zk")
		is["peer"] = better(is["etcd"], is["zk"])
		is["raw"] = best(f[4], "raw")
		if (g != "" || is["peer"] != "")
			out = out sprintf(format, f[1], show(g), show(is["etcd"]), show(is["zk"]),
			    show(is["raw"]), show_ratio(g, is["peer"]), show_ratio(g, is["raw"]),
			    target(f[6], g))
	}
	if (check)
		exit (n_uncertain > 0)
	printf "%s", out
	if (n_uncertain > 0)
		printf "ratios with an error above %d%%: %d; raise MAX_ROUNDS\n", 100 * MAX_ERROR,
		    n_uncertain
	for (key in count)
		if (key ~ /_errors/)
			printf "%s: up to %d calls failed\n", key, median(key)
}
