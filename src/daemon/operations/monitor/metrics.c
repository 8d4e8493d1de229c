/*
 * metrics.c: the "metrics" request.
 *
 * The format "prometheus" adds the series that name directories.  They depend on the caller's
 * permissions and need a walk of the tree, so a thread appends them.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/container.h"
#include "base/json.h"
#include "operations/handlers.h"
#include "status/monitor.h"
#include "status/registry.h"
#include "tree/quotas.h"

struct scrape {
	struct chore chore;
	struct ctl_call *call; /* NULL: the client has gone */
	struct principal caller;
	struct store_txn *txn;
	struct registry *registry;
	struct buf text;
};

static void
print_instance_metrics(struct scrape *sc)
{
	size_t n, n_printed = 0;
	char *const *dirs = registry_dirs(sc->registry, &n);
	char name[LIMIT_SERVICE_PATH];
	struct service s;

	metric_print_gauge(&sc->text, "instances", "Instances of a service, by state");
	for (size_t at = 0; at < n && n_printed < LIMIT_SERVICE_METRICS; at++) {
		uint64_t counts[N_INSTANCE_STATES] = {0};
		bool shown;

		if (registry_service(sc->registry, dirs[at], &s) != 0)
			continue;
		shown = s.is_leaf;
		for (struct instance i = {0}; registry_next(sc->registry, &s, &i); shown = true)
			counts[i.state]++;
		service_name(s.dir, name);
		for (int state = 0; shown && state < N_INSTANCE_STATES; state++) {
			metric_print_label(&sc->text, "govfs_instances{service", slice_str(name));
			buf_printf(&sc->text, ",state=\"%s\"} %" PRIu64 "\n",
			    instance_state_names[state], counts[state]);
		}
		n_printed += shown;
	}
}

static void
print_quota_metrics(struct scrape *sc)
{
	static const char *const names[] = {"quota_used_bytes", "quota_limit_bytes",
	    "quota_used_files", "quota_limit_files"};
	struct tree_meta meta = {0};
	char bytes[LIMIT_PATH];
	struct slice path;

	(void)tree_meta_get(sc->txn, &meta);
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		bool is_limit = i % 2 == 1;

		metric_print_gauge(&sc->text, names[i],
		    is_limit ? "Quota of a directory" : "Usage of a directory that has a quota");
		for (struct tree_quota q = {0}; tree_quota_next(sc->txn, q.dir, &q);) {
			const uint64_t values[] = {q.used.bytes, q.limit.bytes, q.used.files,
			    q.limit.files};

			if ((is_limit && values[i] == 0) ||
			    !sight_reads(&sc->caller, sc->txn, meta.rev, q.dir) ||
			    !tree_node_path(sc->txn, q.dir, bytes, sizeof(bytes), &path))
				continue;
			buf_printf(&sc->text, "govfs_%s", names[i]);
			metric_print_label(&sc->text, "{path", path);
			buf_printf(&sc->text, "} %" PRIu64 "\n", values[i]);
		}
	}
}

static void
open_scrape(struct chore *chore)
{
	struct scrape *sc = container_of(chore, struct scrape, chore);

	if (sc->call == NULL)
		return;
	monitor_metrics(sc->call->ctl->source.monitor, METRICS_CONVENTIONAL, &sc->text);
	sc->txn = store_begin(engine_store(sc->call->ctl->engine), STORE_READ);
	sc->registry = registry_open(sc->call->ctl->source.monitor, sc->txn, &sc->caller);
}

static void
read_scrape(struct chore *chore)
{
	struct scrape *sc = container_of(chore, struct scrape, chore);

	if (sc->registry == NULL)
		return;
	print_instance_metrics(sc);
	print_quota_metrics(sc);
	registry_close(sc->registry);
	store_abort(sc->txn);
}

static void
finish_scrape(struct chore *chore)
{
	struct scrape *sc = container_of(chore, struct scrape, chore);
	int err = buf_error(&sc->text);

	if (sc->call != NULL) {
		sc->call->cleanup = NULL;
		ctl_reply(sc->call, err != 0 ? ctl_error(err, NULL) : json_pack("{s:b, s:o}",
		    "ok", true, "text", json_of_text(buf_slice(&sc->text))));
	}
	buf_fini(&sc->text);
	principal_fini(&sc->caller);
	free(sc);
}

static void
abandon_scrape(void *state)
{
	((struct scrape *)state)->call = NULL;
}

static int
answer_classic_metrics(struct ctl_call *call, json_t *reply)
{
	struct buf text;
	int err;

	buf_init(&text, LIMIT_GOV_TEXT);
	monitor_metrics(call->ctl->source.monitor, METRICS_CLASSIC, &text);
	err = buf_error(&text);
	if (err == 0)
		set_text(reply, "text", (const char *)text.ptr, text.len);
	buf_fini(&text);
	return err;
}

int
answer_metrics(struct ctl_call *call, json_t *request, json_t *reply)
{
	const json_t *format = json_object_get(request, "format");
	struct scrape *sc;

	if (format == NULL)
		return answer_classic_metrics(call, reply);
	sc = calloc(1, sizeof(*sc));
	if (sc == NULL || principal_copy(&call->caller, &sc->caller) != 0) {
		free(sc);
		return -ENOMEM;
	}
	buf_init(&sc->text, LIMIT_GOV_TEXT);
	sc->call = call;
	sc->chore = (struct chore){.uid = sc->caller.uid, .begin = open_scrape, .work = read_scrape,
	    .done = finish_scrape};
	call->state = sc;
	call->cleanup = abandon_scrape;
	call->is_query = true;
	chores_add(&call->ctl->chores, &sc->chore);
	return CTL_PENDING;
}
