/*
 * message.c: see message.h.
 */
#include "config.h"

#include "raft/message.h"

#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "raft/compat.h"

void
message_encode(const struct raft_message *msg, struct buf *b)
{
	switch (msg->type) {
	case COMPAT_APPEND_ENTRIES_RESULT:
		buf_u64(b, msg->append_entries_result.term);
		buf_u64(b, msg->append_entries_result.rejected);
		buf_u64(b, msg->append_entries_result.last_log_index);
		break;
	case COMPAT_REQUEST_VOTE:
		buf_u64(b, msg->request_vote.term);
		buf_u64(b, msg->request_vote.candidate_id);
		buf_u64(b, msg->request_vote.last_log_index);
		buf_u64(b, msg->request_vote.last_log_term);
		buf_u8(b, msg->request_vote.disrupt_leader);
		buf_u8(b, msg->request_vote.pre_vote);
		break;
	case COMPAT_REQUEST_VOTE_RESULT:
		buf_u64(b, msg->request_vote_result.term);
		buf_u8(b, msg->request_vote_result.vote_granted);
		buf_u8(b, compat_is_prevote(&msg->request_vote_result));
		break;
	case COMPAT_TIMEOUT_NOW:
		buf_u64(b, msg->timeout_now.term);
		buf_u64(b, msg->timeout_now.last_log_index);
		buf_u64(b, msg->timeout_now.last_log_term);
		break;
	default:
		break;
	}
}

bool
message_decode(struct reader *r, struct raft_message *ret, uint64_t *ret_term)
{
	uint64_t term = reader_u64(r);

	switch (ret->type) {
	case COMPAT_APPEND_ENTRIES_RESULT:
		ret->append_entries_result.term = term;
		ret->append_entries_result.rejected = reader_u64(r);
		ret->append_entries_result.last_log_index = reader_u64(r);
		break;
	case COMPAT_REQUEST_VOTE:
		ret->request_vote.term = term;
		ret->request_vote.candidate_id = reader_u64(r);
		ret->request_vote.last_log_index = reader_u64(r);
		ret->request_vote.last_log_term = reader_u64(r);
		ret->request_vote.disrupt_leader = reader_u8(r) != 0;
		ret->request_vote.pre_vote = reader_u8(r) != 0;
		if (term == 0 || ret->request_vote.candidate_id != ret->server_id)
			reader_fail(r);
		break;
	case COMPAT_REQUEST_VOTE_RESULT:
		ret->request_vote_result.term = term;
		ret->request_vote_result.vote_granted = reader_u8(r) != 0;
		compat_set_prevote(&ret->request_vote_result, reader_u8(r) != 0);
		break;
	case COMPAT_TIMEOUT_NOW:
		ret->timeout_now.term = term;
		ret->timeout_now.last_log_index = reader_u64(r);
		ret->timeout_now.last_log_term = reader_u64(r);
		break;
	default:
		reader_fail(r);
	}
	*ret_term = term;
	return reader_done(r);
}

void
message_add_entry(const struct raft_entry *e, struct buf *b)
{
	buf_u64(b, e->term);
	buf_u8(b, (uint8_t)e->type);
	buf_slice32(b, slice_of(e->buf.base, e->buf.len));
}

/* What is in the log is applied one day, on every host: nothing gets in that could not
 * be.  (The list of members in a CHANGE is the guard's to check.) */
static bool
entry_valid(uint8_t type, struct slice payload, bool (*valid)(struct slice))
{
	if (payload.len == 0 || payload.len % 8 != 0)
		return false;
	if (type == RAFT_COMMAND)
		return valid(payload);
	return type == RAFT_BARRIER || type == RAFT_CHANGE;
}

static bool
entries_valid(struct reader r, const struct raft_append_entries *args,
    bool (*valid)(struct slice), size_t *ret_total)
{
	size_t total = 0;

	for (unsigned n = args->n_entries; n > 0; n--) {
		uint64_t of = reader_u64(&r);
		uint8_t type = reader_u8(&r);
		struct slice payload = reader_slice32(&r, LIMIT_FRAME);

		if (!reader_ok(&r) || of == 0 || of > args->term ||
		    !entry_valid(type, payload, valid))
			return false;
		total += payload.len;
	}
	*ret_total = total;
	return reader_done(&r);
}

/* All payloads of a message share one batch: libraft frees them as one. */
int
message_entries(struct reader *r, struct raft_append_entries *args,
    bool (*valid)(struct slice))
{
	size_t total;
	uint8_t *batch;
	unsigned n = args->n_entries;

	args->entries = NULL;
	if (!entries_valid(*r, args, valid, &total))
		return -EBADMSG;
	if (n == 0)
		return 0;
	args->entries = raft_calloc(n, sizeof(*args->entries));
	batch = raft_malloc(total);
	if (args->entries == NULL || batch == NULL) {
		raft_free(args->entries);
		raft_free(batch);
		return -ENOMEM;
	}
	total = 0;
	for (unsigned i = 0; i < n; i++) {
		struct raft_entry *e = &args->entries[i];
		struct slice payload;

		e->term = reader_u64(r);
		e->type = reader_u8(r);
		payload = reader_slice32(r, LIMIT_FRAME);
		e->batch = batch;
		e->buf.base = batch + total;
		e->buf.len = payload.len;
		memcpy(e->buf.base, payload.ptr, payload.len);
		total += payload.len;
	}
	return 0;
}
