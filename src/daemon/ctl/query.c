/*
 * query.c: questions about the tree and its past, which threads answer, in turns by user
 * (base/chores.h): whoever looks through a million changes, nobody else waits for him.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "base/container.h"
#include "operations/history/history.h"

static void begin_reading(struct chore *);
static void make_answer(struct chore *);
static void send_answer(struct chore *);

int
query_begin(struct ctl_call *c, query_fn *answer, json_t *request, json_t *reply)
{
	struct query *q = calloc(1, sizeof(*q));
	int err;

	if (q == NULL)
		return -ENOMEM;
	err = principal_copy(&c->caller, &q->caller);
	if (err != 0) {
		free(q);
		return err;
	}
	q->chore = (struct chore){.uid = c->caller.uid, .begin = begin_reading, .work = make_answer,
	    .done = send_answer};
	q->now_ns = engine_time_ns(c->ctl->engine);
	q->ctl = c->ctl;
	q->client = c;
	q->answer = answer;
	q->request = json_incref(request);
	q->reply = json_incref(reply);
	c->query = q;
	chores_add(&c->ctl->chores, &q->chore);
	return 1;
}

static void
begin_reading(struct chore *chore)
{
	struct query *q = container_of(chore, struct query, chore);

	if (q->client != NULL)
		q->txn = store_begin(engine_store(q->ctl->engine), STORE_READ);
}

/* All of it here, also the text: what is long takes a while to write. */
static void
make_answer(struct chore *chore)
{
	struct query *q = container_of(chore, struct query, chore);
	struct slice bytes = SLICE_EMPTY;
	int err = -EAGAIN;

	if (q->txn != NULL)
		err = q->answer(q, &bytes);
	if (err < 0)
		ctl_set_error(q->reply, err, NULL);
	q->text = ctl_text(q->reply, bytes, &q->len);
	store_abort(q->txn);
	json_decref(q->reply);
	json_decref(q->request);
	principal_fini(&q->caller);
}

static void
send_answer(struct chore *chore)
{
	struct query *q = container_of(chore, struct query, chore);

	if (q->client != NULL) {
		q->client->query = NULL;
		ctl_send(q->client, q->text, q->len);
	} else {
		free(q->text);
	}
	free(q);
}
