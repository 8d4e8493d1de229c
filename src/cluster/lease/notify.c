/*
 * notify.c: the leader notifies the others of when ttl files were refreshed.
 */
#include "config.h"

#include "lease/notify.h"

#include "base/clock.h"
#include "tree/tree.h"

/* That often.  With a refresh's way here (100 ms) and the time for which the kernel keeps what it
 * is told (500 ms), that is less than the second of govfs-consistency(7) T6. */
#define NOTIFY_MS 300
/* Who connects gets all that often: he may still be catching up. */
#define NOTIFY_ALL 4
/* Refreshes in one frame; what is left waits for the next. */
#define FRAME_NODES 4096
#define FRAMES_MAX 16

static uint32_t frame_fill(struct ttl_table *, struct buf *);

void
notify_connected(struct notify *n)
{
	n->n_all = NOTIFY_ALL;
}

void
notify_turn(struct notify *n)
{
	struct ttl_table *files = &n->watch->files;
	uint64_t now = clock_now_ns();

	if ((SLIST_EMPTY(&files->refreshed) && n->n_all == 0) ||
	    n->watch->term == 0 || now - n->sent_ns < NOTIFY_MS * NS_PER_MS)
		return;
	if (n->n_all > 0) {
		n->n_all--;
		ttl_refreshed_all(files);
	}
	n->sent_ns = now;
	for (unsigned i = 0; i < FRAMES_MAX && !SLIST_EMPTY(&files->refreshed);
	     i++) {
		struct buf *b = group_frame(n->group);
		uint32_t count;

		buf_u32(b, 0);
		count = frame_fill(files, b);
		buf_put_u32_at(b, FRAME_HEADER_LEN, count);
		group_send_all(n->group, FRAME_REFRESHED);
		if (n->passed != NULL)
			n->passed(n->ctx, slice_of(b->ptr + FRAME_HEADER_LEN,
			    b->len - FRAME_HEADER_LEN));
	}
}

static uint32_t
frame_fill(struct ttl_table *files, struct buf *b)
{
	struct ttl_file *f;
	uint32_t count = 0;

	while (count < FRAME_NODES &&
	    (f = SLIST_FIRST(&files->refreshed)) != NULL) {
		SLIST_REMOVE_HEAD(&files->refreshed, link);
		f->is_refreshed = false;
		buf_u64(b, f->node);
		buf_u64(b, f->wall_ns);
		count++;
	}
	return count;
}

void
notify_frame(struct notify *n, uint64_t member, struct reader *r)
{
	struct slice said = reader_rest(r);

	if (!group_led_by(n->group, member))
		return;
	notify_take(n->watch, said);
	if (n->passed != NULL)
		n->passed(n->ctx, said);
}

void
notify_take(struct watch *w, struct slice said)
{
	struct ttl_table *files = &w->files;
	struct store_txn *txn = NULL;
	struct reader r;
	uint32_t count;

	reader_init(&r, said);
	count = reader_u32(&r);
	if (count > FRAME_NODES || reader_left(&r) != count * 16)
		return;
	while (count-- > 0) {
		uint64_t node = reader_u64(&r);
		uint64_t wall_ns = reader_u64(&r);
		struct ttl_file *f = ttl_find(files, node);
		struct tree_life life;

		/* A name that died on the way shall not stay here for ever. */
		if (f == NULL && files->files.n < LIMIT_REFRESHED) {
			if (txn == NULL)
				txn = store_begin(w->store, STORE_READ);
			if (tree_life_get(txn, node, &life) &&
			    life.kind == LIFE_TTL)
				f = ttl_add(files, node);
		}
		if (f != NULL && wall_ns > f->wall_ns)
			f->wall_ns = wall_ns;
	}
	store_abort(txn);
}
