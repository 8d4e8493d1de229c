/*
 * old.c: numbers for nodes of the past, and which of them the kernel knows.
 *
 * Each node has one of its own at each revision, never that of the present: cp(1),
 * diff(1) and tar(1) take two files with one number for the same.  It follows from what
 * it stands for, so that it is the same again when the kernel has forgotten it meanwhile,
 * and a second name of the file comes up.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "base/metric.h"
#include "govdir/govdir_internal.h"

/* In a handover, this bit of the kind holds `by_time`. */
enum { CARRIED_BY_TIME = 1 << 8 };

static bool
is_same_old(const struct gov_old *a, const struct gov_old *b)
{
	return a->kind == b->kind && a->rev == b->rev && a->node == b->node &&
	    a->by_time == b->by_time && (a->path == NULL || strcmp(a->path, b->path) == 0);
}

/* As splitmix64 ends: each bit of what goes in changes half of those that come out. */
static uint64_t
mix_bits(uint64_t x)
{
	x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
	return x ^ x >> 31;
}

bool
govdir_is_past(uint64_t ino)
{
	return gov_is_old(ino);
}

const struct gov_old *
gov_old_find(struct govdir *g, uint64_t ino)
{
	struct gov_old *o;

	HASH_FIND(hh, g->old, &ino, sizeof ino, o);
	return o;
}

uint64_t
gov_old_number(struct govdir *g, const struct gov_old *of)
{
	uint64_t x = mix_bits(mix_bits(of->rev + ((uint64_t)of->kind << 60)) + of->node);
	const struct gov_old *o;

	if (of->by_time)
		x = mix_bits(x);
	for (const char *p = of->path; p != NULL && *p != '\0'; p++)
		x = mix_bits(x + (uint8_t)*p);
	/* With a million of them, once in two million runs another has it. */
	do
		o = gov_old_find(g, GOV_OLD | (x++ & GOV_OLD_BITS));
	while (o != NULL && !is_same_old(o, of));
	return GOV_OLD | ((x - 1) & GOV_OLD_BITS);
}

static void
own_path(struct gov_old *o)
{
	if (o->kind != OLD_OF)
		return;
	o->path = strdup(o->path);
	assert(o->path != NULL);
}

void
gov_old_remember(struct govdir *g, const struct gov_old *of)
{
	uint64_t ino = gov_old_number(g, of);
	struct gov_old *o;

	HASH_FIND(hh, g->old, &ino, sizeof ino, o);
	if (o == NULL) {
		o = calloc(1, sizeof *o);
		assert(o != NULL);
		*o = *of;
		o->ino = ino;
		o->n_lookup = 0;
		own_path(o);
		HASH_ADD(hh, g->old, ino, sizeof o->ino, o);
		metric_set(METRIC_old_nodes, HASH_COUNT(g->old));
	}
	o->n_lookup++;
}

static void
drop_old(struct govdir *g, struct gov_old *o)
{
	HASH_DEL(g->old, o);
	metric_set(METRIC_old_nodes, HASH_COUNT(g->old));
	free((char *)o->path);
	free(o);
}

void
gov_old_forget(struct govdir *g, uint64_t ino, uint64_t n)
{
	struct gov_old *o;

	HASH_FIND(hh, g->old, &ino, sizeof ino, o);
	if (o == NULL)
		return;
	o->n_lookup -= n < o->n_lookup ? n : o->n_lookup;
	if (o->n_lookup == 0)
		drop_old(g, o);
}

bool
gov_old_crowded(const struct govdir *g)
{
	return HASH_COUNT(g->old) >= LIMIT_OLD_NODES;
}

void
gov_old_free(struct govdir *g)
{
	struct gov_old *o, *next;

	HASH_ITER (hh, g->old, o, next)
		drop_old(g, o);
	free(g->versions);
}

void
govdir_carry_old(struct govdir *g, struct carry *c)
{
	struct gov_old *o = carry_reads(c) ? NULL : g->old, read;
	char path[LIMIT_PATH];
	uint32_t kind;

	while (carry_more(c, o != NULL)) {
		read = o != NULL ? *o : (struct gov_old){0};
		kind = (uint32_t)read.kind | (read.by_time ? CARRIED_BY_TIME : 0);
		carry_u64(c, &read.ino);
		carry_u32(c, &kind);
		carry_u64(c, &read.rev);
		carry_u64(c, &read.node);
		carry_u64(c, &read.n_lookup);
		if (kind == OLD_OF) {
			snprintf(path, sizeof path, "%s", o != NULL ? o->path : "");
			carry_text(c, path, sizeof path);
			read.path = path;
		}
		if (!carry_reads(c)) {
			o = o->hh.next;
			continue;
		}
		if (gov_old_find(g, read.ino) != NULL)
			carry_damaged();
		read.kind = (enum gov_old_kind)(kind & ~(uint32_t)CARRIED_BY_TIME);
		read.by_time = (kind & CARRIED_BY_TIME) != 0;
		o = malloc(sizeof *o);
		assert(o != NULL);
		*o = read;
		own_path(o);
		HASH_ADD(hh, g->old, ino, sizeof o->ino, o);
		o = NULL;
	}
}
