/*
 * rollout_plan.c: see rollout_plan.h.
 */
#include "config.h"

#include "command/rollout_plan.h"

#include "base/limits.h"
#include "base/line.h"
#include "base/reader.h"

enum { PLAN_MANUAL = 1, PLAN_STRUCTURAL = 2, PLAN_FLAGS = 3 };

struct slice
rollout_ring(const struct rollout_plan *p, unsigned idx)
{
	const char *at = p->rings;

	for (; idx > 0; idx--) {
		at = strchr(at, ',');
		if (at == NULL)
			return SLICE_EMPTY;
		at++;
	}
	return slice_of(at, strcspn(at, ","));
}

unsigned
rollout_ring_percent(struct slice ring)
{
	const char *text = ring.ptr;
	unsigned percent = 0;

	if (ring.len < 2 || ring.len > sizeof("100%") - 1 || text[ring.len - 1] != '%')
		return 0;
	for (size_t i = 0; i + 1 < ring.len; i++) {
		if (text[i] < '0' || text[i] > '9')
			return 0;
		percent = percent * 10 + (unsigned)(text[i] - '0');
	}
	return percent <= 100 ? percent : 0;
}

unsigned
rollout_ring_share(struct slice ring, struct slice *ret_label)
{
	const char *colon = ring.len != 0 ? memrchr(ring.ptr, ':', ring.len) : NULL;

	if (colon == NULL || colon == ring.ptr)
		return 0;
	*ret_label = slice_of(ring.ptr, (size_t)(colon - (const char *)ring.ptr));
	return rollout_ring_percent(slice_of(colon + 1, ring.len - ret_label->len - 1));
}

bool
rollout_rings_valid(struct slice rings)
{
	const char *text = rings.ptr;

	if (rings.len == 0 || rings.len > LIMIT_ROLLOUT_RINGS || !line_valid(rings))
		return false;
	return text[0] != ',' && text[rings.len - 1] != ',' &&
	    memmem(text, rings.len, ",,", 2) == NULL;
}

void
rollout_plan_encode(struct buf *b, const struct rollout_plan *p)
{
	buf_slice16(b, slice_str(p->rings));
	buf_slice16(b, slice_str(p->check));
	buf_u32(b, p->wait_s);
	buf_u32(b, p->check_timeout_s);
	buf_u8(b, (p->manual ? PLAN_MANUAL : 0) | (p->structural ? PLAN_STRUCTURAL : 0));
}

bool
rollout_plan_decode(struct slice bytes, struct rollout_plan *ret)
{
	struct rollout_plan p = {0};
	struct slice rings, check;
	struct reader r;
	uint8_t flags;

	reader_init(&r, bytes);
	rings = slice_copy(p.rings, reader_slice16(&r, LIMIT_ROLLOUT_RINGS));
	check = slice_copy(p.check, reader_slice16(&r, LIMIT_ROLLOUT_CHECK));
	p.wait_s = reader_u32(&r);
	p.check_timeout_s = reader_u32(&r);
	flags = reader_u8(&r);
	p.manual = (flags & PLAN_MANUAL) != 0;
	p.structural = (flags & PLAN_STRUCTURAL) != 0;
	if (!reader_done(&r) || !rollout_rings_valid(rings) || !line_valid(check) ||
	    flags > PLAN_FLAGS || p.wait_s > LIMIT_TRIAL_S || p.check_timeout_s > LIMIT_TRIAL_S)
		return false;
	*ret = p;
	return true;
}
