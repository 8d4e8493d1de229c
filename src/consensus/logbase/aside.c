/*
 * aside.c: a damaged log is kept, where nobody reads it any more.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "logbase/logbase.h"

/* More of them tell nothing new: the disk is broken. */
#define ASIDE_MAX 9

int
logbase_put_aside(const char *state_dir)
{
	char from[4096], to[sizeof(from) + 16];

	if (snprintf(from, sizeof(from), "%s/wal", state_dir) >=
	    (int)sizeof(from))
		return -ENAMETOOLONG;
	for (unsigned i = 1; i <= ASIDE_MAX; i++) {
		snprintf(to, sizeof(to), "%s.damaged-%u", from, i);
		if (rename(from, to) == 0) {
			log_warn("logbase: moved the damaged Raft log to %s, which you can delete",
			    to);
			return 0;
		}
		if (errno == ENOENT)
			return 0; /* an earlier try */
		if (errno != ENOTEMPTY && errno != EEXIST)
			return -errno;
	}
	log_error("logbase: too many damaged Raft logs (up to %s.damaged-%u); check the disk, then "
	    "delete them so that this host can try again", from, ASIDE_MAX);
	return -ENOSPC;
}
