# markdown.awk, after figures.awk: prints the template in the first file, with these replaced:
#
#   {COLUMN FIGURE}                     the figure and its error
#   {COLUMN FIGURE,FIGURE >}            the largest of them; with "<", the smallest
#   {COLUMN FIGURE > COLUMN FIGURE}     their ratio, and "better", "worse" or "equal";
#                                       with "<", smaller is better

# Three significant digits, with commas.
function digits(x,    text) {
	if (x < 99.95)
		return sprintf(x < 0.9995 ? "%.3f" : x < 9.995 ? "%.2f" : "%.1f", x)
	text = sprintf("%.0f", sprintf("%.2e", x) + 0)
	while (match(text, /[0-9][0-9][0-9][0-9](,|$)/))
		text = substr(text, 1, RSTART) "," substr(text, RSTART + 1)
	return text
}

function error_text() { return error < 0 ? ", one round" : sprintf(" ±%.0f%%", 100 * error) }

function verdict(ratio) {
	if (error < 0)
		return "unknown"
	return is_equal(ratio) ? "equal" : (ratio > 1) == larger ? "better" : "worse"
}

# A percentage can be zero in a round, so it gets the arithmetic mean.
function share(key,    i, sum) {
	for (i = 1; i <= count[key]; i++)
		sum += value[key, i]
	return sprintf("%.2f%%", sum / count[key])
}

function expand(text,    word, is_ratio, x, y, result) {
	is_ratio = split(text, word, " ") == 5
	larger = word[3] == ">"
	x = best(word[2], word[1])
	y = is_ratio ? best(word[5], word[4]) : ""
	if (x == "" || (is_ratio && !has_ratio(x, y)))
		return "not measured"
	if (x ~ /_stale /)
		return share(x)
	result = mean(x, y)
	if (is_ratio)
		return sprintf("%s (%.2f%s)", verdict(result), result, error_text())
	return digits(result) (x ~ /_(longest|count) / ? "" : error_text())
}

END {
	for (r = 1; r <= n_rows; r++) {
		n = split(row[r], piece, /[{}]/)
		for (i = 1; i <= n; i++)
			printf "%s", i % 2 ? piece[i] : expand(piece[i])
		print ""
	}
	for (key in count)
		if (key ~ /_errors /)
			printf "\nWARNING: %s: calls failed, so that load's figures are invalid\n", key
}
