/*
 * fsck.h: what a host's state directory is worth, judged while no daemon has it.
 *
 * Log, checkpoints and tree are read to their ends.  Each can be damaged without harm
 * as long as the others lead to the same tree: so what is wrong is only judged, and
 * mended, when all of them are known.  Nothing is removed that might be the only copy.
 */
#ifndef FSCK_FSCK_H
#define FSCK_FSCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum fsck_verdict {
	FSCK_GOOD,
	FSCK_MENDED, /* it was wrong */
	FSCK_WRONG,  /* and still is */
};

struct fsck {
	const char *state_dir;
	bool repair;
	bool accept_loss; /* of entries that nothing here has */
	/* A sentence about "log", "tail", "tree", or a checkpoint's file. */
	void (*say)(void *ctx, const char *what, enum fsck_verdict,
	    const char *text);
	void *ctx;
};

/* The worst of the verdicts.  -EBUSY: a daemon has it; or another -errno, when it can't
 * be judged. */
int fsck_run(const struct fsck *);

/* A file that has a whole tree: a checkpoint, or a backup with history. */
struct fsck_archive {
	uint64_t rev, time_s;
};
bool fsck_is_archive(const char *path);
/* -errno, and a sentence. */
int fsck_archive(const char *path, struct fsck_archive *ret, char *ret_why, size_t why_len);

#endif
