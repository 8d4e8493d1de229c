# tables.awk: the .def tables of the sources as mdoc lists.
#
#   awk -f man/tables.awk NEWS src/lib/base/metric.def ... man/govfsd.8.in
#
# ".Dd @DATE@" gets the date of the newest release in NEWS, so no page has a date to maintain.
# A line @METRIC@ or @CONF section@ of the page becomes the list; so what the program has and what the manual says are one text.

# The placeholder for a value, where the name of its type would not explain it.
BEGIN {
	syntax["ADDRESS"] = "address:port"
	syntax["BUCKET"] = "url"
	syntax["CLUSTER"] = "32-hex-digits"
	syntax["DOOR"] = "[address:]port"
	syntax["SIZE"] = "bytes"
	syntax["SPAN"] = "duration"
	syntax["TIME"] = "milliseconds"
	syntax["TLS"] = "optional|required|certificate"
}

function flush(	text, head, f, name, item, key, n)
{
	# NAME(a, b, ..., "text"): the text is the last string.
	gsub(/ "[[:space:]]+"/, " ", acc) # Join adjacent string literals.
	n = match(acc, /"[^"]*"\)[[:space:]]*$/)
	text = substr(acc, n + 1)
	sub(/"\)[[:space:]]*$/, "", text)
	head = substr(acc, index(acc, "(") + 1, n - index(acc, "(") - 1)
	split(head, f, /,[[:space:]]*/)
	key = kind
	if (kind == "METRIC")
		item = ".It Va govfs_" f[1] (f[2] == "TIME" ? "_seconds" : "") \
		    " Pq " (f[2] == "TIME" ? "summary" : tolower(f[2]))
	else {
		key = "CONF " f[1]
		gsub(/"/, "", f[5])
		if (f[4] == "COMMAND" && f[2] !~ /command$/) # lists are parsed like commands
			f[4] = "LIST"
		item = ".It Ic " f[2] " No = Ar " (f[4] in syntax ? syntax[f[4]] : tolower(f[4]))
		if (f[5] != "")
			text = text ". Default: " f[5]
		if (f[4] ~ /TIME|COUNT/)
			text = text ". Range: " f[6] " to " f[7]
	}
	list[key] = list[key] item "\n" wrap(text)
}

# Lines that mdoc takes as text, of at most 78 bytes, sentences on their own.
function wrap(text,	words, n, i, line, out)
{
	n = split(text, words, " ")
	for (i = 1; i <= n; i++) {
		if (words[i] ~ /^[a-z_]+\(\)$/) { # a function has its macro
			out = out (line != "" ? line "\n" : "") ".Fn " \
			    substr(words[i], 1, length(words[i]) - 2) "\n"
			line = ""
			continue
		}
		if (line != "" && length(line) + length(words[i]) > 76) {
			out = out line "\n"
			line = ""
		}
		line = line (line == "" ? "" : " ") words[i]
		if (words[i] ~ /[^.]\.$/ && i < n) {
			out = out line "\n"
			line = ""
		}
	}
	return out line (line ~ /[.:]$/ ? "" : ".") "\n"
}

FILENAME == "NEWS" {
	if (date == "" && /^[0-9.]+ \([0-9]+-[0-9]+-[0-9]+\)$/) {
		split($2, ymd, /[()-]/)
		split("January February March April May June July August September October " \
		    "November December", months, " ")
		date = months[ymd[3] + 0] " " (ymd[4] + 0) ", " ymd[2]
	}
	next
}

$0 == ".Dd @DATE@" { $2 = date }

/^REFUSAL\(/ {
	split($0, col, /, /)
	split($0, quoted, /"/)
	list["REFUSAL"] = list["REFUSAL"] ".It Cm " col[2] " Pq " col[3] " , " col[4] " , " col[5] \
	    "\n" wrap(toupper(substr(quoted[2], 1, 1)) substr(quoted[2], 2))
}

/^OPERATION\(/ {
	split($0, col, /(", |, |\(")/)
	list["REQUEST"] = list["REQUEST"] ".It " col[2] " Ta " tolower(col[3]) " Ta " \
	    (col[4] == "READS" ? "reads" : "writes") " Ta " \
	    (col[5] == "WHOLE_TREE" ? "refused" : col[5] == "OWN" ? "allowed" : "restricted") "\n"
}

FILENAME ~ /\.def$/ {
	if (match($0, /^(METRIC|CONF)\(/)) {
		kind = substr($0, 1, RLENGTH - 1)
		acc = $0
	} else if (kind != "")
		acc = acc " " $0
	if (kind != "" && acc ~ /"\)[[:space:]]*$/) {
		flush()
		kind = ""
	}
	next
}

/^@[A-Z]+( [a-z]+)?@$/ {
	name = substr($0, 2, length($0) - 2)
	if (!(name in list)) {
		print "tables.awk: there is no table " name > "/dev/stderr"
		exit 1
	}
	if (name == "REQUEST")
		print ".Bl -column archive-disable operator writes restricted\n" \
		    ".It Sy Operation Ta Sy Users Ta Sy Effect Ta Sy Scope"
	else
		print ".Bl -tag -width Ds"
	printf "%s", list[name]
	print ".El"
	next
}

{ print }
