/*
 * mvcc.c: an AVL tree of version chains.
 *
 * Each node knows how many keys its subtree has, and when the subtree last changed.  Every page
 * of a paginated list reports the number of remaining keys, which would otherwise make the whole
 * list quadratic.  The same totals let a scan skip runs of deleted keys.
 */
#include "config.h"

#include "etcd/mvcc.h"

#include <sys/param.h>

#include <assert.h>
#include <search.h>

#include "etcd/alloc.h"
#include "etcd/proto.h"

/* Fields of KeyValue. */
enum { KV_KEY = 1, KV_CREATED, KV_MODIFIED, KV_VERSION, KV_VALUE, KV_LEASE };

struct mvcc_node {
	struct mvcc_node *child[2]; /* lesser and greater keys */
	struct kv *newest;	    /* also provides the key */
	int64_t changed;	    /* the subtree has not changed after this revision */
	uint32_t n_live;	    /* keys in the subtree that exist now */
	uint8_t height;
	bool is_live;		    /* `newest' is not a tombstone */
};

static struct kv *
kv_new(struct slice key, struct copy_version *data, int64_t rev)
{
	uint8_t space[LIMIT_ETCD_KEY + 64];
	struct buf head = {.ptr = space, .cap = sizeof(space), .max = sizeof(space)};
	struct kv *kv;

	assert(key.len > 0 && key.len <= LIMIT_ETCD_KEY);
	proto_bytes(&head, KV_KEY, key);
	if (data == NULL) {
		proto_number(&head, KV_MODIFIED, rev);
	} else {
		proto_number(&head, KV_CREATED, (int64_t)data->created);
		proto_number(&head, KV_MODIFIED, (int64_t)data->modified);
		proto_number(&head, KV_VERSION, (int64_t)data->version);
		proto_number(&head, KV_LEASE, (int64_t)data->mark);
		if (data->value.len > 0)
			proto_length(&head, KV_VALUE, data->value.len);
	}
	kv = etcd_allocated(malloc(sizeof(*kv) + head.len));
	*kv = (struct kv){.data = copy_version_hold(data), .since = rev, .n_holders = 1,
	    .key_len = (uint16_t)key.len, .head_len = (uint16_t)head.len};
	memcpy(kv->head, space, head.len);
	return kv;
}

void
kv_hold(struct kv *kv)
{
	kv->n_holders++;
}

void
kv_release(struct kv *kv)
{
	if (--kv->n_holders > 0)
		return;
	copy_version_release(kv->data);
	free(kv);
}

struct slice
kv_head(const struct kv *kv, bool with_value)
{
	size_t omitted = with_value ? 0 : kv_value(kv).len;

	return slice_of(kv->head,
	    kv->head_len - (omitted > 0 ? 1 + proto_varint_size(omitted) : 0));
}

struct kv *
kv_at(struct kv *kv, int64_t rev)
{
	while (kv != NULL && kv->since > rev)
		kv = kv->older;
	return kv != NULL && kv->data != NULL ? kv : NULL;
}

static int
node_height(const struct mvcc_node *n)
{
	return n != NULL ? n->height : 0;
}

static void
node_update(struct mvcc_node *n)
{
	n->height = (uint8_t)(1 + MAX(node_height(n->child[0]), node_height(n->child[1])));
	n->n_live = n->is_live;
	n->changed = n->newest->since;
	for (int side = 0; side < 2; side++) {
		if (n->child[side] == NULL)
			continue;
		n->n_live += n->child[side]->n_live;
		n->changed = MAX(n->changed, n->child[side]->changed);
	}
}

/* Makes the child on that side the root of the subtree. */
static struct mvcc_node *
node_rotate(struct mvcc_node *n, int side)
{
	struct mvcc_node *top = n->child[side];

	assert(top != NULL);
	n->child[side] = top->child[!side];
	top->child[!side] = n;
	node_update(n);
	node_update(top);
	return top;
}

static struct mvcc_node *
node_balance(struct mvcc_node *n)
{
	int lean = node_height(n->child[1]) - node_height(n->child[0]), side = lean > 0;
	struct mvcc_node *tall = n->child[side];

	if (tall == NULL || abs(lean) < 2) {
		node_update(n);
		return n;
	}
	if (node_height(tall->child[!side]) > node_height(tall->child[side]))
		n->child[side] = node_rotate(tall, !side);
	return node_rotate(n, side);
}

/* Makes `kv' the newest version of its key, and updates the totals. */
static struct mvcc_node *
node_insert(struct mvcc_node *n, struct kv *kv)
{
	int order = 0;

	if (n == NULL) {
		n = etcd_alloc(sizeof(*n));
	} else {
		/* The key is elsewhere in memory.  The next node can load during that wait. */
		__builtin_prefetch(n->child[0]);
		__builtin_prefetch(n->child[1]);
		order = slice_cmp(kv_key(kv), kv_key(n->newest));
	}
	if (order != 0) {
		n->child[order > 0] = node_insert(n->child[order > 0], kv);
		/* An overwrite changes no height or count, so the other child need not be read. */
		if (kv->data != NULL && kv->older != NULL && kv->older->data != NULL) {
			n->changed = MAX(n->changed, kv->since);
			return n;
		}
	} else {
		kv->older = n->newest;
		n->newest = kv;
		n->is_live = kv->data != NULL;
	}
	return node_balance(n);
}

/* The key must be in the subtree.  Its versions are left to the caller. */
static struct mvcc_node *
node_remove(struct mvcc_node *n, struct slice key)
{
	struct mvcc_node *next;
	int order;

	assert(n != NULL);
	order = slice_cmp(key, kv_key(n->newest));
	if (order != 0) {
		n->child[order > 0] = node_remove(n->child[order > 0], key);
		return node_balance(n);
	}
	if (n->child[0] == NULL || n->child[1] == NULL) {
		next = n->child[n->child[0] == NULL];
		free(n);
		return next;
	}
	for (next = n->child[1]; next->child[0] != NULL;)
		next = next->child[0];
	n->newest = next->newest;
	n->is_live = next->is_live;
	n->child[1] = node_remove(n->child[1], kv_key(n->newest));
	return node_balance(n);
}

static struct kv *
find_newest(const struct mvcc *m, struct slice key)
{
	for (const struct mvcc_node *n = m->root; n != NULL;) {
		int order = slice_cmp(key, kv_key(n->newest));

		if (order == 0)
			return n->newest;
		n = n->child[order > 0];
	}
	return NULL;
}

static int
compare_keys(const void *a, const void *b)
{
	return slice_cmp(kv_key(a), kv_key(b));
}

/* Adds a version to the tsearch(3) tree of its lease, if it has a lease, or removes it. */
static void
index_lease(struct mvcc *m, const struct kv *kv, bool is_current)
{
	void *root;

	if (kv == NULL || kv->data == NULL || kv->data->mark == 0)
		return;
	root = idmap_find(&m->leases, kv->data->mark);
	if (root != NULL)
		idmap_remove(&m->leases, kv->data->mark);
	if (is_current)
		(void)etcd_allocated(tsearch(kv, &root, compare_keys));
	else
		(void)tdelete(kv, &root, compare_keys);
	if (root != NULL)
		idmap_add(&m->leases, kv->data->mark, root);
}

struct lease_walk {
	mvcc_visit_fn *visit;
	void *arg;
};

static void
visit_lease_node(const void *node, VISIT stage, void *arg)
{
	const struct lease_walk *walk = arg;

	if (stage == postorder || stage == leaf)
		walk->visit(walk->arg, *(const struct kv *const *)node);
}

void
mvcc_visit_leased(const struct mvcc *m, int64_t lease, mvcc_visit_fn *visit, void *arg)
{
	twalk_r(idmap_find(&m->leases, (uint64_t)lease), visit_lease_node,
	    &(struct lease_walk){visit, arg});
}

static void
release_chain(struct mvcc *m, struct kv *kv)
{
	for (struct kv *older; kv != NULL; kv = older) {
		older = kv->older;
		kv->older = NULL;
		m->n_bytes -= kv->head_len + kv_value(kv).len;
		kv_release(kv);
	}
}

static void
node_free(struct mvcc *m, struct mvcc_node *n)
{
	if (n == NULL)
		return;
	node_free(m, n->child[0]);
	node_free(m, n->child[1]);
	index_lease(m, n->newest, false);
	release_chain(m, n->newest);
	free(n);
}

void
mvcc_clear(struct mvcc *m)
{
	node_free(m, m->root);
	idmap_fini(&m->leases);
	free(m->journal);
	*m = (struct mvcc){0};
}

static void
journal_append(struct mvcc *m, struct kv *kv)
{
	if (m->end == m->capacity) {
		m->end -= m->first;
		if (m->first > 0)
			memmove(m->journal, m->journal + m->first, m->end * sizeof(struct kv *));
		m->first = 0;
		m->capacity = m->end + m->end / 2 + 64;
		m->journal = etcd_allocated(realloc(m->journal, m->capacity * sizeof(struct kv *)));
	}
	m->journal[m->end++] = kv;
}

void
mvcc_add(struct mvcc *m, struct slice key, struct copy_version *data, int64_t rev)
{
	struct kv *kv = kv_new(key, data, rev);

	m->n_bytes += kv->head_len + kv_value(kv).len;
	m->root = node_insert(m->root, kv);
	index_lease(m, kv->older, false);
	index_lease(m, kv, true);
	if (rev != 0)
		journal_append(m, kv);
}

bool
mvcc_prune(struct mvcc *m, int64_t rev, size_t max)
{
	for (; m->first < m->end && m->journal[m->first]->since < rev; m->first++) {
		struct kv *kv = m->journal[m->first];

		if (max-- == 0)
			return true;
		m->pruned = kv->since;
		release_chain(m, kv->older);
		kv->older = NULL;
		if (kv->data == NULL && find_newest(m, kv_key(kv)) == kv) {
			m->root = node_remove(m->root, kv_key(kv));
			release_chain(m, kv);
		}
	}
	return false;
}

struct kv *
mvcc_get(const struct mvcc *m, struct slice key, int64_t rev)
{
	return kv_at(find_newest(m, key), rev);
}

/* `inside' has bit 0 if no key of the subtree is before the span, and bit 1 if none is after it. */
static size_t
node_count(const struct mvcc_node *n, const struct key_span *span, int64_t rev, unsigned inside)
{
	int place;

	if (n == NULL)
		return 0;
	if (inside == 3 && n->changed <= rev)
		return n->n_live;
	place = inside == 3 ? 0 : span_locate(*span, kv_key(n->newest));
	if (place != 0)
		return node_count(n->child[place < 0], span, rev, inside);
	return (kv_at(n->newest, rev) != NULL) + node_count(n->child[0], span, rev, inside | 2) +
	    node_count(n->child[1], span, rev, inside | 1);
}

size_t
mvcc_count(const struct mvcc *m, struct key_span span, int64_t rev)
{
	return node_count(m->root, &span, rev, 0);
}

size_t
mvcc_seek(const struct mvcc *m, int64_t rev)
{
	size_t low = m->first, high = m->end;

	/* Nearly all watches ask for the last few changes. */
	if (high - low > 64 && m->journal[high - 64]->since < rev)
		low = high - 64;
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (m->journal[middle]->since < rev)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void
scan_descend(struct mvcc_scan *scan, const struct mvcc_node *n)
{
	while (n != NULL && (n->n_live > 0 || n->changed > scan->rev)) {
		int place = span_locate(scan->span, kv_key(n->newest));

		if (place == 0) {
			assert(scan->depth < MVCC_HEIGHT_MAX);
			scan->stack[scan->depth++] = n;
		}
		n = n->child[place == 0 ? scan->descending : place < 0];
	}
}

void
mvcc_scan(const struct mvcc *m, struct key_span span, int64_t rev, bool descending,
    struct mvcc_scan *ret)
{
	ret->span = span;
	ret->rev = rev;
	ret->descending = descending;
	ret->depth = 0;
	scan_descend(ret, m->root);
}

struct kv *
mvcc_next_newest(struct mvcc_scan *scan)
{
	const struct mvcc_node *n;

	if (scan->depth == 0)
		return NULL;
	n = scan->stack[--scan->depth];
	scan_descend(scan, n->child[!scan->descending]);
	return n->newest;
}

struct kv *
mvcc_next(struct mvcc_scan *scan)
{
	struct kv *kv = NULL;

	while (kv == NULL && scan->depth > 0)
		kv = kv_at(mvcc_next_newest(scan), scan->rev);
	return kv;
}

int64_t
mvcc_next_change(const struct mvcc *m, struct key_span span, int64_t rev, size_t max)
{
	int64_t first = INT64_MAX;
	struct mvcc_scan scan;
	size_t n = 0;

	mvcc_scan(m, span, rev - 1, false, &scan);
	for (const struct kv *kv; n++ < max && (kv = mvcc_next_newest(&scan)) != NULL;) {
		for (; kv != NULL && kv->since >= rev && n++ < max; kv = kv->older)
			first = kv->since < first ? kv->since : first;
	}
	return n > max ? rev : first;
}
