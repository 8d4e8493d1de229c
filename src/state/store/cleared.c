/*
 * cleared.c: see cleared.h.
 */
#include "config.h"

#include "store/cleared.h"

#include <assert.h>

#include "store/key.h"

enum { SKIPPED_MIN = 16 }; /* a seek that skips fewer deletions does not replace the range */

void
cleared_reset(struct cleared *c)
{
	c->high = SLICE_EMPTY;
}

/* Do the keys from this one on, or `after' it, begin in the range? */
static bool
is_cleared(const struct cleared *c, struct slice key, bool after)
{
	return c->high.len != 0 && store_key_cmp(key, c->high) < 0 &&
	    store_key_cmp(key, c->low) >= (after ? 0 : 1);
}

static void
set_high(struct cleared *c, struct slice key)
{
	assert(key.len <= STORE_KEY_MAX);
	c->high = slice_copy(c->high_bytes, key);
}

void
cleared_note_put(struct cleared *c, struct slice key)
{
	if (is_cleared(c, key, false))
		set_high(c, key);
}

int
cleared_seek(struct cleared *c, struct overlay_view *view, struct slice from, bool after,
    struct slice *ret_key, struct slice *ret_value)
{
	const size_t n_skipped = view->n_skipped;
	int err;

	if (is_cleared(c, from, after)) {
		err = overlay_seek(view, c->high, false, ret_key, ret_value);
	} else {
		err = overlay_seek(view, from, after, ret_key, ret_value);
		if (view->n_skipped < n_skipped + SKIPPED_MIN || from.len > STORE_KEY_MAX)
			return err;
		c->low = slice_copy(c->low_bytes, from);
	}
	/* A damaged database can have a longer key. */
	if (err == 0 && ret_key->len <= STORE_KEY_MAX)
		set_high(c, *ret_key);
	else
		cleared_reset(c);
	return err;
}
