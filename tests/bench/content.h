/*
 * content.h: what the benchmark's clients write.  value() in etcdbench.go does the same.
 *
 * Contents look like a service's configuration: the keys repeat, and the values are random. 
 * Padding would compress to nothing, and make checkpoints look far smaller than they are.
 */
#ifndef TESTS_BENCH_CONTENT_H
#define TESTS_BENCH_CONTENT_H

#include <stdint.h>
#include <stdio.h>
#include <string.h>

static inline void
content_fill(char *to, size_t len, uint64_t seed)
{
	char line[96];

	for (size_t at = 0, n; at < len; at += n) {
		/* Knuth's generator; its high bits are the good ones. */
		seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
		n = (size_t)snprintf(line, sizeof(line),
		    "- {address: 10.%u.%u.%u, port: %u, weight: %u, build: %08x}\n",
		    (unsigned)(seed >> 60), (unsigned)(seed >> 52 & 255),
		    (unsigned)(seed >> 44 & 255), 8000 + (unsigned)(seed >> 36 & 255),
		    (unsigned)(seed >> 30 & 63), (unsigned)(seed >> 12));
		if (n > len - at)
			n = len - at;
		memcpy(to + at, line, n);
	}
}

#endif
