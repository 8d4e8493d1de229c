/*
 * metric.c: the numbers, and their text for Prometheus.
 */
#include "config.h"

#include "base/metric.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>

/*
 * Values below 2^SUB_BITS have a bucket each; above, each power of two is cut
 * into 2^SUB_BITS equal buckets.
 */
enum {
	SUB_BITS = 4,
	N_SUB = 1 << SUB_BITS,
	N_BUCKETS = (64 - SUB_BITS + 1) * N_SUB,
};

_Static_assert((int)N_BUCKETS == (int)METRIC_BUCKETS, "a mark has all");

struct histogram {
	_Atomic uint64_t sum_ns;
	_Atomic uint64_t bucket[N_BUCKETS];
};

static const struct {
	const char *name;
	enum metric_kind kind;
	const char *text;
} infos[N_METRICS] = {
#define METRIC(name, kind, text) [METRIC_##name] = {#name, METRIC_##kind, text},
#include "base/metric.def"
#undef METRIC
};

static _Atomic int64_t values[N_METRICS]; /* of a TIME: its count */
static struct histogram histograms[N_METRICS]; /* untouched pages cost none */

static unsigned bucket_of(uint64_t ns);
static uint64_t bucket_middle(unsigned idx);
static void print_quantiles(struct buf *, enum metric);

void
metric_add(enum metric m, int64_t n)
{
	assert(m < N_METRICS && infos[m].kind != METRIC_TIME);
	atomic_fetch_add_explicit(&values[m], n, memory_order_relaxed);
}

void
metric_set(enum metric m, int64_t value)
{
	assert(m < N_METRICS && infos[m].kind == METRIC_GAUGE);
	atomic_store_explicit(&values[m], value, memory_order_relaxed);
}

void
metric_time(enum metric m, uint64_t ns)
{
	struct histogram *h = &histograms[m];

	assert(m < N_METRICS && infos[m].kind == METRIC_TIME);
	atomic_fetch_add_explicit(&values[m], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&h->sum_ns, ns, memory_order_relaxed);
	atomic_fetch_add_explicit(&h->bucket[bucket_of(ns)], 1,
	    memory_order_relaxed);
}

int64_t
metric_get(enum metric m)
{
	assert(m < N_METRICS);
	return atomic_load_explicit(&values[m], memory_order_relaxed);
}

void
metric_mark(enum metric m, struct metric_mark *ret)
{
	struct histogram *h = &histograms[m];

	assert(m < N_METRICS && infos[m].kind == METRIC_TIME);
	ret->sum_ns = atomic_load_explicit(&h->sum_ns, memory_order_relaxed);
	for (unsigned i = 0; i < N_BUCKETS; i++)
		ret->bucket[i] = atomic_load_explicit(&h->bucket[i], memory_order_relaxed);
}

static uint64_t
mark_count(const struct metric_mark *mark)
{
	uint64_t n = 0;

	for (unsigned i = 0; i < N_BUCKETS; i++)
		n += mark->bucket[i];
	return n;
}

/* n: its mark_count() */
static uint64_t
mark_quantile(const struct metric_mark *mark, uint64_t n, unsigned permille)
{
	uint64_t seen = 0, want = (n * permille + 999) / 1000;

	assert(permille <= 1000);
	for (unsigned i = 0; i < N_BUCKETS && n > 0; i++) {
		seen += mark->bucket[i];
		if (seen > 0 && seen >= want)
			return bucket_middle(i);
	}
	return 0;
}

uint64_t
metric_quantile(enum metric m, unsigned permille)
{
	struct metric_mark now;

	metric_mark(m, &now);
	return mark_quantile(&now, mark_count(&now), permille);
}

void
metric_since(enum metric m, const struct metric_mark *then, struct metric_since *ret)
{
	struct metric_mark added;
	uint64_t n;

	metric_mark(m, &added);
	for (unsigned i = 0; i < N_BUCKETS; i++)
		added.bucket[i] -= then->bucket[i];
	n = mark_count(&added);
	*ret = (struct metric_since){.n = n,
	    .sum_ns = added.sum_ns - then->sum_ns,
	    .p50_ns = mark_quantile(&added, n, 500),
	    .p99_ns = mark_quantile(&added, n, 990)};
}

void
metric_print(struct buf *b)
{
	static const char *const kinds[] = {"counter", "gauge", "summary"};

	for (unsigned m = 0; m < N_METRICS; m++) {
		const char *unit = infos[m].kind == METRIC_TIME ? "_seconds"
								: "";

		buf_printf(b, "# HELP govfs_%s%s %s\n", infos[m].name, unit,
		    infos[m].text);
		buf_printf(b, "# TYPE govfs_%s%s %s\n", infos[m].name, unit,
		    kinds[infos[m].kind]);
		if (infos[m].kind == METRIC_TIME)
			print_quantiles(b, m);
		else
			buf_printf(b, "govfs_%s %" PRId64 "\n", infos[m].name,
			    metric_get(m));
	}
}

static void
print_quantiles(struct buf *b, enum metric m)
{
	static const struct {
		unsigned permille;
		const char *label;
	} quantiles[] = {{500, "0.5"}, {900, "0.9"}, {990, "0.99"},
	    {999, "0.999"}};
	const char *name = infos[m].name;
	struct metric_mark now;
	uint64_t n, ns;

	metric_mark(m, &now);
	n = mark_count(&now);
	for (unsigned i = 0; i < sizeof(quantiles) / sizeof(quantiles[0]);
	     i++) {
		ns = mark_quantile(&now, n, quantiles[i].permille);
		buf_printf(b,
		    "govfs_%s_seconds{quantile=\"%s\"} %" PRIu64 ".%09" PRIu64
		    "\n",
		    name, quantiles[i].label, ns / 1000000000, ns % 1000000000);
	}
	ns = now.sum_ns;
	buf_printf(b, "govfs_%s_seconds_sum %" PRIu64 ".%09" PRIu64 "\n", name,
	    ns / 1000000000, ns % 1000000000);
	buf_printf(b, "govfs_%s_seconds_count %" PRId64 "\n", name, metric_get(m));
}

static unsigned
bucket_of(uint64_t ns)
{
	unsigned shift;

	if (ns < N_SUB)
		return (unsigned)ns;
	shift = 63 - (unsigned)__builtin_clzll(ns) - SUB_BITS;
	/* The top bit is implied by the power: (ns >> shift) is N_SUB..2N-1. */
	return shift * N_SUB + (unsigned)(ns >> shift);
}

static uint64_t
bucket_middle(unsigned idx)
{
	unsigned shift;
	uint64_t low;

	if (idx < N_SUB)
		return idx;
	shift = idx / N_SUB - 1;
	low = (uint64_t)(N_SUB + idx % N_SUB) << shift;
	return low + (UINT64_C(1) << shift) / 2;
}
