/*
 * digests.c: the newest digest of each host, and who is right.
 */
#include "config.h"

#include "engine/digests.h"

#include "group/services.h"

static bool is_wrong(const struct digests *);

bool
digests_own(struct digests *d, const struct digest *own)
{
	struct buf *b = group_frame(d->group);

	d->own = *own;
	buf_u64(b, own->index);
	buf_raw(b, own->bytes, sizeof(own->bytes));
	group_send_all(d->group, FRAME_DIGEST);
	return is_wrong(d);
}

bool
digests_frame(struct digests *d, uint64_t member, struct reader *r)
{
	const struct group_conf *conf = group_conf(d->group);
	struct digest said = {.index = reader_u64(r)};
	struct slice bytes = reader_raw(r, sizeof(said.bytes));

	if (!reader_done(r))
		return false;
	memcpy(said.bytes, bytes.ptr, bytes.len);
	for (unsigned i = 0; i < conf->n_members; i++) {
		if (conf->members[i].id == member)
			d->said[i] = said;
	}
	return is_wrong(d);
}

/* More than half of all hosts have one tree there, and it isn't ours. */
static bool
is_wrong(const struct digests *d)
{
	const struct group_conf *conf = group_conf(d->group);

	for (unsigned i = 0; i < conf->n_members; i++) {
		const struct digest *said = &d->said[i];
		unsigned n = 0;

		if (said->index == 0 || said->index != d->own.index ||
		    memcmp(said->bytes, d->own.bytes, sizeof(said->bytes)) == 0)
			continue;
		for (unsigned j = 0; j < conf->n_members; j++)
			n += d->said[j].index == said->index &&
			    memcmp(d->said[j].bytes, said->bytes,
			    sizeof(said->bytes)) == 0;
		if (n > conf->n_members / 2)
			return true;
	}
	return false;
}
