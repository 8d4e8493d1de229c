/*
 * deltas.c: see deltas.h.
 */
#include "config.h"

#include "reports/deltas.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/reader.h"

enum { GROUP_BYTES = 8, N_GROUPS = DELTAS_SLOT_BYTES / GROUP_BYTES };
/* A sender knows that many hosts at once.  The slots of departed hosts stay until a restart. */
enum { HOSTS_MAX = LIMIT_HOSTS + 1, SLOTS_MAX = 2 * HOSTS_MAX };

struct delta_slot {
	uint8_t bytes[DELTAS_SLOT_BYTES]; /* the last report; zeros follow it */
	uint16_t number;
};

void
deltas_restart(struct deltas *d)
{
	idmap_free_all(&d->slots);
}

static struct delta_slot *
find_or_add_slot(struct deltas *d, uint64_t key)
{
	struct delta_slot *slot = idmap_find(&d->slots, key);

	if (slot != NULL)
		return slot;
	slot = calloc(1, sizeof(*slot));
	assert(slot != NULL && d->slots.n < SLOTS_MAX);
	slot->number = (uint16_t)d->slots.n;
	idmap_add(&d->slots, key, slot);
	return slot;
}

static void
encode_delta(struct delta_slot *slot, struct slice report, struct buf *ret)
{
	uint8_t bytes[DELTAS_SLOT_BYTES] = {0}, out[N_GROUPS + DELTAS_SLOT_BYTES];
	unsigned groups = 0;
	size_t len = 0;

	(void)slice_copy(bytes, report);
	for (size_t at = 0; at < sizeof(bytes); at += GROUP_BYTES) {
		uint8_t *changed = &out[len];

		if (memcmp(bytes + at, slot->bytes + at, GROUP_BYTES) == 0)
			continue;
		groups |= 1U << (at / GROUP_BYTES);
		out[len++] = 0;
		for (unsigned i = 0; i < GROUP_BYTES; i++) {
			if (bytes[at + i] != slot->bytes[at + i]) {
				*changed |= (uint8_t)(1U << i);
				out[len++] = slot->bytes[at + i] = bytes[at + i];
			}
		}
	}
	buf_u16(ret, slot->number);
	buf_u16(ret, (uint16_t)groups);
	buf_raw(ret, out, len);
}

void
deltas_encode(struct deltas *d, struct slice reports, struct buf *ret)
{
	struct reader in, one;

	if (d->slots.n > HOSTS_MAX)
		deltas_restart(d);
	buf_u32(ret, d->next_frame++);
	buf_u8(ret, d->slots.n == 0);
	for (reader_init(&in, reports); reader_left(&in) > 0;) {
		const uint8_t *start = in.ptr;
		uint64_t host;

		reader_init(&one, reader_slice16(&in, DELTAS_SLOT_BYTES - sizeof(uint16_t)));
		host = reader_u64(&one);
		assert(reader_ok(&one));
		encode_delta(find_or_add_slot(d, host), slice_of(start, (size_t)(in.ptr - start)),
		    ret);
	}
}

static bool
decode_delta(struct deltas *d, struct reader *in, struct buf *ret)
{
	const size_t number = reader_u16(in);
	uint8_t *bytes;
	size_t len;

	if (number > d->slots.n || number >= SLOTS_MAX)
		return false;
	bytes = find_or_add_slot(d, number + 1)->bytes;
	for (unsigned groups = reader_u16(in); groups != 0; groups &= groups - 1) {
		uint8_t *group = bytes + (size_t)__builtin_ctz(groups) * GROUP_BYTES;

		for (unsigned changed = reader_u8(in); changed != 0; changed &= changed - 1)
			group[__builtin_ctz(changed)] = reader_u8(in);
	}
	len = sizeof(uint16_t) + (size_t)(bytes[0] | bytes[1] << 8);
	if (!reader_ok(in) || len > DELTAS_SLOT_BYTES)
		return false;
	buf_raw(ret, bytes, len);
	return buf_error(ret) == 0;
}

bool
deltas_decode(struct deltas *d, struct slice frame, struct buf *ret)
{
	struct reader in;
	uint32_t number;
	bool is_first, follows, is_valid;

	reader_init(&in, frame);
	number = reader_u32(&in);
	is_first = reader_u8(&in) != 0;
	follows = d->slots.n != 0 && number == d->next_frame;
	d->next_frame = number + 1;
	if (is_first)
		deltas_restart(d);
	is_valid = reader_ok(&in) && (is_first || follows);
	while (is_valid && reader_left(&in) > 0)
		is_valid = decode_delta(d, &in, ret);
	if (!is_valid)
		deltas_restart(d);
	return is_valid;
}
