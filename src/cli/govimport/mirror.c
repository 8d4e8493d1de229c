/*
 * mirror.c: see mirror.h.
 */
#include "config.h"

#include "govimport/mirror.h"

#include <sys/random.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"
#include "base/limits.h"
#include "govcommon/govcommon.h"

enum { ACL_ALL = 31, MODE_EPHEMERAL = 1, MODE_SEQUENTIAL = 2 };
/* A ZooKeeper's sequence only counts what is made: so many nodes at once, and at most. */
enum { PASS_AT_ONCE = 500, PASS_MAX = 1000000 };

/* As one of the two has it. */
struct node {
	bool exists, is_ephemeral, is_null;
	struct buf data, acl; /* that as it travels */
	int32_t next_number;  /* of its sequence */
	char **children;      /* in order */
	size_t n_children;
};

static void *
must_have(void *memory)
{
	if (memory == NULL)
		exit(gov_fail("no memory"));
	return memory;
}

/* True: it has gone well. */
static bool
went_well(struct mirror *m, const struct remote *r, const char *path, enum zk_error err)
{
	if (err == ZK_OK)
		return true;
	m->n_failed++;
	if (err == ZK_NO_AUTH)
		gov_note("%s: %s: its ACL doesn't allow that: log in with --auth", r->url, path);
	else
		gov_note("%s: %s: refused, with ZooKeeper's error %d", r->url, path, err);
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
	uint32_t cversion;

	(void)reader_raw(r, 4 * sizeof(int64_t) + sizeof(int32_t));
	cversion = (uint32_t)jute_int(r);
	(void)jute_int(r);
	n->is_ephemeral = jute_long(r) != 0;
	(void)jute_int(r);
	/* It counts those that have come, and those that have gone. */
	n->next_number = (int32_t)(((uint64_t)cversion + (uint32_t)jute_int(r)) / 2);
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

/* False: it isn't there. */
static bool
write_node(struct mirror *m, const char *path, const struct node *from, const struct node *to)
{
	struct buf *b;

	if (to->exists && slice_eq(buf_slice(&from->data), buf_slice(&to->data)))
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
			gov_note("%s: %s: its sequence is %" PRId32 " numbers behind", m->to.url,
			    path, lacks);
			m->n_failed++;
			return;
		}
		remote_keep(&m->from);
		if (!pass_numbers(m, path, next - 1, first ? 1 : lacks < PASS_AT_ONCE ? lacks :
		    PASS_AT_ONCE))
			return;
	}
}

static void
finish_node(struct mirror *m, const char *path, const struct node *from, const struct node *to)
{
	bool masked, open = is_open(from, &masked);
	struct buf *b;

	if (from->next_number > to->next_number)
		write_sequence(m, path, from->next_number);
	if (to->exists ? slice_eq(buf_slice(&from->acl), buf_slice(&to->acl)) : open)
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
	for (size_t i = 0; i < to->n_children && (m->deletes || !from->exists); i++) {
		if (has_child(from, to->children[i]))
			continue;
		below = path_below(path, to->children[i]);
		mirror_path(m, below, MIRROR_ALL);
		free(below);
	}
}

static void
mirror_node(struct mirror *m, const char *path, const struct node *from, const struct node *to,
    enum mirror_depth depth)
{
	bool masked;

	m->n_nodes += from->exists && !from->is_ephemeral;
	m->n_ephemeral += from->is_ephemeral;
	if (from->is_ephemeral || to->is_ephemeral)
		return;
	(void)is_open(from, &masked);
	if (masked) { /* with that ACL nobody would have it */
		(void)went_well(m, &m->from, path, ZK_NO_AUTH);
		return;
	}
	if (from->exists ? !write_node(m, path, from, to) : !to->exists)
		return;
	mirror_children(m, path, from, to, depth);
	if (from->exists && depth == MIRROR_LAST)
		finish_node(m, path, from, to);
	if (from->exists)
		return;
	jute_put_int(remote_ask(&m->to, OP_DELETE, path), -1);
	m->n_removed += write_well(m, path);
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
			exit(gov_fail("%s: there is no such node", m->from.url));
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
	char credentials[64] = "gov-import:";
	uint8_t password[16];

	if (getrandom(password, sizeof(password), 0) != sizeof(password))
		abort(); /* only before the kernel has booted */
	hex_print(password, sizeof(password), credentials + strlen(credentials));
	remote_login(&m->to, slice_str(credentials));
	remote_digest(slice_str(credentials), m->own_id);
	make_parents(m);
}
