/*
 * peer.c: fuzzes the content of frames between hosts: Raft messages, relay status and reports.
 */
#include "config.h"

#include "base/clock.h"
#include "logbase/logbase.h"
#include "raft/compat.h"
#include "raft/message.h"
#include "relay/wire.h"
#include "reports/deltas.h"
#include "reports/reports.h"
#include "tests/fuzz/input.h"

static void
decode_message(struct slice input, int type)
{
	struct raft_message message = {.type = type, .server_id = 1};
	struct buf encoded;
	struct reader r;
	uint64_t term;

	reader_init(&r, input);
	if (!message_decode(&r, &message, &term))
		return;
	buf_init(&encoded, SIZE_MAX);
	message_encode(&message, &encoded);
	assert(encoded.len == input.len);
	buf_fini(&encoded);
}

static bool
accept_payload(struct slice payload)
{
	return true;
}

static void
decode_entries(struct slice input)
{
	struct raft_append_entries request = {.term = 100};
	struct reader r;

	reader_init(&r, input);
	request.n_entries = reader_u32(&r);
	if (message_entries(&r, &request, accept_payload) != 0 || request.n_entries == 0)
		return;
	for (unsigned i = 0; i < request.n_entries; i++)
		assert(request.entries[i].term > 0 && request.entries[i].term <= request.term);
	raft_free(request.entries[0].batch);
	raft_free(request.entries);
}

static void
decode_relay(struct slice input)
{
	struct relay_status status;
	struct relay_place place;
	struct reader r;

	reader_init(&r, input);
	if (relay_status_get(&r, &status)) {
		assert(status.n_path <= LIMIT_FEED_DEPTH + 1 && status.n_members <= LIMIT_MEMBERS);
		assert(strlen(status.trouble) < sizeof(status.trouble));
	}
	reader_init(&r, input);
	if (relay_place_get(&r, &place))
		assert(strlen(place.address) < sizeof(place.address));
}

/* A host passes on the reports that it has accepted, so its neighbours must accept them too. */
static void
relay_reports(struct slice input)
{
	struct reports *relay = reports_new(1), *next = reports_new(2);
	struct buf passed;

	buf_init(&passed, SIZE_MAX);
	if (reports_take(relay, REPORTS_UP, input, NS_PER_S)) {
		reports_give(relay, REPORTS_UP, &passed);
		assert(reports_take(next, REPORTS_UP, buf_slice(&passed), NS_PER_S));
	}
	buf_fini(&passed);
	reports_free(relay);
	reports_free(next);
}

/* Each frame follows its length (u16). */
static void
decode_deltas(struct slice input)
{
	struct deltas deltas = {0};
	struct buf reports;
	struct reader r;

	buf_init(&reports, LIMIT_FRAME);
	for (reader_init(&r, input); reader_ok(&r) && reader_left(&r) > 0; buf_reset(&reports)) {
		if (deltas_decode(&deltas, reader_slice16(&r, UINT16_MAX), &reports))
			relay_reports(buf_slice(&reports));
	}
	buf_fini(&reports);
	deltas_restart(&deltas);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	struct logbase base;

	decode_message(input, COMPAT_APPEND_ENTRIES_RESULT);
	decode_message(input, COMPAT_REQUEST_VOTE);
	decode_message(input, COMPAT_REQUEST_VOTE_RESULT);
	decode_message(input, COMPAT_TIMEOUT_NOW);
	decode_entries(input);
	decode_relay(input);
	relay_reports(input);
	decode_deltas(input);
	(void)logbase_decode(input, &base);
	return 0;
}
