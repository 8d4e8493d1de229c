/*
 * demand.c: see demand.h.
 */
#include "config.h"

#include "rules/demand.h"

#include <errno.h>
#include <sodium.h>

#include "base/limits.h"
#include "rules/rules.h"

void
demand_add(struct buf *b, const struct demand *d)
{
	buf_slice16(b, d->check);
	buf_slice16(b, d->path);
	buf_slice32(b, d->content);
}

int
demand_next(struct reader *r, struct demand *ret)
{
	if (reader_done(r))
		return 0;
	ret->check = reader_slice16(r, LIMIT_PROGRAM_NAME);
	ret->path = reader_slice16(r, LIMIT_PATH);
	ret->content = reader_slice32(r, LIMIT_FILE_MAX);
	return reader_ok(r) && rule_is_program(ret->check) && ret->path.len != 0 ? 1 : -EBADMSG;
}

void
demand_hash(struct slice list, uint8_t ret[DEMAND_HASH])
{
	(void)crypto_generichash(ret, DEMAND_HASH, list.ptr, list.len, NULL, 0);
}
