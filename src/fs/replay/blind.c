/*
 * blind.c: how much of the replay somebody waits for who only writes a file.
 *
 * He learns nothing of the tree but that his path leads to that file.  What happens to other
 * regular files can't change that, so he needn't wait behind thousands that expire.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include "replay/replay_internal.h"

bool
blind_may_pass(const struct change *c)
{
	return S_ISREG(c->old.ino != 0 ? c->old.mode : c->attr.mode) &&
	    (c->node2 == 0 || S_ISREG(c->old2.mode));
}

uint64_t
replay_blind_want(const struct replay *r, const struct knode *node, uint64_t want)
{
	if (!kview_is_settled(node) && !node->is_deferred)
		return want;
	return MIN(want, MAX(r->paths_rev, want - MIN(want, LIMIT_BLIND_AHEAD)));
}
