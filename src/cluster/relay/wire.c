/*
 * wire.c: see wire.h.
 */
#include "config.h"

#include "relay/wire.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "tree/tree.h"

static const char *const roles[] = {"voter", "leader", "standby"};
enum { N_ROLES = sizeof(roles) / sizeof(roles[0]) };

struct relay_position
relay_position_of(struct store *store)
{
	struct store_txn *txn = store_begin(store, STORE_READ);
	struct tree_applied applied;
	struct tree_meta meta = {0};

	tree_applied_get(txn, &applied);
	(void)tree_meta_get(txn, &meta);
	store_abort(txn);
	return (struct relay_position){applied.index, meta.clock_ns};
}

/* The replica applies the commands of an entry one nanosecond apart. */
uint64_t
relay_entry_time_ns(struct slice entry)
{
	struct entry_reader r;

	return entry_open(entry, &r) == 0 ? r.header.time_ns + r.header.n - 1 : 0;
}

void
relay_status_take(struct engine *e, struct relay_status *ret)
{
	struct engine_status s;

	engine_status(e, &s);
	*ret = (struct relay_status){.health = s.health,
	    .leader = s.leader,
	    .term = s.term,
	    /* What Raft has behind the last command is sent to no follower. */
	    .commit = s.applied < s.commit ? s.commit : tree_applied_index(engine_store(e)),
	    .n_voters = s.n_voters,
	    .n_alive = s.n_alive,
	    .path = {engine_self(e)}};
	snprintf(ret->trouble, sizeof(ret->trouble), "%s", s.disk == NULL ? "" : s.disk);
	ret->n_path = 1 + engine_path(e, ret->path + 1);
	ret->n_members = engine_members(e, ret->members, LIMIT_MEMBERS);
}

static uint8_t
role_number(const char *role)
{
	uint8_t i = 0;

	while (i < N_ROLES && strcmp(roles[i], role) != 0)
		i++;
	return i < N_ROLES ? i : 0;
}

void
relay_status_put(struct buf *b, const struct relay_status *s)
{
	buf_u8(b, (uint8_t)s->health);
	buf_u64(b, s->leader);
	buf_u64(b, s->term);
	buf_u64(b, s->commit);
	buf_u8(b, (uint8_t)s->n_voters);
	buf_u8(b, (uint8_t)s->n_alive);
	buf_slice16(b, slice_str(s->trouble));
	buf_u8(b, (uint8_t)s->n_path);
	for (unsigned i = 0; i < s->n_path; i++)
		buf_u64(b, s->path[i]);
	buf_u8(b, (uint8_t)s->n_members);
	for (unsigned i = 0; i < s->n_members; i++) {
		const struct engine_member *m = &s->members[i];

		buf_u64(b, m->id);
		buf_slice16(b, slice_str(m->name));
		buf_slice16(b, slice_str(m->address));
		buf_u8(b, role_number(m->role));
		buf_u8(b, m->alive);
		buf_u64(b, m->applied);
		buf_u64(b, m->rev);
		buf_u64(b, m->replayed);
	}
}

/* One word, as it is printed; "" where it is none. */
static void
get_word(struct reader *r, char *ret, size_t size)
{
	struct slice s = reader_slice16(r, size - 1);

	for (size_t i = 0; i < s.len; i++) {
		if (!isgraph(((const unsigned char *)s.ptr)[i]))
			reader_fail(r);
	}
	ret[0] = '\0';
	if (reader_ok(r) && s.len > 0) {
		memcpy(ret, s.ptr, s.len);
		ret[s.len] = '\0';
	}
}

static void
get_member(struct reader *r, struct engine_member *ret)
{
	uint8_t role;

	ret->id = reader_u64(r);
	get_word(r, ret->name, sizeof(ret->name));
	get_word(r, ret->address, sizeof(ret->address));
	role = reader_u8(r);
	ret->role = roles[role < N_ROLES ? role : 0];
	ret->alive = reader_u8(r) != 0;
	ret->applied = reader_u64(r);
	ret->rev = reader_u64(r);
	ret->replayed = reader_u64(r);
}

static void
get_trouble(struct reader *r, char ret[512])
{
	struct slice s = reader_slice16(r, 511);

	for (size_t i = 0; reader_ok(r) && i < s.len; i++) {
		ret[i] = ((const char *)s.ptr)[i];
		if (!isprint((unsigned char)ret[i]))
			ret[i] = '?';
	}
}

bool
relay_status_get(struct reader *r, struct relay_status *ret)
{
	struct relay_status s = {.health = reader_u8(r)};

	s.leader = reader_u64(r);
	s.term = reader_u64(r);
	s.commit = reader_u64(r);
	s.n_voters = reader_u8(r);
	s.n_alive = reader_u8(r);
	get_trouble(r, s.trouble);
	s.n_path = reader_u8(r);
	if (s.health > ENGINE_LOST || s.n_path == 0 || s.n_path > LIMIT_FEED_DEPTH + 1)
		return false;
	for (unsigned i = 0; i < s.n_path; i++)
		s.path[i] = reader_u64(r);
	s.n_members = reader_u8(r);
	if (s.n_members > LIMIT_MEMBERS)
		return false;
	for (unsigned i = 0; i < s.n_members; i++)
		get_member(r, &s.members[i]);
	if (!reader_done(r))
		return false;
	*ret = s;
	return true;
}

void
relay_place_put(struct buf *b, const struct relay_place *p)
{
	buf_u64(b, p->id);
	buf_raw(b, p->key, sizeof(p->key));
	buf_slice16(b, slice_str(p->name));
	buf_slice16(b, slice_str(p->address));
}

bool
relay_place_get(struct reader *r, struct relay_place *ret)
{
	struct relay_place p = {.id = reader_u64(r)};
	struct slice key = reader_raw(r, sizeof(p.key));

	get_word(r, p.name, sizeof(p.name));
	get_word(r, p.address, sizeof(p.address));
	if (!reader_ok(r) || p.id == 0)
		return false;
	memcpy(p.key, key.ptr, sizeof(p.key));
	*ret = p;
	return true;
}
