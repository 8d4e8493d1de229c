# table.awk: rows, then figures ("figure column value"); prints the rows that have any.
# Medians over the rounds; of the hosts' memory and of *_longest, the largest.
# A *_count is the number of rounds.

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

# Of two figures the better one; -1: there is none.
function better(x, y) {
	if (x < 0 || y < 0)
		return x < 0 ? y : x
	return (larger ? x > y : x < y) ? x : y
}

# The best of several figures of one column.
function best(figures, column,    n, f, i, ret) {
	ret = -1
	n = split(figures, f, ",")
	for (i = 1; i <= n; i++)
		if ((f[i] " " column) in count)
			ret = better(ret, median(f[i] " " column))
	return ret
}

function show(x) {
	if (x < 0)
		return "-"
	return sprintf(x < 10 ? "%.2f" : x < 1000 ? "%.1f" : "%.0f", x)
}

function ratio(x, y) { return x < 0 || y <= 0 ? "-" : sprintf("%.2f", x / y) }

# What a row should reach, and whether it does.
function target(text, g,    t, of, ret) {
	if (split(text, t, " ") == 0)
		return ""
	of = t[2] == "" ? 1 : is[t[2]]
	ret = (larger ? ">= " : "<= ") text
	if (g < 0 || of <= 0)
		return ret
	ret = ret ((larger ? g >= t[1] * of : g <= t[1] * of) ? ": yes" : ": NO")
	return t[2] == "" ? ret : ret ", " ratio(g, of)
}

FNR == 1 { file++ }
/^#/ { next }
file == 1 { row[++n_rows] = $0; next }
{ value[$1 " " $2, ++count[$1 " " $2]] = $3 }

END {
	printf "\n%-44s%9s%9s%10s%9s%7s%7s  %s\n", "", "govfs", "etcd", "ZooKeeper", "raw",
	    "/peer", "/raw", "target"
	for (r = 1; r <= n_rows; r++) {
		split(row[r], f, "|")
		sub(/^\./, " ", f[1])
		larger = (f[5] == ">")
		g = best(f[2], "govfs")
		is["etcd"] = best(f[3], "etcd")
		is["zk"] = best(f[3], "zk")
		is["peer"] = better(is["etcd"], is["zk"])
		is["raw"] = best(f[4], "raw")
		if (g >= 0 || is["peer"] >= 0)
			printf "%-44s%9s%9s%10s%9s%7s%7s  %s\n", f[1], show(g),
			    show(is["etcd"]), show(is["zk"]), show(is["raw"]),
			    ratio(g, is["peer"]), ratio(g, is["raw"]), target(f[6], g)
	}
	for (key in count)
		if (key ~ /_errors/)
			printf "%s: up to %d calls failed\n", key, median(key)
}
