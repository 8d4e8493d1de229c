/*
 * dispatch.c: the operation table.  Every request is identified and authorized here.
 */
#include "config.h"

#include <assert.h>

#include "base/busy.h"
#include "base/clock.h"
#include "base/container.h"
#include "command/failed_writes.h"
#include "operations/changes/change.h"
#include "operations/history/history.h"
#include "operations/files/read.h"
#include "operations/changes/rollouts.h"

/* The columns of base/request.def. */
enum operation_users { ANYBODY, OPERATOR, ROOT };
enum operation_effect { READS, WRITES, WRITES_ONCE };
enum operation_scope { WHOLE_TREE, BY_PATH, BY_HANDLER };

struct operation {
	const char *name;
	answer_fn *run;	 /* on the event loop, or */
	query_fn *query; /* in a thread */
	enum operation_users users;
	enum operation_effect effect;
	enum operation_scope scope;
};

#define RUN(fn) answer_fn fn;
#define QUERY(fn) query_fn fn;
#define REQUEST(name, users, effect, scope, handler) handler
#include "base/request.def"
#undef REQUEST
#undef QUERY
#undef RUN

static const struct operation operations[] = {
#define RUN(fn) fn, NULL
#define QUERY(fn) NULL, fn
#define REQUEST(name, users, effect, scope, handler) {name, handler, users, effect, scope},
#include "base/request.def"
#undef REQUEST
};

static const struct operation *
find_operation(const json_t *request)
{
	const char *name = json_string_value(json_object_get(request, "request"));

	for (size_t i = 0; name != NULL && i < sizeof(operations) / sizeof(*operations); i++) {
		if (strcmp(operations[i].name, name) == 0)
			return &operations[i];
	}
	return NULL;
}

/* Some handlers ignore "path_hex", so "path" must pass on its own too. */
static bool
path_in_scope(const struct scope *scope, json_t *request)
{
	const char *text = json_string_value(json_object_get(request, "path"));
	char path[LIMIT_PATH];
	size_t len;

	return history_get_path(request, "path", path, sizeof(path), &len) &&
	    scope_covers(scope, slice_of(path, len)) &&
	    (text == NULL || scope_covers(scope, slice_str(text)));
}

static enum refusal
authorize(const struct operation *op, const struct principal *caller, json_t *request)
{
	const struct scope *scope = &caller->scope;

	if (op->users == ROOT && !caller->privileged)
		return REFUSAL_root_only;
	if (op->users == OPERATOR && !caller->privileged && !caller->is_operator)
		return REFUSAL_operator_only;
	if (op->effect != READS && scope->read_only)
		return REFUSAL_read_only_token;
	if (scope->paths_len != 0 &&
	    (op->scope == WHOLE_TREE || (op->scope == BY_PATH && !path_in_scope(scope, request))))
		return REFUSAL_out_of_scope;
	return REFUSAL_NONE;
}

static int
run_operation(struct ctl_call *c, json_t *request, json_t *reply)
{
	const struct operation *op = c->operation;

	busy(op->name);
	return op->query != NULL ? query_begin(c, op->query, request, reply) :
	    op->run(c, request, reply);
}

static int
admit_request(struct ctl_call *c, json_t *request, json_t *reply)
{
	const json_t *id = json_object_get(request, "request_id");
	enum refusal refusal;
	bool syncs = false;

	if (id != NULL && !json_is_integer(id))
		return ctl_refuse(reply, -EINVAL, "request_id must be an integer");
	c->has_id = id != NULL;
	c->id = json_integer_value(id);
	c->connection->persistent = c->connection->persistent || c->has_id;
	c->operation = find_operation(request);
	if (c->operation == NULL)
		return ctl_refuse_as(reply, REFUSAL_unknown_request);
	refusal = ctl_identify(c, &c->caller);
	/* A token from another host may not have been replicated here yet. */
	if (refusal == REFUSAL_unauthenticated && c->after_barrier == NULL &&
	    ctl_barrier(c, admit_request) == CTL_PENDING)
		return CTL_PENDING;
	if (refusal == REFUSAL_NONE)
		refusal = authorize(c->operation, &c->caller, request);
	if (refusal != REFUSAL_NONE)
		return ctl_refuse_as(reply, refusal);
	if (c->operation->effect != READS &&
	    change_check_write(c->operation->name, request, reply) != 0)
		return -EINVAL;
	c->is_query = c->operation->query != NULL;
	if (!get_flag(request, "sync", &syncs))
		return ctl_refuse(reply, -EINVAL, "sync must be true or false");
	return syncs ? ctl_barrier(c, run_operation) : run_operation(c, request, reply);
}

void
ctl_dispatch(struct ctl_call *c, json_t *request)
{
	busy("a control request");
	c->request = request;
	c->began_ns = clock_now_ns();
	ctl_continue(c, admit_request);
}

void
ctl_count_failure(const struct ctl_call *c, const json_t *reply)
{
	const char *code = json_string_value(json_object_get(reply, "refusal"));
	const json_t *path;

	if (code == NULL || c->operation == NULL || c->operation->effect == READS ||
	    json_is_true(json_object_get(c->request, "dry_run")))
		return;
	path = json_object_get(json_object_get(reply, "path") != NULL ? reply : c->request, "path");
	failed_write_note(&(const struct failed_write){.refusal = refusal_parse(code),
	    .operation = c->operation->name, .began_ns = c->began_ns,
	    .author = {.program = slice_str(c->caller.program),
		.trace = slice_str(c->caller.trace)},
	    .name = string_slice(path)});
}

void
ctl_continue(struct ctl_call *c, answer_fn *step)
{
	json_t *reply = json_pack("{s:b}", "ok", 1);
	int err = step(c, c->request, reply);

	if (err < 0)
		ctl_set_error(reply, err, NULL);
	if (err == CTL_PENDING)
		json_decref(reply);
	else
		ctl_reply(c, reply);
}

static void
on_barrier(struct engine_barrier *barrier, int err)
{
	struct ctl_call *c = container_of(barrier, struct ctl_call, barrier);

	c->barrier_pending = false;
	if (err != 0 && c->after_barrier != admit_request)
		ctl_reply(c, ctl_error(err == -EAGAIN ? err : -EROFS, "this host cannot confirm "
		    "that it is up to date with a quorum; run 'gov status' for details"));
	else
		ctl_continue(c, c->after_barrier);
}

int
ctl_barrier(struct ctl_call *c, answer_fn *then)
{
	int err;

	assert(!c->barrier_pending);
	c->barrier = (struct engine_barrier){.done = on_barrier};
	c->after_barrier = then;
	c->barrier_pending = true;
	err = engine_barrier(c->ctl->engine, &c->barrier);
	if (err != 0)
		c->barrier_pending = false;
	return err != 0 ? err : CTL_PENDING;
}
