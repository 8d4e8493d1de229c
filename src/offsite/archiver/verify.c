/*
 * verify.c: all of an archive is restored, to see that it can be.
 *
 * From each checkpoint its entries have to lead to the very tree that the next one has.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/marks.h"
#include "base/when.h"
#include "tree/tree.h"
#include "vault/moment.h"

struct trial {
	struct moment moment;
	struct object first; /* the oldest tree that could be read */
	unsigned n_trees, n_gaps;
	char damage[VAULT_WHY_BYTES]; /* the first that was found; "" */
};

static void __attribute__((format(printf, 2, 3)))
found_damage(struct trial *t, const char *fmt, ...)
{
	char text[VAULT_WHY_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	gov_note("%s", text);
	if (t->damage[0] == '\0')
		memcpy(t->damage, text, sizeof(text));
}

/* What is gone may have been removed as too old meanwhile: it counts if it leaves a hole. */
static void
on_unreadable(struct moment *m, int err)
{
	if (err != -ENOENT)
		found_damage(container_of(m, struct trial, moment), "%s", m->vault->why);
}

static void
digest_of(struct moment *m, uint8_t ret[STORE_DIGEST_LEN])
{
	struct store_txn *txn = store_begin(m->store, STORE_READ);

	store_digest(txn, ret);
	store_abort(txn);
}

static bool
has_gone(const struct trial *t, const struct object *o)
{
	char name[BUCKET_NAME_BYTES];

	object_name(o, name);
	return bucket_has(t->moment.vault->bucket, name) == -ENOENT;
}

/* A name alone anybody may have put there. */
static bool
is_gap(const struct moment *m)
{
	const struct object *gap = catalog_next(&m->catalog, OBJECT_GAP, m->index);
	char name[BUCKET_NAME_BYTES];
	struct buf nothing;

	if (gap == NULL)
		return false;
	object_name(gap, name);
	buf_init(&nothing, 0);
	return vault_get(m->vault, name, &nothing) == 0;
}

/* The entries have ended too soon. */
static void
judge_hole(struct trial *t)
{
	const struct moment *m = &t->moment;

	if (!is_gap(m)) {
		found_damage(t, "%s: changes after revision %" PRIu64 " are missing or corrupt",
		    bucket_name(m->vault->bucket), m->rev);
		return;
	}
	t->n_gaps++;
	gov_note("%s: gap: the changes after revision %" PRIu64 " were never uploaded",
	    bucket_name(m->vault->bucket), m->rev);
}

static int
try_tree(struct trial *t, struct object tree)
{
	uint8_t replayed[STORE_DIGEST_LEN], kept[STORE_DIGEST_LEN];
	struct moment *m = &t->moment;
	int err = t->n_trees == 0 ? 0 : moment_go_on(m, tree.index, MOMENT_ANY, MOMENT_ANY);
	bool reached = t->n_trees > 0 && m->index == tree.index;

	if (err != 0)
		return err;
	if (reached)
		digest_of(m, replayed);
	else if (t->n_trees > 0 && has_gone(t, &t->first))
		t->n_trees = 0; /* as too old, meanwhile */
	else if (t->n_trees > 0)
		judge_hole(t);
	err = moment_load(m, &tree);
	if (err != 0)
		return tree.bad ? 1 : err;
	digest_of(m, kept);
	if (reached && memcmp(replayed, kept, sizeof(kept)) != 0)
		found_damage(t, "%s: replaying the log does not reproduce the checkpoint of "
		    "revision %" PRIu64, bucket_name(m->vault->bucket), tree.rev);
	if (t->n_trees++ == 0)
		t->first = tree;
	return 0;
}

/* The marker is read again because retention may have moved it in the meantime. */
static int
check_oldest(struct trial *t)
{
	struct vault *v = t->moment.vault;
	struct object oldest, again;
	int err = vault_get_oldest(v, &oldest);

	if (err != 0 || oldest.index == 0 || oldest.index >= t->first.index ||
	    !has_gone(t, &oldest))
		return err;
	err = vault_get_oldest(v, &again);
	if (err == 0 && again.index == oldest.index)
		found_damage(t, "%s: the oldest checkpoint (revision %" PRIu64 ") is missing, so "
		    "revisions before %" PRIu64 " cannot be restored; check the bucket's lifecycle "
		    "rules", bucket_name(v->bucket), oldest.rev, t->first.rev);
	return err;
}

/* Behind one that is no use it goes on from the one before. */
static int
try_all(struct trial *t)
{
	struct moment *m = &t->moment;
	struct object tree = {0}, good = {0};
	const struct object *next;
	struct store_txn *txn;
	char why[256];
	int err = moment_look(m);

	while (err == 0 && (next = catalog_tree_behind(&m->catalog, tree.index)) != NULL) {
		tree = *next; /* the catalog may grow meanwhile */
		err = try_tree(t, tree);
		if (err == 0)
			good = tree;
		else if (err == 1)
			err = good.index == 0 ? 0 : moment_load(m, &good);
	}
	if (err == 0 && good.index == 0)
		return vault_fail(m->vault, -ENOENT, "the archive has no readable checkpoint to "
		    "restore from; if the cluster is still running, run 'gov health' there");
	if (err == 0)
		err = moment_go_on(m, MOMENT_ANY, MOMENT_ANY, MOMENT_ANY);
	if (err != 0)
		return err;
	if (m->index < m->head.last || m->index < m->catalog.all[m->catalog.n - 1].index)
		judge_hole(t);
	txn = store_begin(m->store, STORE_READ);
	if (tree_check(txn, why, sizeof(why)) != 0)
		found_damage(t, "%s: the file system data at the newest revision is inconsistent: "
		    "%s",
		    bucket_name(m->vault->bucket), why);
	store_abort(txn);
	return check_oldest(t);
}

static void
print_trial(const struct call *call, const struct trial *t)
{
	const struct moment *m = &t->moment;
	const uint64_t times[] = {t->first.time_s, (m->time_ns + NS_PER_S - 1) / NS_PER_S};
	char when[2][WHEN_BYTES];

	when_print(times[0], when[0]);
	when_print(times[1], when[1]);
	if (call->json)
		gov_print_json(json_pack("{s:s, s:I, s:I, s:I, s:I, s:i, s:i, s:b}", "path",
		    bucket_name(m->vault->bucket), "first_rev", (json_int_t)t->first.rev,
		    "first_seconds", (json_int_t)times[0], "rev", (json_int_t)m->rev, "seconds",
		    (json_int_t)times[1], "checkpoints", t->n_trees, "gaps", t->n_gaps, "whole",
		    t->damage[0] == '\0'));
	else
		gov_print("%s: revisions %" PRIu64 " of %s to %" PRIu64 " of %s, %u checkpoint%s, "
		    "%s", bucket_name(m->vault->bucket), t->first.rev, when[0], m->rev, when[1],
		    t->n_trees, t->n_trees == 1 ? "" : "s", t->damage[0] != '\0' ? "damaged" :
		    t->n_gaps > 0 ? "whole but for what was never shipped" : "whole");
}

/* The timer has it run on hosts without an archive, too. */
int
verify_main(const struct call *call)
{
	static struct trial t;
	struct vault v;
	int code, err = 0;

	if (call->url[0] == '\0')
		return EXIT_OK;
	code = open_entered(&v, call);
	t.moment = (struct moment){.vault = &v, .dir = scratch_store(), .passed = on_unreadable};
	if (code == EXIT_OK && (err = try_all(&t)) != 0)
		code = gov_fail("%s", v.why);
	if (code == EXIT_OK)
		print_trial(call, &t);
	else if (err == -ENOENT || err == -EUCLEAN)
		memcpy(t.damage, v.why, sizeof(t.damage));
	/* An outage or a local error says nothing about the archive: the last verdict stands. */
	if (call->is_own && (code == EXIT_OK || t.damage[0] != '\0'))
		(void)mark_put(call->state, MARK_DAMAGED, t.damage[0] != '\0' ? t.damage : NULL);
	if (t.moment.store != NULL)
		store_pass_on(t.moment.store);
	moment_fini(&t.moment);
	vault_close(&v);
	if (code != EXIT_OK || t.damage[0] != '\0')
		return EXIT_FAILED;
	return t.n_gaps > 0 ? EXIT_TRIMMED : EXIT_OK;
}
