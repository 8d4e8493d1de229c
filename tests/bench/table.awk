# table.awk: rows, then figures ("figure column value round"); prints the rows that have any.
# Medians over the rounds; of the hosts' memory and of *_longest, the largest.
# A *_count is the number of rounds.
# With -v check=1, it prints "figure column" for both sides of each ratio that needs more rounds,
# and fails if there is one.

BEGIN { MAX_ERROR = 0.05 }

function median(key,    n, v, i, j, t) {
	n = count[key]
	for (i = 1; i <= n; i++)
		v[i] = value[key, i]
	for (i = 2; i <= n; i++)
		for (j = i; j > 1 && v[j - 1] > v[j]; j--) {
			t = v[j]; v[j] = v[j - 1]; v[j - 1] = t
		}
	if (key ~ /_count /)
		return n
	if (key ~ /^rss|_longest /)
		return v[n]
	return n % 2 ? v[(n + 1) / 2] : (v[n / 2] + v[n / 2 + 1]) / 2
}

# Of two keys, the one with the better median; "": there is none.
function better(x, y) {
	if (x == "" || y == "")
		return x y
	return (larger ? median(x) > median(y) : median(x) < median(y)) ? x : y
}

# The key of the best of several figures of one column.
function best(figures, column,    n, f, i, ret) {
	ret = ""
	n = split(figures, f, ",")
	for (i = 1; i <= n; i++)
		if ((f[i] " " column) in count)
			ret = better(ret, f[i] " " column)
	return ret
}

function show(key,    x) {
	if (key == "")
		return "-"
	x = median(key)
	return sprintf(x < 10 ? "%.2f" : x < 1000 ? "%.1f" : "%.0f", x)
}

# The geometric mean of the rounds' ratios, which cancels the drift of the machine.  Sets `error' to
# two standard errors, as a fraction.  Figures without rounds get the plain ratio, and -1.
function ratio(x, y,    r, n, d, sum, squares) {
	error = -1
	for (r = 1; r <= n_rounds; r++) {
		if (of_round[x, r] > 0 && of_round[y, r] > 0) {
			d = log(of_round[x, r] / of_round[y, r])
			n++; sum += d; squares += d * d
		}
	}
	if (n < 2 || x ~ /^rss|_(longest|count) /)
		return median(x) / median(y)
	d = squares - sum * sum / n
	error = d > 0 ? 2 * sqrt(d / (n - 1) / n) : 0
	return exp(sum / n)
}

function has_ratio(x, y) { return x != "" && y != "" && median(y) > 0 }

# Tail latencies and failover pauses vary too much to wait for them.
function show_ratio(x, y,    text) {
	if (!has_ratio(x, y))
		return "-"
	text = sprintf("%.2f", ratio(x, y))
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
	got = t[2] == "" ? median(g) : ratio(g, is[t[2]])
	ret = ret ((larger ? got >= t[1] : got <= t[1]) ? ": yes" : ": NO")
	return t[2] == "" ? ret : sprintf("%s, %.2f", ret, got)
}

FNR == 1 { file++ }
/^#/ { next }
file == 1 { row[++n_rows] = $0; next }
{ value[$1 " " $2, ++count[$1 " " $2]] = of_round[$1 " " $2, $4] = $3 }
$4 > n_rounds { n_rounds = $4 }

END {
	format = "%-44s%9s%9s%10s%9s%13s%13s  %s\n"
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
