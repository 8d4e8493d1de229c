/*
 * list.c: the list of members, which is the log's.
 *
 * It is in the log's first entry, and stays.  A host that counted another
 * majority than the others could decide without them, so a configuration that
 * lists other ids is refused.  Names and addresses are the configuration's alone.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "logbase/logbase.h"
#include "raft/guard.h"
#include "wal/wal.h"

static void add_missing(const struct list *, const struct list *, const char *,
    struct buf *);
static bool list_has(const struct list *, uint64_t id);

int
list_logged(const char *state_dir, struct list *ret)
{
	uint8_t logbase_bytes[WAL_LOGBASE_BYTES];
	struct raft_configuration c;
	struct raft_buffer payload;
	struct logbase logbase;
	size_t len;
	struct wal_entry e;
	uint8_t *bytes = NULL;
	char dir[4096];
	int err;

	if (snprintf(dir, sizeof(dir), "%s/wal", state_dir) >=
	    (int)sizeof(dir))
		return -ENAMETOOLONG;
	err = wal_peek_logbase(dir, logbase_bytes, &len);
	if (err == 0)
		err = logbase_decode(slice_of(logbase_bytes, len), &logbase);
	payload.base = (void *)(uintptr_t)(err == 0 ? logbase.conf.ptr : NULL);
	payload.len = err == 0 ? logbase.conf.len : 0;
	if (err != 0 || guard_member_decode(&payload, &c) != 0) {
		err = wal_peek(dir, &bytes, &e);
		if (err != 0)
			return err;
		payload.base = (void *)(uintptr_t)e.payload.ptr;
		payload.len = e.payload.len;
		if (e.type != RAFT_CHANGE ||
		    guard_member_decode(&payload, &c) != 0) {
			free(bytes);
			return -ENOENT; /* opening the log will say what it is */
		}
	}
	*ret = (struct list){0};
	for (unsigned i = 0; i < c.n && i < LIMIT_MEMBERS; i++) {
		struct list_host *m = &ret->hosts[ret->n++];

		m->id = c.servers[i].id;
		snprintf(m->address, sizeof(m->address), "%s",
		    c.servers[i].address);
	}
	raft_configuration_close(&c);
	free(bytes);
	return 0;
}

bool
list_differs(const struct list *ours, const struct list *theirs,
    char ret[LIST_TEXT_BYTES])
{
	struct buf b;

	buf_init(&b, LIST_TEXT_BYTES - 1);
	add_missing(ours, theirs, "it adds", &b);
	add_missing(theirs, ours, "it lacks", &b);
	if (b.len > 0)
		memcpy(ret, b.ptr, b.len);
	ret[b.len] = '\0';
	buf_fini(&b);
	return ret[0] != '\0';
}

/* "it adds b (id), c (id)": those of one that another one has not. */
static void
add_missing(const struct list *of, const struct list *in, const char *verb,
    struct buf *b)
{
	bool any = false;

	for (unsigned i = 0; i < of->n; i++) {
		const struct list_host *m = &of->hosts[i];

		if (list_has(in, m->id))
			continue;
		if (any)
			buf_printf(b, ", ");
		else
			buf_printf(b, "%s%s ", b->len > 0 ? "; " : "", verb);
		if (m->name[0] != '\0')
			buf_printf(b, "%s (%016" PRIx64 ")", m->name, m->id);
		else
			buf_printf(b, "%016" PRIx64 "%s%s", m->id,
			    m->address[0] != '\0' ? " at " : "", m->address);
		any = true;
	}
}

static bool
list_has(const struct list *l, uint64_t id)
{
	for (unsigned i = 0; i < l->n; i++) {
		if (l->hosts[i].id == id)
			return true;
	}
	return false;
}
