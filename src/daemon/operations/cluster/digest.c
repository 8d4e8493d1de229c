/*
 * digest.c: the digest of the tree, and whether the tree is what its rules say.
 *
 * That takes all of it: seconds, where there are a million files.  A thread does it, until
 * nobody waits for the answer any more.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"
#include "operations/handlers.h"
#include "tree/tree.h"

struct digesting {
	uv_work_t work;
	struct ctl *ctl;
	struct ctl_call *client; /* NULL: it has gone */
	struct store_txn *txn;
	struct tree_meta meta;
	uint8_t kept[STORE_DIGEST_LEN], scanned[STORE_DIGEST_LEN];
	int err;
	char why[256]; /* where err is not 0 */
};

static void compute_digest(uv_work_t *);
static void digest_leave(void *);
static void send_digest(uv_work_t *, int status);

int
answer_digest(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct digesting *d = calloc(1, sizeof(*d));

	if (d == NULL)
		return -ENOMEM;
	d->ctl = c->ctl;
	d->client = c;
	d->txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	store_careful(d->txn);
	d->work.data = d;
	if (uv_queue_work(c->ctl->door.loop, &d->work, compute_digest, send_digest) != 0) {
		store_abort(d->txn);
		free(d);
		return -ENOMEM;
	}
	c->state = d;
	c->cleanup = digest_leave;
	c->ctl->n_open++;
	return 1;
}

static void
compute_digest(uv_work_t *work)
{
	struct digesting *d = work->data;

	(void)tree_meta_get(d->txn, &d->meta);
	store_digest(d->txn, d->kept);
	store_digest_scan(d->txn, d->scanned);
	d->err = tree_check(d->txn, d->why, sizeof(d->why));
	if (d->err == 0 && store_error(d->txn) != 0) {
		snprintf(d->why, sizeof(d->why), "cannot read the local database; see the govfsd "
		    "log");
		d->err = store_error(d->txn);
	}
	if (d->err == 0 && memcmp(d->kept, d->scanned, sizeof(d->kept)) != 0) {
		snprintf(d->why, sizeof(d->why),
		    "the stored digest does not match the database contents");
		d->err = -EUCLEAN;
	}
}

static void
send_digest(uv_work_t *work, int status)
{
	struct digesting *d = work->data;
	struct ctl *ctl = d->ctl;
	char hex[2 * STORE_DIGEST_LEN + 1];

	store_abort(d->txn);
	if (d->client != NULL) {
		d->client->cleanup = NULL;
		hex_print(d->kept, STORE_DIGEST_LEN, hex);
		ctl_reply(d->client, json_pack("{s:b, s:I, s:s, s:s}", "ok", 1, "rev",
		    (json_int_t)d->meta.rev, "digest", hex, "check",
		    d->err == 0 ? "ok" : d->why));
	}
	free(d);
	ctl_closed(ctl);
}

static void
digest_leave(void *state)
{
	struct digesting *d = state;

	store_interrupt(d->txn);
	d->client = NULL;
}
