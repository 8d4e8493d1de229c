# busiest.awk BEFORE AFTER LOAD: the CPU time for one call, in µs, of the busiest host and of the
# busiest thread.  BEFORE and AFTER have lines of "thread nanoseconds host".  LOAD has the "rate"
# of a load that ran for `seconds' between them.

FILENAME == ARGV[1] { before[$1] = $2 }
FILENAME == ARGV[2] {
	ns = $2 - before[$1]
	if (ns > thread_ns)
		thread_ns = ns
	$1 = $2 = ""
	if ((of_host[$0] += ns) > host_ns)
		host_ns = of_host[$0]
}
FILENAME == ARGV[3] && $1 == "rate" && $2 > 0 && host_ns > 0 {
	print "host", host_ns / 1000 / seconds / $2
	print "thread", thread_ns / 1000 / seconds / $2
}
