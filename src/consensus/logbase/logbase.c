/*
 * logbase.c: the bytes of a logbase, and the core's form of it.
 */
#include "config.h"

#include "logbase/logbase.h"

#include <errno.h>

#include "base/reader.h"
#include "raft/guard.h"
#include "wal/wal.h"

#define FORMAT 1
#define BEGINS 1 /* where that byte is */

int
logbase_encode(const struct logbase *s, const struct raft_configuration *c, struct buf *b)
{
	struct raft_buffer conf;

	if (raft_configuration_encode(c, &conf) != 0)
		return -ENOMEM;
	buf_u8(b, FORMAT);
	buf_u8(b, s->begins);
	buf_u64(b, s->index);
	buf_u64(b, s->term);
	buf_u64(b, s->conf_index);
	buf_slice16(b, slice_of(conf.base, conf.len));
	raft_free(conf.base);
	return buf_error(b);
}

int
logbase_decode(struct slice bytes, struct logbase *ret)
{
	struct reader r;

	reader_init(&r, bytes);
	if (reader_u8(&r) != FORMAT)
		return -EUCLEAN;
	ret->begins = reader_u8(&r) != 0;
	ret->index = reader_u64(&r);
	ret->term = reader_u64(&r);
	ret->conf_index = reader_u64(&r);
	ret->conf = reader_slice16(&r, WAL_LOGBASE_BYTES);
	return reader_done(&r) && ret->term != 0 ? 0 : -EUCLEAN;
}

int
logbase_of_checkpoint(uint64_t index, uint64_t term, struct slice members, struct buf *ret)
{
	struct logbase s = {.index = index, .term = term};
	struct raft_snapshot *snapshot;
	struct reader r;
	int err;

	reader_init(&r, members);
	s.conf_index = reader_u64(&r);
	s.conf = reader_rest(&r);
	snapshot = term == 0 ? NULL : logbase_snapshot_new(&s);
	err = snapshot == NULL ? -EUCLEAN : logbase_encode(&s, &snapshot->configuration, ret);
	logbase_snapshot_free(snapshot);
	return err;
}

void
logbase_has_begun(uint8_t *bytes)
{
	bytes[BEGINS] = 0;
}

struct raft_snapshot *
logbase_snapshot_new(const struct logbase *s)
{
	struct raft_buffer conf = {.base = (void *)(uintptr_t)s->conf.ptr,
	    .len = s->conf.len};
	struct raft_snapshot *ret = raft_calloc(1, sizeof(*ret));

	if (ret == NULL)
		return NULL;
	ret->index = s->index;
	ret->term = s->term;
	ret->configuration_index = s->conf_index;
	ret->bufs = raft_calloc(1, sizeof(*ret->bufs));
	if (ret->bufs != NULL)
		ret->bufs->base = raft_calloc(1, sizeof(uint64_t));
	if (ret->bufs == NULL || ret->bufs->base == NULL ||
	    guard_member_decode(&conf, &ret->configuration) != 0) {
		logbase_snapshot_free(ret);
		return NULL;
	}
	ret->bufs->len = sizeof(uint64_t);
	ret->n_bufs = 1;
	return ret;
}

void
logbase_snapshot_free(struct raft_snapshot *s)
{
	if (s == NULL)
		return;
	if (s->bufs != NULL)
		raft_free(s->bufs->base);
	raft_free(s->bufs);
	raft_configuration_close(&s->configuration);
	raft_free(s);
}
