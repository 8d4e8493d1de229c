# worst.awk: prints one table with the highest ratios of CPU time in each table of tests/bench/wide.
# Rows that differ only in their size, or in running as root, count as one.

BEGIN { FS = " *[|] *"; ROWS_EACH = 2 }

function flush(    n, kind, worst) {
	for (n = 0; n < ROWS_EACH; n++) {
		worst = ""
		for (kind in ratio)
			if (worst == "" || ratio[kind] > ratio[worst])
				worst = kind
		if (worst != "")
			print line[worst]
		delete ratio[worst]
	}
	split("", ratio)
}

NR == 1 { print $0 "\n\n| Worst rows, CPU time in µs | govfs | Other | Ratio |\n|---|---:|---:|---|" }
/^## / { flush(); title = substr($0, 4) }
match($5, /\([0-9.]+/) {
	x = substr($5, RSTART + 1, RLENGTH - 1) + 0
	kind = $2
	gsub(/[0-9,]| as root/, "", kind)
	if (!(kind in ratio) || x > ratio[kind]) {
		ratio[kind] = x
		label = tolower(substr($2, 1, 1)) substr($2, 2)
		line[kind] = sprintf("| %s: %s | %s | %s | %s |", title, label, $3, $4, $5)
	}
}
END { flush() }
