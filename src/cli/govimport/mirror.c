/*
 * mirror.c: see mirror.h.
 */
#include "config.h"

#include "govimport/mirror.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/limits.h"
#include "govcommon/govcommon.h"

enum { ACL_ALL = 31, MODE_EPHEMERAL = 1, MODE_SEQUENTIAL = 2 };
/* A ZooKeeper's sequence only counts what is made: so many nodes at once, and at most. */
enum { PASS_AT_ONCE = 500, PASS_MAX = 1000000 };
enum { MULTI_BYTES = 512 << 10 }; /* well below jute.maxbuffer */

/* As one of the two has it. */
struct node {
	bool exists, is_ephemeral, is_null;
	struct buf data, acl; /* that as it travels */
	struct jute_stat stat;
	int32_t next_number;  /* of its sequence */
	char **children;      /* in order */
	size_t n_children;
};

static void *
must_have(void *memory)
{
	if (memory == NULL)
		exit(gov_fail("out of memory"));
	return memory;
}

static const char *
error_text(enum zk_error err)
{
	switch (err) {
	case ZK_NO_AUTH:
		return "denied by an ACL, a freeze or a rule; for an ACL, pass --auth FILE";
	case ZK_INVALID_ACL:
		return "the ACL is too long or uses an unsupported scheme; change it at the "
		    "source";
	case ZK_BAD_ARGUMENTS:
		return "the path or the data exceeds a limit, or a validator rejected the data";
	case ZK_NOT_EMPTY:
		return "cannot delete a znode that still has children";
	case ZK_NODE_EXISTS:
		return "a client of the destination has created this znode; stop that client";
	default:
		return "the ZooKeeper request failed; see that server's log";
	}
}

/* True: it has gone well. */
static bool
went_well(struct mirror *m, const struct remote *r, const char *path, enum zk_error err)
{
	if (err == ZK_OK)
		return true;
	m->n_failed++;
	gov_note("%s: %s: %s (ZooKeeper error %d)", r->url, path, error_text(err), err);
	return false;
}

/* ---- reading ---- */

static int
by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static void
take_stat(struct reader *r, struct node *n)
{
	jute_stat(r, &n->stat);
	n->is_ephemeral = n->stat.owner != 0;
	n->next_number = (int32_t)n->stat.next_number;
}

/* A name that is a path would lead out of what is imported. */
static void
take_children(struct reader *r, struct node *n)
{
	int32_t count = jute_int(r);

	if (count <= 0 || (size_t)count > reader_left(r))
		return;
	n->children = must_have(calloc((size_t)count, sizeof(*n->children)));
	while (count-- > 0) {
		struct slice name = jute_bytes(r);

		if (name.len > 0 && memchr(name.ptr, '/', name.len) == NULL &&
		    memchr(name.ptr, '\0', name.len) == NULL)
			n->children[n->n_children++] = must_have(strndup(name.ptr, name.len));
	}
	qsort(n->children, n->n_children, sizeof(*n->children), by_name);
}

static enum zk_error
read_parts(struct remote *r, const char *path, bool watches, struct node *n)
{
	struct reader answer;
	struct slice data;
	enum zk_error err;

	buf_u8(remote_ask(r, OP_GET_DATA, path), watches);
	if ((err = remote_answer(r, &answer)) != ZK_OK)
		return err;
	data = jute_bytes(&answer);
	n->is_null = data.ptr == NULL;
	buf_raw(&n->data, data.ptr, data.len);
	take_stat(&answer, n);
	if (n->is_ephemeral)
		return ZK_OK;
	(void)remote_ask(r, OP_GET_ACL, path);
	if ((err = remote_answer(r, &answer)) != ZK_OK)
		return err;
	if (reader_left(&answer) < JUTE_STAT + sizeof(int32_t))
		return ZK_MARSHALLING;
	buf_raw(&n->acl, answer.ptr, reader_left(&answer) - JUTE_STAT);
	buf_u8(remote_ask(r, OP_GET_CHILDREN, path), watches);
	if ((err = remote_answer(r, &answer)) == ZK_OK)
		take_children(&answer, n);
	return err;
}

/* False: it isn't known whether it is there. */
static bool
read_node(struct mirror *m, struct remote *r, const char *path, struct node *ret)
{
	enum zk_error err;

	*ret = (struct node){0};
	buf_init(&ret->data, LIMIT_CLIENT_UNSENT);
	buf_init(&ret->acl, LIMIT_CLIENT_UNSENT);
	err = read_parts(r, path, m->watches && r == &m->from, ret);
	ret->exists = err == ZK_OK;
	return err == ZK_NO_NODE || went_well(m, r, path, err);
}

static void
node_fini(struct node *n)
{
	buf_fini(&n->data);
	buf_fini(&n->acl);
	while (n->n_children > 0)
		free(n->children[--n->n_children]);
	free(n->children);
}

static bool
has_child(const struct node *n, char *name)
{
	return n->n_children > 0 &&
	    bsearch(&name, n->children, n->n_children, sizeof(*n->children), by_name) != NULL;
}

/* ---- ACLs ---- */

static void
put_entry(struct buf *b, const char *scheme, const char *id)
{
	jute_put_int(b, ACL_ALL);
	jute_put_bytes(b, slice_str(scheme));
	jute_put_bytes(b, slice_str(id));
}

/* Does it let everybody do everything?  ret_masked: we were not told its hashes. */
static bool
is_open(const struct node *n, bool *ret_masked)
{
	bool open = false;
	struct reader r;

	*ret_masked = false;
	reader_init(&r, buf_slice(&n->acl));
	for (int32_t count = jute_int(&r); count > 0 && reader_ok(&r); count--) {
		int32_t rights = jute_int(&r);
		struct slice scheme = jute_bytes(&r), id = jute_bytes(&r);

		open |= rights == ACL_ALL && slice_eq(scheme, slice_str("world"));
		*ret_masked |= slice_eq(scheme, slice_str("digest")) && id.len >= 2 &&
		    memcmp((const char *)id.ptr + id.len - 2, ":x", 2) == 0;
	}
	return open;
}

static void
put_acl(const struct mirror *m, struct buf *b, const struct node *n, bool lets_us_in)
{
	size_t at = b->len;
	struct reader r;
	bool masked;

	buf_raw(b, n->acl.ptr, n->acl.len);
	if (!lets_us_in || is_open(n, &masked))
		return;
	reader_init(&r, buf_slice(&n->acl));
	jute_set_int(b, at, (jute_int(&r) & INT16_MAX) + 1);
	put_entry(b, "digest", m->own_id);
}

/* ---- writing ---- */

static bool
write_well(struct mirror *m, const char *path)
{
	struct reader answer;

	return went_well(m, &m->to, path, remote_answer(&m->to, &answer));
}

static void
put_data(struct buf *b, const struct node *n)
{
	if (n->is_null)
		jute_put_int(b, -1);
	else
		jute_put_bytes(b, buf_slice(&n->data));
}

static bool
same_data(const struct node *a, const struct node *b)
{
	return a->is_null == b->is_null && slice_eq(buf_slice(&a->data), buf_slice(&b->data));
}

/* False: it isn't there. */
static bool
write_node(struct mirror *m, const char *path, const struct node *from, const struct node *to)
{
	struct buf *b;

	if (to->exists && same_data(from, to))
		return true;
	b = remote_ask(&m->to, to->exists ? OP_SET_DATA : OP_CREATE, path);
	put_data(b, from);
	if (!to->exists)
		put_acl(m, b, from, true);
	jute_put_int(b, to->exists ? -1 : 0);
	if (!write_well(m, path))
		return to->exists;
	*(to->exists ? &m->n_changed : &m->n_made) += 1;
	return true;
}

static char *
path_below(const char *path, const char *name)
{
	char *ret;

	return must_have(asprintf(&ret, "%s/%s", path, name) < 0 ? NULL : ret);
}

/* A node that is made and removed at once; with a number, or with the next one. */
static bool
pass_numbers(struct mirror *m, const char *path, int32_t last, int32_t n)
{
	char name[sizeof(ZK_PASS_SEQUENCE) + 16], *below;
	struct buf *b = remote_ask(&m->to, OP_MULTI, NULL);
	struct reader answer;

	for (int32_t i = 0; i < n; i++) {
		snprintf(name, sizeof(name), ZK_PASS_SEQUENCE "%010" PRId32, last);
		below = path_below(path, name);
		jute_put_part(b, OP_CREATE, false, -1);
		remote_put_path(&m->to, b, below);
		jute_put_int(b, 0);
		jute_put_int(b, 1);
		put_entry(b, "world", "anyone");
		jute_put_int(b, MODE_EPHEMERAL);
		jute_put_part(b, OP_DELETE, false, -1);
		remote_put_path(&m->to, b, below);
		jute_put_int(b, -1);
		free(below);
	}
	jute_put_part(b, OP_ERROR, true, -1);
	return went_well(m, &m->to, path, remote_answer(&m->to, &answer)) &&
	    went_well(m, &m->to, path, jute_int(&answer) == OP_ERROR ? ZK_NO_AUTH : ZK_OK);
}

/* Clients count on numbers that never come twice.  A door is told the number, and a
 * ZooKeeper has to count up to it. */
static void
write_sequence(struct mirror *m, const char *path, int32_t next)
{
	for (bool first = true;; first = false) {
		struct reader answer;
		struct node to = {0};
		int32_t lacks;

		buf_u8(remote_ask(&m->to, OP_EXISTS, path), false);
		if (!went_well(m, &m->to, path, remote_answer(&m->to, &answer)))
			return;
		take_stat(&answer, &to);
		if (to.next_number >= next)
			return;
		lacks = next - to.next_number;
		if (!first && lacks > PASS_MAX) {
			gov_note("%s: %s: the sequence counter is %" PRId32 " too low, and at most "
			    "%d numbers can be skipped", m->to.url, path, lacks, PASS_MAX);
			m->n_failed++;
			return;
		}
		remote_keep(&m->from);
		if (!pass_numbers(m, path, next - 1, first ? 1 : lacks < PASS_AT_ONCE ? lacks :
		    PASS_AT_ONCE))
			return;
	}
}

static bool
stat_at_destination(struct mirror *m, const char *path, struct jute_stat *ret)
{
	struct reader answer;

	buf_u8(remote_ask(&m->to, OP_EXISTS, path), false);
	if (!went_well(m, &m->to, path, remote_answer(&m->to, &answer)))
		return false;
	jute_stat(&answer, ret);
	return true;
}

/* A ZooKeeper raises a version only by writes.  In each multi, only the last one has the data. */
static void
write_version(struct mirror *m, const char *path, const struct node *from)
{
	size_t each = strlen(m->to.root) + strlen(path) + JUTE_STAT;
	uint32_t most = from->data.len > MULTI_BYTES / 2 ? 1 :
	    (uint32_t)MIN(PASS_AT_ONCE, MULTI_BYTES / 2 / each + 1);
	struct reader answer;
	struct jute_stat to;

	while (stat_at_destination(m, path, &to) && to.version < from->stat.version) {
		uint32_t lacks = from->stat.version - to.version;
		struct buf *b = remote_ask(&m->to, OP_MULTI, NULL);

		if (lacks > PASS_MAX) {
			gov_note("%s: %s: the version is %" PRIu32 " too low, and at most %d "
			    "versions can be skipped", m->to.url, path, lacks, PASS_MAX);
			m->n_failed++;
			return;
		}
		/* A validator of govfs sees only the data that a multi ends with. */
		for (uint32_t n = MIN(lacks, most); n > 0; n--) {
			jute_put_part(b, OP_SET_DATA, false, -1);
			remote_put_path(&m->to, b, path);
			put_data(b, n == 1 ? from : &(const struct node){0});
			jute_put_int(b, -1);
		}
		jute_put_part(b, OP_ERROR, true, -1);
		remote_keep(&m->from);
		if (!went_well(m, &m->to, path, remote_answer(&m->to, &answer)) ||
		    !went_well(m, &m->to, path, jute_int(&answer) == OP_ERROR ? ZK_NO_AUTH : ZK_OK))
			return;
	}
}

/* A gateway takes all counters, and the timestamps, in one request. */
static void
raise_stat(struct mirror *m, const char *path, const struct jute_stat *want)
{
	struct reader answer;
	struct jute_stat to;
	enum zk_error err;
	bool is_lower;
	struct buf *b;

	if (!m->raises_stat || !stat_at_destination(m, path, &to))
		return;
	is_lower = to.version < want->version || to.aversion < want->aversion ||
	    to.next_number < want->next_number || (!m->zxids_are_lower &&
	    (to.czxid < want->czxid || to.mzxid < want->mzxid ||
	    (to.next_number > 0 && to.pzxid < want->pzxid)));
	if (!is_lower && to.ctime_ms == want->ctime_ms && to.mtime_ms == want->mtime_ms)
		return;
	b = remote_ask(&m->to, OP_RAISE_STAT, path);
	jute_put_long(b, want->czxid);
	jute_put_long(b, want->mzxid);
	jute_put_long(b, want->ctime_ms);
	jute_put_long(b, want->mtime_ms);
	jute_put_int(b, (int32_t)want->version);
	jute_put_int(b, (int32_t)(2 * want->next_number));
	jute_put_int(b, (int32_t)want->aversion);
	jute_put_long(b, 0); /* owner */
	jute_put_long(b, 0); /* data length and number of children */
	jute_put_long(b, want->pzxid);
	err = remote_answer(&m->to, &answer);
	if (is_lower && err != ZK_NO_AUTH) /* finish_node() needs no admin permission */
		(void)went_well(m, &m->to, path, err);
}

/* Before each write, so that a copy has higher zxids than its original. */
static void
pass_zxid(struct mirror *m)
{
	if (m->zxids_are_lower || m->to.zxid >= m->from.zxid)
		return;
	(void)remote_sync(&m->to);
	if (m->to.zxid < m->from.zxid && m->raise_zxid(m->from.zxid + LIMIT_LEAP))
		(void)remote_sync(&m->to);
	m->zxids_are_lower = m->to.zxid < m->from.zxid;
}

/* Keeps the final pass short.  The other counters wait: copying children and ACLs adds to them. */
static void
advance_node(struct mirror *m, const char *path, const struct node *from)
{
	struct jute_stat want = from->stat;

	want.aversion = want.next_number = 0;
	raise_stat(m, path, &want);
}

static void
finish_node(struct mirror *m, const char *path, const struct node *from, const struct node *to)
{
	bool masked, open = is_open(from, &masked);
	bool has_acl = to->exists ? slice_eq(buf_slice(&from->acl), buf_slice(&to->acl)) : open;
	struct jute_stat want = from->stat;
	struct buf *b;

	want.aversion -= !has_acl && want.aversion > 0; /* the setACL below counts */
	raise_stat(m, path, &want);
	if (from->stat.version > to->stat.version)
		write_version(m, path, from);
	if (from->next_number > to->next_number)
		write_sequence(m, path, from->next_number);
	if (has_acl)
		return;
	b = remote_ask(&m->to, OP_SET_ACL, path);
	put_acl(m, b, from, false);
	jute_put_int(b, -1);
	(void)write_well(m, path);
}

/* ---- both ---- */

/* What each server has of its own. */
static bool
is_zookeepers(const struct remote *r, const char *path)
{
	return strcmp(r->root[0] == '\0' ? path : r->root, "/zookeeper") == 0;
}

/* Would --delete remove this znode of the destination? */
static bool
is_removable(struct mirror *m, const char *path)
{
	struct jute_stat stat;
	struct reader answer;

	buf_u8(remote_ask(&m->to, OP_EXISTS, path), false);
	if (remote_answer(&m->to, &answer) != ZK_OK)
		return false;
	jute_stat(&answer, &stat);
	return stat.owner == 0 && !is_zookeepers(&m->to, path);
}

static void
mirror_children(struct mirror *m, const char *path, const struct node *from,
    const struct node *to, enum mirror_depth depth)
{
	char *below;

	for (size_t i = 0; i < from->n_children; i++) {
		if (depth == MIRROR_NODE && has_child(to, from->children[i]))
			continue;
		below = path_below(path, from->children[i]);
		mirror_path(m, below, depth == MIRROR_NODE ? MIRROR_ALL : depth);
		free(below);
	}
	for (size_t i = 0; i < to->n_children; i++) {
		if (has_child(from, to->children[i]))
			continue;
		below = path_below(path, to->children[i]);
		if (m->deletes || !from->exists || journal_has(m->journal, below))
			mirror_path(m, below, MIRROR_ALL);
		else
			m->n_extra += is_removable(m, below);
		free(below);
	}
}

/*
 * Is the destination an earlier copy of a znode that the source has deleted and created again?
 * Its counters would stay too high, or it would outlive the ephemeral znode that replaced it.
 */
static bool
is_outdated_copy(const struct mirror *m, const char *path, const struct node *from,
    const struct node *to)
{
	return path[0] != '\0' && from->exists && to->exists && !to->is_ephemeral &&
	    to->n_children == 0 && journal_has(m->journal, path) && (from->is_ephemeral ||
	    (m->raises_stat && from->stat.ctime_ms > to->stat.ctime_ms));
}

static bool
delete_node(struct mirror *m, const char *path)
{
	jute_put_int(remote_ask(&m->to, OP_DELETE, path), -1);
	if (!write_well(m, path))
		return false;
	journal_set(m->journal, path, false);
	m->n_removed++;
	return true;
}

static void
mirror_node(struct mirror *m, const char *path, const struct node *from, const struct node *to,
    enum mirror_depth depth)
{
	static const struct node absent;
	bool masked;

	pass_zxid(m);
	if (is_outdated_copy(m, path, from, to) && delete_node(m, path))
		to = &absent;
	if (from->exists && !from->is_ephemeral && to->is_ephemeral)
		(void)went_well(m, &m->to, path, ZK_NODE_EXISTS);
	m->n_nodes += from->exists && !from->is_ephemeral;
	m->n_ephemeral += from->is_ephemeral;
	if (from->is_ephemeral || to->is_ephemeral)
		return;
	(void)is_open(from, &masked);
	if (masked) { /* with that ACL nobody would have it */
		(void)went_well(m, &m->from, path, ZK_NO_AUTH);
		return;
	}
	if (from->exists)
		journal_set(m->journal, path, true);
	if (from->exists ? !write_node(m, path, from, to) : !to->exists)
		return;
	mirror_children(m, path, from, to, depth);
	if (!from->exists)
		(void)delete_node(m, path);
	else if (depth == MIRROR_LAST)
		finish_node(m, path, from, to);
	else
		advance_node(m, path, from);
}

void
mirror_path(struct mirror *m, const char *path, enum mirror_depth depth)
{
	struct node from, to = {0};

	if (is_zookeepers(&m->from, path) || is_zookeepers(&m->to, path))
		return;
	if (strlen(path) > 4 * LIMIT_PATH) {
		(void)went_well(m, &m->from, path, ZK_BAD_ARGUMENTS);
		return;
	}
	if (read_node(m, &m->from, path, &from) && read_node(m, &m->to, path, &to)) {
		if (from.exists || path[0] != '\0')
			mirror_node(m, path, &from, &to, depth);
		else
			exit(gov_fail("%s: there is no such node; check the path", m->from.url));
	}
	node_fini(&from);
	node_fini(&to);
}

/* What is above the root there. */
static void
make_parents(struct mirror *m)
{
	char *root = m->to.root;
	struct reader answer;

	for (char *slash = root; *root != '\0' && (slash = strchr(slash + 1, '/')) != NULL;) {
		struct buf *b;

		*slash = '\0';
		b = remote_ask(&m->to, OP_CREATE, "");
		*slash = '/';
		jute_put_int(b, 0);
		jute_put_int(b, 1);
		put_entry(b, "world", "anyone");
		jute_put_int(b, 0);
		(void)remote_answer(&m->to, &answer); /* or the root says why not */
	}
}

void
mirror_begin(struct mirror *m)
{
	uint64_t cluster = remote_sync(&m->to);
	char credentials[64];

	m->raises_stat = cluster != 0;
	m->journal = journal_open(m->from.url, m->to.url, cluster);
	(void)remote_sync(&m->from);
	snprintf(credentials, sizeof(credentials), "gov-import:%s", journal_password(m->journal));
	remote_login(&m->to, slice_str(credentials));
	remote_digest(slice_str(credentials), m->own_id);
	make_parents(m);
}
