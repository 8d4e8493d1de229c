/*
 * query.c: questions about the tree and its past, which threads answer, in turns by user
 * (base/chores.h): whoever looks through a million changes, nobody else waits for him.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "base/container.h"
#include "ctl/ctl_internal.h"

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

static void
finish_query(struct query *q, struct slice bytes)
{
	if (q->result < 0)
		ctl_set_error(q->reply, q->result, NULL);
	if (q->text == NULL) /* a long reply may have been printed already */
		q->text = ctl_text(q->reply, bytes, &q->len);
	if (q->cleanup != NULL && q->then == NULL)
		q->cleanup(q->state);
	json_decref(q->reply);
	json_decref(q->request);
	principal_fini(&q->caller);
}

/* All of it here, also the text: what is long takes a while to write. */
static void
make_answer(struct chore *chore)
{
	struct query *q = container_of(chore, struct query, chore);
	struct slice bytes = SLICE_EMPTY;

	q->result = q->txn != NULL ? q->answer(q, &bytes) : -EAGAIN;
	if (q->result != CTL_PENDING)
		finish_query(q, bytes);
	store_abort(q->txn);
	q->txn = NULL;
}

static void
send_answer(struct chore *chore)
{
	struct query *q = container_of(chore, struct query, chore);

	if (q->result == CTL_PENDING && q->client != NULL && !q->ctl->rests) {
		chores_add(&q->ctl->chores, &q->chore);
		return;
	}
	if (q->result == CTL_PENDING) {
		q->result = ctl_refuse_as(q->reply, REFUSAL_restarting);
		finish_query(q, SLICE_EMPTY);
	}
	if (q->client != NULL)
		q->client->query = NULL;
	if (q->client != NULL && q->then == NULL) {
		ctl_send(q->client, q->text, q->len);
		q->text = NULL;
	} else if (q->client != NULL) {
		q->client->state = q->state;
		q->client->cleanup = q->cleanup;
		ctl_continue(q->client, q->then);
	} else if (q->then != NULL) {
		q->cleanup(q->state);
	}
	free(q->text);
	free(q);
}
