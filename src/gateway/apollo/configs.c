/*
 * configs.c: /configs and /configfiles, which choose a client's files and merge them.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "apollo/request.h"
#include "base/container.h"
#include "base/line.h"
#include "gate/fetches.h"

/* Well below the Java client's read timeout of 5 s. */
enum { LEADER_WAIT_MS = 2000 };
/* In order of precedence within one cluster. */
enum { BY_LABEL, BY_ADDRESS, BY_CLUSTER, N_VARIANTS, NO_RANK = APOLLO_CLUSTERS * N_VARIANTS };

struct config_fetch {
	struct apollo_request rq;
	enum apollo_format format;
	struct buf app, cluster, name; /* decoded */
	struct apollo_name gray[BY_CLUSTER];
};

static bool
is_gray_directory(struct slice directory, struct slice cluster, struct slice selector)
{
	const char *p = directory.ptr;

	return selector.len > 0 && directory.len == cluster.len + 1 + selector.len &&
	    memcmp(p, cluster.ptr, cluster.len) == 0 && p[cluster.len] == '@' &&
	    memcmp(p + cluster.len + 1, selector.ptr, selector.len) == 0;
}

/* The file with the lowest rank is served. */
static int
rank_file(const struct config_fetch *c, const struct apollo_file *f)
{
	for (int rank = 0; rank < NO_RANK; rank++) {
		struct slice cluster = c->rq.clusters[rank / N_VARIANTS].file;
		int variant = rank % N_VARIANTS;

		if (cluster.len > 0 && (variant == BY_CLUSTER ? slice_eq(f->directory, cluster) :
		    is_gray_directory(f->directory, cluster, c->gray[variant].file)))
			return rank;
	}
	return NO_RANK;
}

/* Apollo ignores the case of a cluster's name, so a client that moved here may rely on that. */
static void
warn_of_case(const struct config_fetch *c, const struct apollo_file *f)
{
	const struct slice cluster = c->rq.clusters[0].file;

	if (cluster.len > 0 && cluster.len == f->directory.len &&
	    strncasecmp(cluster.ptr, f->directory.ptr, cluster.len) == 0)
		gate_limit(c->rq.apollo->gate, "%s asks for cluster %.*s, so apollo/%.*s is not "
		    "served; cluster names are case-sensitive", c->rq.call->conn->base.address,
		    (int)cluster.len, (const char *)cluster.ptr, (int)f->path.len,
		    (const char *)f->path.ptr);
}

/* If names differ only in case, byte order makes all gateways choose the same file. */
static struct apollo_file *
choose_file(const struct config_fetch *c, const struct apollo_namespace *ns)
{
	struct apollo_file *best = NULL;
	int best_rank = NO_RANK;

	for (struct apollo_file *f = ns != NULL ? ns->files : NULL; f != NULL; f = f->next) {
		int rank = rank_file(c, f);

		if (rank == NO_RANK)
			warn_of_case(c, f);
		if (rank < best_rank ||
		    (rank == best_rank && best != NULL && slice_cmp(f->path, best->path) > 0)) {
			best = f;
			best_rank = rank;
		}
	}
	return best;
}

/* The client must not stay listed as outdated on the files that `chosen' now overrides. */
static void
note_fetches(const struct config_fetch *c, const struct apollo_namespace *ns,
    const struct apollo_file *chosen)
{
	for (const struct apollo_file *f = ns != NULL ? ns->files : NULL; f != NULL; f = f->next) {
		if (rank_file(c, f) == NO_RANK)
			continue;
		gate_note_fetch(&c->rq.call->conn->base, &(const struct gate_fetch){.path = f->path,
		    .rev = f == chosen ? f->version->modified : 0, .app = c->rq.app.text,
		    .client = c->gray[BY_ADDRESS].text, .label = c->gray[BY_LABEL].text});
	}
}

/* Clients keep their last configuration after an error.  A fallback file would replace it. */
static bool
check_file(struct config_fetch *c, struct apollo_file *f)
{
	char path[3 * GATE_NAME_BYTES];

	if (f != NULL && !apollo_check_readable(&c->rq, f->path, f->version))
		return false;
	if (f == NULL || apollo_file_parse(f))
		return true;
	path[line_show(f->path, path, sizeof(path) - 1)] = '\0';
	gate_limit(c->rq.apollo->gate, "cannot serve apollo/%s: line %zu: %s", path, f->error.line,
	    f->error.reason);
	return apollo_fail(c->rq.call, 500, "apollo/%s: line %zu: %s", path, f->error.line,
	    f->error.reason);
}

/* `base' may be NULL.  Returns a new reference, or NULL if memory runs out. */
static json_t *
merge_values(const struct apollo_file *top, const struct apollo_file *base)
{
	json_t *values;

	if (base == NULL)
		return json_incref(top->values);
	values = json_object();
	if (json_object_update(values, base->values) == 0 &&
	    json_object_update(values, top->values) == 0)
		return values;
	json_decref(values);
	return NULL;
}

static void
send_release(const struct config_fetch *c, const struct apollo_file *top,
    const struct apollo_file *base)
{
	struct slice cluster = c->rq.clusters[rank_file(c, top) / N_VARIANTS].text;
	char key[2 * 16 + 1];

	snprintf(key, sizeof(key), "%016" PRIx64 "%016" PRIx64, top->hash, base ? base->hash : 0);
	if (slice_eq(http_param(c->rq.call, "releaseKey"), slice_str(key)))
		http_respond(c->rq.call, 304, NULL, SLICE_EMPTY);
	else
		apollo_respond(c->rq.call, 200, json_pack("{ss% ss% ss% so ss}",
		    "appId", c->app.ptr, c->app.len, "cluster", cluster.ptr, cluster.len,
		    "namespaceName", c->name.ptr, c->name.len,
		    "configurations", merge_values(top, base), "releaseKey", key));
}

static void
send_properties(struct http_call *call, json_t *values /* takes */)
{
	struct buf text;

	buf_init(&text, SIZE_MAX);
	if (values != NULL)
		properties_print(values, &text);
	if (values != NULL && buf_error(&text) == 0)
		http_respond(call, 200, "text/plain;charset=UTF-8", buf_slice(&text));
	else
		http_abort(call);
	buf_fini(&text);
	json_decref(values);
}

static bool
send_files(struct config_fetch *c, struct apollo_file *own, struct apollo_file *shared)
{
	struct apollo_file *top = own != NULL ? own : shared, *base = own != NULL ? shared : NULL;
	struct http_call *call = c->rq.call;

	if (top == NULL)
		return apollo_fail(call, 404, "namespace %.*s does not exist; create its file in "
		    "apollo/%.*s/default", (int)c->name.len, (const char *)c->name.ptr,
		    (int)c->rq.app.file.len, c->rq.app.bytes);
	if (!check_file(c, top) || !check_file(c, base))
		return false;
	if (c->format == APOLLO_RELEASE)
		send_release(c, top, base);
	else if (c->format == APOLLO_JSON)
		apollo_respond(call, 200, merge_values(top, base));
	else if (c->format == APOLLO_RAW && apollo_content_type(top->path) != NULL)
		http_respond(call, 200, apollo_content_type(top->path),
		    slice_str(json_string_value(json_object_get(top->values, "content"))));
	else
		send_properties(call, merge_values(top, base));
	return true;
}

/* Has another gateway notified the client of a revision that this one lacks? */
static bool
is_client_ahead(const struct config_fetch *c)
{
	struct slice text = http_param(c->rq.call, "messages");
	json_t *messages = json_loadb(text.ptr, text.len, 0, NULL), *id;
	bool is_ahead = false;
	const char *key;

	json_object_foreach (json_object_get(messages, "details"), key, id)
		is_ahead |= json_integer_value(id) > (json_int_t)c->rq.apollo->gate->status->rev;
	json_decref(messages);
	return is_ahead;
}

static void
answer_fetch(struct config_fetch *c)
{
	struct apollo_namespace *ns[APOLLO_OWNERS];
	struct apollo_file *files[APOLLO_OWNERS];
	bool was_sent;

	if (!apollo_admit(&c->rq))
		return;
	if (c->rq.wait.phase != GATE_SYNCED && is_client_ahead(c)) {
		apollo_fail_unavailable(c->rq.call);
		return;
	}
	apollo_namespaces(&c->rq, buf_slice(&c->name), ns);
	for (int i = 0; i < APOLLO_OWNERS; i++)
		files[i] = choose_file(c, ns[i]);
	was_sent = send_files(c, files[0], files[1]);
	for (int i = 0; i < APOLLO_OWNERS; i++) {
		if (was_sent)
			note_fetches(c, ns[i], files[i]);
		apollo_index_release(&c->rq.apollo->index, ns[i]);
	}
}

static void
run_fetch(struct gate_request *wait)
{
	struct config_fetch *c = container_of(wait, struct config_fetch, rq.wait);

	if (!apollo_identify(&c->rq))
		return;
	if (wait->phase == GATE_FRESH)
		gate_sync(wait);
	else
		answer_fetch(c);
}

/* Applications must be able to start while the cluster has no leader. */
static void
on_slow_barrier(struct http_call *call)
{
	struct config_fetch *c = call->state;
	const struct gate *gate = c->rq.apollo->gate;

	if (!gate_is_readable(gate) || gate->status->health == DOORWAY_OK) {
		http_set_timer(call, GATE_TICK_MS, on_slow_barrier);
		return;
	}
	gate_cancel(&c->rq.wait);
	answer_fetch(c);
}

static void
on_fetch_ended(struct http_call *call)
{
	struct config_fetch *c = call->state;

	apollo_request_fini(&c->rq);
	gate_conn_charge(&call->conn->base, -(ssize_t)(sizeof(*c) + call->path.len));
	buf_fini(&c->app);
	buf_fini(&c->cluster);
	buf_fini(&c->name);
	free(c);
}

static struct slice
decode_segment(struct slice segment, struct buf *ret)
{
	buf_init(ret, segment.len);
	http_decode(segment, ret);
	return buf_error(ret) == 0 ? buf_slice(ret) : SLICE_EMPTY;
}

void
apollo_fetch(struct http_call *call, enum apollo_format format,
    const struct slice app_cluster_name[3])
{
	struct config_fetch *c = gate_allocate(sizeof(*c));

	call->state = c;
	call->ended = on_fetch_ended;
	gate_conn_charge(&call->conn->base, (ssize_t)(sizeof(*c) + call->path.len));
	if (!apollo_request_init(&c->rq, call, decode_segment(app_cluster_name[0], &c->app),
	    decode_segment(app_cluster_name[1], &c->cluster)) ||
	    !apollo_check_name(call, "namespace", decode_segment(app_cluster_name[2], &c->name)))
		return;
	c->format = format;
	apollo_name_set(&c->gray[BY_LABEL], apollo_param(call, "label"));
	apollo_name_set(&c->gray[BY_ADDRESS],
	    gate_client_address(&call->conn->base, apollo_param(call, "ip")));
	c->rq.wait.run = run_fetch;
	http_set_timer(call, LEADER_WAIT_MS, on_slow_barrier);
	gate_begin(&c->rq.wait);
}
