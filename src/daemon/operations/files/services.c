/*
 * services.c: the "services" request.
 *
 * A thread reads the page.  Heartbeat times are not in the tree, so the event loop adds them
 * afterwards.  The cursor is the hexadecimal form of DIRECTORY/POSITION.
 */
#include "config.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/hex.h"
#include "base/json.h"
#include "operations/files/read.h"
#include "status/registry.h"
#include "tree/life_text.h"


enum { CURSOR_BYTES = LIMIT_SERVICE_PATH + LIMIT_NAME + 1 };

struct service_page {
	struct chore chore;
	struct ctl_call *call; /* NULL: the client has gone */
	/* The request. */
	struct principal caller;
	char only[LIMIT_SERVICE_PATH]; /* a directory; "": all services */
	char after_dir[CURSOR_BYTES], after_name[LIMIT_NAME + 1];
	char selector[LIMIT_INSTANCE_CONTENT + 1]; /* of labels; "": all instances */
	bool lists_instances;
	size_t limit;
	/* The thread's. */
	struct store_txn *txn;
	struct registry *registry;
	json_t *rows;
	struct {
		uint64_t ino, mtime_ns;
	} ttl_files[LIMIT_SERVICES_PAGE]; /* by row; ino 0: no TTL */
	char last[CURSOR_BYTES];
	bool is_full; /* and more rows follow */
	int err;
};

/* Returns NULL if the page is full. */
static json_t *
add_service_row(struct service_page *p, const struct service *s, const char *position)
{
	char name[LIMIT_SERVICE_PATH];
	json_t *row;

	p->is_full = json_array_size(p->rows) == p->limit;
	if (p->is_full)
		return NULL;
	(void)stpcpy(stpcpy(stpcpy(p->last, s->dir), "/"), position);
	service_name(s->dir, name);
	row = json_object();
	json_set_path(row, p->lists_instances ? "service" : "name", slice_str(name));
	return json_array_append_new(p->rows, row) == 0 ? row : NULL;
}

static json_t *
describe_flag(struct service_page *p, const struct instance *i)
{
	const char *by = "", *why = "", *host = NULL;
	json_t *fields = registry_flag_fields(p->registry, i), *o;

	(void)json_unpack(fields, "{s?s, s?s, s?s}", "by", &by, "why", &why, "host", &host);
	o = json_pack("{s:s, s:s, s:I, s:I, s:s*}", "by", by, "why", why,
	    "uid", (json_int_t)i->flag.uid, "since_s", (json_int_t)(i->flag.mtime_ns / NS_PER_S),
	    "host", host);
	json_decref(fields);
	return o;
}

static void
describe_lifetime(struct service_page *p, const struct attr *file, json_t *row)
{
	size_t at = json_array_size(p->rows) - 1;
	char lifetime[TREE_LIFE_TEXT];
	struct tree_life life = {0};

	(void)tree_life_get(p->txn, file->ino, &life);
	tree_life_print(&life, lifetime);
	json_set_text(row, "lifetime", lifetime);
	p->ttl_files[at].ino = life.kind == LIFE_TTL ? file->ino :
	    life.kind == LIFE_WITH ? life.with : 0;
	p->ttl_files[at].mtime_ns = file->mtime_ns;
}

/* ZooKeeper and etcd clients have formats of their own. */
static bool
is_up_without_address(struct service_page *p, const struct service *s, const struct instance *i)
{
	struct registration file;
	struct address address;

	return i->state == INSTANCE_UP && !s->root->needs_lease &&
	    registry_registration(p->registry, s, i, &file) &&
	    !registration_address(&file, &address);
}

static void
describe_content(const struct registration *file, json_t *row)
{
	json_t *ignored = json_array(), *labels = registration_labels(file, ignored);

	if (file->content.len > LIMIT_INSTANCE_CONTENT)
		json_object_set_new(row, "truncated", json_true());
	(void)json_set_bytes(row, "content", instance_shown_content(file->content));
	if (json_object_size(labels) != 0)
		json_object_set(row, "meta", labels);
	if (json_array_size(ignored) != 0)
		json_object_set(row, "ignored", ignored);
	json_decref(ignored);
	json_decref(labels);
}

static bool
is_selected_instance(struct service_page *p, const struct service *s, const struct instance *i)
{
	struct registration file;
	json_t *labels;
	bool matches;

	if (*p->selector == '\0')
		return true;
	if (!registry_registration(p->registry, s, i, &file))
		return false;
	labels = registration_labels(&file, NULL);
	matches = label_selector_matches(p->selector, labels);
	json_decref(labels);
	return matches;
}

static void
list_instances(struct service_page *p, const struct service *s)
{
	struct instance i = {0};
	struct registration file;
	struct tree_member host;
	json_t *row;

	if (strcmp(s->dir, p->after_dir) == 0)
		memcpy(i.position, p->after_name, sizeof(i.position));
	while (registry_next(p->registry, s, &i)) {
		if (!is_selected_instance(p, s, &i))
			continue;
		row = add_service_row(p, s, i.position);
		if (row == NULL)
			return;
		json_set_path(row, "name", slice_str(i.name));
		json_set_path(row, "path", slice_str(i.path));
		json_set_text(row, "state", instance_state_names[i.state]);
		json_object_set_new(row, "registered", json_boolean(i.file.ino != 0));
		if (tree_member_get(p->txn, registry_host(p->registry, &i), &host))
			json_set_text(row, "host", host.name);
		if (i.file.ino != 0)
			describe_lifetime(p, &i.file, row);
		if (registry_registration(p->registry, s, &i, &file))
			describe_content(&file, row);
		if (is_up_without_address(p, s, &i))
			json_set_text(row, "cause", "no-address");
		if (i.flag.ino != 0)
			json_object_set_new(row, "disabled", describe_flag(p, &i));
		if (i.lost != NULL)
			json_set_number(row, "lost_s", i.lost->time_ns / NS_PER_S);
		if (i.cause != NULL)
			json_set_text(row, "cause", i.cause);
	}
}

static void
summarize_service(struct service_page *p, const struct service *s)
{
	uint64_t counts[N_INSTANCE_STATES] = {0}, n_without_address = 0;
	json_t *hosts = json_object(), *row = NULL;
	struct instance i = {0};
	struct tree_member host;
	bool shown = s->is_leaf;

	for (; registry_next(p->registry, s, &i); shown = true) {
		counts[i.state]++;
		n_without_address += is_up_without_address(p, s, &i);
		if (i.file.ino != 0 &&
		    tree_member_get(p->txn, registry_host(p->registry, &i), &host))
			set_int(hosts, host.name,
			    json_integer_value(json_object_get(hosts, host.name)) + 1);
	}
	if (shown)
		row = add_service_row(p, s, "");
	if (row != NULL) {
		json_set_path(row, "path", slice_str(s->dir));
		for (int state = 0; state < N_INSTANCE_STATES; state++)
			json_set_number(row, instance_state_names[state], counts[state]);
		json_set_number(row, "no_address", n_without_address);
		json_object_set(row, "hosts", hosts);
	}
	json_decref(hosts);
}

static void
list_all_services(struct service_page *p)
{
	size_t n;
	char *const *dirs = registry_dirs(p->registry, &n);
	struct service s;

	for (size_t i = 0; i < n && !p->is_full; i++) {
		int order = strcmp(dirs[i], p->after_dir);

		if (order < 0 || registry_service(p->registry, dirs[i], &s) != 0)
			continue;
		if (p->lists_instances)
			list_instances(p, &s);
		else if (order > 0)
			summarize_service(p, &s);
	}
}

static void
open_service_page(struct chore *chore)
{
	struct service_page *p = container_of(chore, struct service_page, chore);

	if (p->call == NULL)
		return;
	p->txn = store_begin(engine_store(p->call->ctl->engine), STORE_READ);
	p->registry = registry_open(p->call->ctl->source.monitor, p->txn, &p->caller);
}

static void
read_service_page(struct chore *chore)
{
	struct service_page *p = container_of(chore, struct service_page, chore);
	struct service s;

	if (p->registry == NULL)
		return;
	if (*p->only == '\0')
		list_all_services(p);
	else if ((p->err = registry_service(p->registry, p->only, &s)) == 0)
		list_instances(p, &s);
	registry_close(p->registry);
	store_abort(p->txn);
}

static int
send_service_page(struct ctl_call *call, json_t *request, json_t *reply)
{
	const struct service_page *p = call->state;
	uint64_t now_ns = engine_time_ns(call->ctl->engine);
	char next[2 * CURSOR_BYTES + 1];

	if (p->err == -ENOENT)
		return ctl_refuse(reply, p->err, "no such service; 'gov services' lists them");
	if (p->err != 0)
		return p->err;
	for (size_t i = 0; i < json_array_size(p->rows); i++) {
		uint64_t at_ns, age_ms;

		if (p->ttl_files[i].ino == 0)
			continue;
		at_ns = engine_refreshed_ns(call->ctl->engine, p->ttl_files[i].ino);
		at_ns = at_ns > p->ttl_files[i].mtime_ns ? at_ns : p->ttl_files[i].mtime_ns;
		age_ms = now_ns > at_ns ? (now_ns - at_ns) / NS_PER_MS : 0;
		json_object_set_new(json_array_get(p->rows, i), "heartbeat_age_s",
		    json_real((double)age_ms / 1000));
	}
	json_object_set(reply, p->lists_instances ? "instances" : "services", p->rows);
	json_object_set_new(reply, "current", json_boolean(engine_writable(call->ctl->engine)));
	hex_print((const uint8_t *)p->last, strlen(p->last), next);
	if (p->is_full)
		json_set_text(reply, "next", next);
	return 0;
}

static void
on_service_page_read(struct chore *chore)
{
	struct service_page *p = container_of(chore, struct service_page, chore);

	if (p->call != NULL) {
		p->call->cleanup = NULL;
		ctl_continue(p->call, send_service_page);
	}
	json_decref(p->rows);
	principal_fini(&p->caller);
	free(p);
}

static void
abandon_service_page(void *state)
{
	((struct service_page *)state)->call = NULL;
}

static bool
parse_service_cursor(struct service_page *p, const char *hex)
{
	size_t len = strlen(hex) / 2;
	char *slash;

	if (len >= CURSOR_BYTES || hex_parse(hex, (uint8_t *)p->after_dir, len) != 0 ||
	    (slash = strrchr(p->after_dir, '/')) == NULL || strlen(slash + 1) > LIMIT_NAME)
		return false;
	*slash = '\0';
	(void)stpcpy(p->after_name, slash + 1);
	return true;
}

static int
parse_services_request(struct service_page *p, json_t *request, json_t *reply)
{
	const char *name = NULL, *after = NULL;
	const char *label = json_string_value(json_object_get(request, "label"));
	json_int_t limit = LIMIT_SERVICES_PAGE;
	int instances = 0;

	if (json_unpack(request, "{s?s, s?s, s?I, s?b}", "name", &name, "after", &after,
	    "limit", &limit, "instances", &instances) != 0 || limit <= 0 ||
	    (after != NULL && !parse_service_cursor(p, after)))
		return ctl_refuse(reply, -EINVAL, "name must be a string, instances true or false, "
		    "limit a positive integer, and after the value of next in the previous reply");
	if (name != NULL && !service_dir(name, p->only))
		return ctl_refuse(reply, -EINVAL, "not a service name; 'gov services' lists them");
	if (label != NULL && (!label_selector_valid(label) || strlen(label) >= sizeof(p->selector)))
		return ctl_refuse(reply, -EINVAL, "a label must be KEY=VALUE, without blanks; "
		    "separate several with commas, in at most %d bytes", LIMIT_INSTANCE_CONTENT);
	if (label != NULL)
		(void)stpcpy(p->selector, label);
	p->lists_instances = instances || name != NULL || label != NULL;
	p->limit = limit < LIMIT_SERVICES_PAGE ? (size_t)limit : LIMIT_SERVICES_PAGE;
	return 0;
}

int
answer_services(struct ctl_call *call, json_t *request, json_t *reply)
{
	struct service_page *p = calloc(1, sizeof(*p));
	int err = p != NULL ? parse_services_request(p, request, reply) : -ENOMEM;

	if (err == 0)
		err = principal_copy(&call->caller, &p->caller);
	if (err != 0) {
		free(p);
		return err;
	}
	p->call = call;
	p->rows = json_array();
	p->chore = (struct chore){.uid = p->caller.uid, .begin = open_service_page,
	    .work = read_service_page, .done = on_service_page_read};
	call->state = p;
	call->cleanup = abandon_service_page;
	call->is_query = true;
	chores_add(&call->ctl->chores, &p->chore);
	return CTL_PENDING;
}
