# figures.awk: the statistics of table.awk and markdown.awk.  It reads a file of rows into `row',
# and then lines of "figure column value round".  A key is "figure column".

# The median over the rounds; of the hosts' memory and of *_longest, the largest.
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

# Student's t for a 95% confidence interval.  The formula is within 1% from five degrees of freedom.
function student(degrees,    t) {
	split("12.71 4.30 3.18 2.78", t, " ")
	return degrees <= 4 ? t[degrees] : 1.96 + 2.4 / degrees + 3 / degrees ^ 2
}

# The geometric mean of x over the rounds, or, unless y is "", of the rounds' ratios of x to y,
# which cancels the drift of the machine.  Sets `error' to half the 95% confidence interval of the
# logarithm, which is a fraction if it is small.  Without rounds, it uses the medians, and sets -1.
function mean(x, y,    r, n, d, divisor, sum, squares) {
	error = -1
	for (r = 1; r <= n_rounds; r++) {
		divisor = y == "" ? 1 : of_round[y, r]
		if (of_round[x, r] > 0 && divisor > 0) {
			d = log(of_round[x, r] / divisor)
			n++; sum += d; squares += d * d
		}
	}
	if (n < 2 || x ~ /^rss|_(longest|count) /)
		return median(x) / (y == "" ? 1 : median(y))
	d = squares - sum * sum / n
	error = d > 0 ? student(n - 1) * sqrt(d / (n - 1) / n) : 0
	return exp(sum / n)
}

function has_ratio(x, y) { return x != "" && y != "" && median(y) > 0 }

# After mean(): is that ratio's distance from 1 within its error?
function is_equal(ratio) { return error >= 0 && log(ratio) ^ 2 <= error ^ 2 }

FNR == 1 { file++ }
file == 1 && !/^#( |$)/ { row[++n_rows] = $0 }
file == 1 { next }
{ value[$1 " " $2, ++count[$1 " " $2]] = of_round[$1 " " $2, $4] = $3 }
$4 > n_rounds { n_rounds = $4 }
