/*
 * ttl.c: the ttl files of the tree, hashed, and a heap of when they expire.
 *
 * A refresh only moves expiry_ns; the heap is put right when a file comes to
 * its top, so that a refresh costs a look into the hash, however many there are.
 */
#include "config.h"

#include "lease/ttl.h"

#include <stdlib.h>

static void heap_set(struct ttl_table *, size_t, struct ttl_file *);
static void sift_up(struct ttl_table *, size_t);
static void sift_down(struct ttl_table *, size_t);

struct ttl_file *
ttl_find(struct ttl_table *t, uint64_t node)
{
	return idmap_find(&t->files, node);
}

struct ttl_file *
ttl_add(struct ttl_table *t, uint64_t node)
{
	struct ttl_file *n = ttl_find(t, node);

	if (n != NULL)
		return n;
	n = calloc(1, sizeof(*n));
	if (n == NULL)
		abort();
	n->node = node;
	n->heap_idx = TTL_NO_HEAP;
	idmap_add(&t->files, node, n);
	return n;
}

void
ttl_remove(struct ttl_table *t, struct ttl_file *n)
{
	ttl_disarm(t, n);
	if (n->is_refreshed) /* rare: it died right after that */
		SLIST_REMOVE(&t->refreshed, n, ttl_file, link);
	idmap_remove(&t->files, n->node);
	free(n);
}

void
ttl_unwatch(struct ttl_table *t)
{
	void **all = idmap_list(&t->files);
	struct ttl_file *n;

	t->n_heap = 0;
	SLIST_INIT(&t->refreshed);
	for (size_t i = 0; (n = all[i]) != NULL; i++) {
		n->heap_idx = TTL_NO_HEAP;
		n->ttl_ns = 0;
		n->is_refreshed = n->proposed = false;
		if (n->wall_ns == 0 && n->n_revoking == 0)
			ttl_remove(t, n);
	}
	free((void *)all);
}

void
ttl_fini(struct ttl_table *t)
{
	void **all = idmap_list(&t->files);

	for (void **n = all; *n != NULL; n++)
		free(*n);
	free((void *)all);
	idmap_fini(&t->files);
	free(t->heap);
}

void
ttl_refreshed_all(struct ttl_table *t)
{
	void **all = idmap_list(&t->files);
	struct ttl_file *n;

	for (size_t i = 0; (n = all[i]) != NULL; i++) {
		if (n->wall_ns != 0)
			ttl_refreshed(t, n);
	}
	free((void *)all);
}

void
ttl_refreshed(struct ttl_table *t, struct ttl_file *n)
{
	if (n->is_refreshed)
		return;
	n->is_refreshed = true;
	SLIST_INSERT_HEAD(&t->refreshed, n, link);
}

void
ttl_arm(struct ttl_table *t, struct ttl_file *n)
{
	if (n->heap_idx != TTL_NO_HEAP) {
		if (n->expiry_ns < n->due_ns) {
			n->due_ns = n->expiry_ns;
			sift_up(t, n->heap_idx);
		}
		return;
	}
	if (t->n_heap == t->cap_heap) {
		t->cap_heap = t->cap_heap == 0 ? 256 : 2 * t->cap_heap;
		t->heap = realloc(t->heap, t->cap_heap * sizeof(*t->heap));
		if (t->heap == NULL)
			abort();
	}
	n->due_ns = n->expiry_ns;
	heap_set(t, t->n_heap++, n);
	sift_up(t, n->heap_idx);
}

void
ttl_disarm(struct ttl_table *t, struct ttl_file *n)
{
	size_t i = n->heap_idx;
	struct ttl_file *last;

	if (i == TTL_NO_HEAP)
		return;
	n->heap_idx = TTL_NO_HEAP;
	last = t->heap[--t->n_heap];
	if (last == n)
		return;
	heap_set(t, i, last);
	sift_up(t, i);
	sift_down(t, last->heap_idx);
}

struct ttl_file *
ttl_first(struct ttl_table *t, uint64_t until)
{
	struct ttl_file *n;

	while (t->n_heap > 0 && (n = t->heap[0])->due_ns <= until) {
		if (n->expiry_ns <= until)
			return n;
		n->due_ns = n->expiry_ns;
		sift_down(t, 0);
	}
	return NULL;
}

static void
heap_set(struct ttl_table *t, size_t i, struct ttl_file *n)
{
	t->heap[i] = n;
	n->heap_idx = i;
}

static void
sift_up(struct ttl_table *t, size_t i)
{
	struct ttl_file *n = t->heap[i];

	for (; i > 0 && t->heap[(i - 1) / 2]->due_ns > n->due_ns;
	     i = (i - 1) / 2)
		heap_set(t, i, t->heap[(i - 1) / 2]);
	heap_set(t, i, n);
}

static void
sift_down(struct ttl_table *t, size_t i)
{
	struct ttl_file *n = t->heap[i];
	size_t child;

	while ((child = 2 * i + 1) < t->n_heap) {
		if (child + 1 < t->n_heap &&
		    t->heap[child + 1]->due_ns < t->heap[child]->due_ns)
			child++;
		if (t->heap[child]->due_ns >= n->due_ns)
			break;
		heap_set(t, i, t->heap[child]);
		i = child;
	}
	heap_set(t, i, n);
}
