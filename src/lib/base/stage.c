/*
 * stage.c: a ring of moments for each stage.
 */
#include "config.h"

#include "base/stage.h"

#include "base/clock.h"
#include "base/limits.h"

static const struct {
	const char *name;
	enum metric metric;
} stages[N_STAGES] = {
    [STAGE_REQUEST] = {"request", METRIC_request_time},
    [STAGE_PROPOSAL] = {"proposal", METRIC_commit_time},
    [STAGE_DISK] = {"disk", METRIC_wal_write_time},
    [STAGE_PEERS] = {"peers", METRIC_peers_time},
    [STAGE_APPLY] = {"apply", METRIC_turn_commit_time},
    [STAGE_REPLAY] = {"replay", METRIC_replay_lag_time},
};

struct passage {
	uint64_t first, last;
	struct stage_time time;
};

static bool keeps;
static struct passage passages[N_STAGES][LIMIT_PASSAGES]; /* untouched pages cost none */
static uint64_t n_passages[N_STAGES];

const char *
stage_name(enum stage s)
{
	return stages[s].name;
}

enum metric
stage_metric(enum stage s)
{
	return stages[s].metric;
}

void
stage_keep(void)
{
	keeps = true;
}

void
stage_passed(enum stage s, uint64_t first, uint64_t last, uint64_t began_ns)
{
	if (keeps)
		passages[s][n_passages[s]++ % LIMIT_PASSAGES] =
		    (struct passage){first, last, {began_ns, clock_now_ns()}};
}

/* The newest first: an entry that was cut off a log has had the same number. */
bool
stage_find(enum stage s, uint64_t number, struct stage_time *ret)
{
	uint64_t n = n_passages[s];

	for (uint64_t i = n; i > 0 && n - i < LIMIT_PASSAGES; i--) {
		const struct passage *p = &passages[s][(i - 1) % LIMIT_PASSAGES];

		if (p->first <= number && number <= p->last) {
			*ret = p->time;
			return true;
		}
	}
	return false;
}
