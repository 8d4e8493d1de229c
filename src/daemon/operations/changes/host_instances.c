/*
 * host_instances.c: the "host-instances" request, which takes a host out of service or back in.
 *
 * A thread finds the host's instances, and one change set then writes their flags.  Each of these
 * flags names the host, so that enabling it leaves every other flag in place.
 */
#include "config.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <strings.h>

#include "base/container.h"
#include "base/json.h"
#include "operations/changes/instance.h"
#include "operations/handlers.h"

enum { FOREIGN_NAMES_MAX = 10 }; /* in the warning */

struct host_job {
	struct chore chore;
	struct ctl_call *call; /* NULL: the client has gone */
	/* The request. */
	struct principal caller;
	char host[LIMIT_NAME + 1];
	bool disables;
	bool uses_operator_role; /* which may create and delete flags in any existing directory */
	/* The thread's. */
	struct store_txn *txn;
	struct registry *registry;
	json_t *changes, *notes; /* the latter are added to the reply */
	bool is_known_host;
	struct address address; /* the host's in the cluster; empty: it has none */
	/* Nacos instances that the host has registered, but that are not known to run there. */
	size_t n_foreign;
	struct buf foreign_names;
};

static void
skip_path(struct host_job *job, const char *path, enum refusal refusal, const char *why)
{
	json_t *skipped;

	change_skip(job->notes, slice_str(path), refusal);
	skipped = json_object_get(job->notes, "skipped");
	json_set_text(json_array_get(skipped, json_array_size(skipped) - 1), "text", why);
}

static void
add_flag_change(struct host_job *job, const struct service *s, const struct instance *i)
{
	char flag[LIMIT_NAME + 1], path[sizeof(i->path)];
	const char *obstacle = flag_name_of(s->root, i->name, flag);
	json_t *change;

	if (obstacle != NULL) {
		skip_path(job, i->path, REFUSAL_unsupported, obstacle);
		return;
	}
	if (!registry_may_write(job->registry, s) && !(job->uses_operator_role && s->ino != 0)) {
		skip_path(job, i->path, REFUSAL_permission_denied,
		    "you may not write to the service's directory; ask its owner or an operator");
		return;
	}
	change = job->disables ? flag_make_change(&job->caller, job->host) :
	    json_pack("{s:b}", "delete", true);
	(void)stpcpy(stpcpy(stpcpy(path, s->dir), "/"), flag);
	json_set_path(change, "path", slice_str(path));
	json_set_number(change, "if_rev", i->flag.rev);
	if (job->disables)
		json_object_set_new(change, "parents", json_boolean(s->ino == 0));
	json_array_append_new(job->changes, change);
}

/* An IPv4 address is mapped into IPv6.  False: a host name, which is never looked up. */
static bool
address_ip(const struct address *a, struct in6_addr *ret)
{
	*ret = (struct in6_addr){.s6_addr = {[10] = 0xff, 0xff}};
	return inet_pton(AF_INET, a->host, &ret->s6_addr[12]) == 1 ||
	    inet_pton(AF_INET6, a->host, ret) == 1;
}

static bool
is_loopback_address(const struct address *a)
{
	struct in6_addr ip;

	if (!address_ip(a, &ip))
		return strcasecmp(a->host, "localhost") == 0;
	return IN6_IS_ADDR_LOOPBACK(&ip) ||
	    (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr[12] == IN_LOOPBACKNET);
}

static bool
is_same_machine(const struct address *a, const struct address *b)
{
	struct in6_addr x, y;

	return address_ip(a, &x) && address_ip(b, &y) ? IN6_ARE_ADDR_EQUAL(&x, &y) :
	    strcasecmp(a->host, b->host) == 0;
}

/*
 * A Nacos client may use any host's gateway, so its own address decides.  The host that has created
 * its file counts only if that address is its own too, because several hosts can share one.
 */
static bool
is_nacos_instance_on_host(const struct host_job *job, const struct service *s,
    const struct instance *i, const struct tree_member *creator)
{
	const struct registration file = {.root = s->root, .name = slice_str(i->name)};
	struct address instance, gateway;

	if (!registration_address(&file, &instance))
		return false;
	(void)address_parse(slice_str(creator->address), &gateway);
	if (is_loopback_address(&instance) || is_same_machine(&instance, &gateway))
		return strcmp(creator->name, job->host) == 0;
	return is_same_machine(&instance, &job->address);
}

static void
note_foreign_instance(struct host_job *job, const struct service *s, const struct instance *i)
{
	char service[LIMIT_SERVICE_PATH], name[sizeof(service) + sizeof(i->name) + sizeof(",  ")];

	if (i->state == INSTANCE_DISABLED || job->n_foreign++ >= FOREIGN_NAMES_MAX)
		return;
	service_name(s->dir, service);
	(void)snprintf(name, sizeof(name), "%s%s %s", job->n_foreign > 1 ? ", " : "", service,
	    i->name);
	buf_raw(&job->foreign_names, name, strlen(name));
}

/* They are not listed as skipped, because that would fail each reboot of a gateway's host. */
static void
warn_of_foreign_instances(struct host_job *job)
{
	json_t *names = json_of_text(buf_slice(&job->foreign_names));

	json_object_set_new(job->notes, "warning", json_sprintf("did not disable %zu Nacos "
	    "instance%s that the host has registered for an address other than its own; if one "
	    "runs on the host, run 'gov services SERVICE --disable INSTANCE': %s%s",
	    job->n_foreign, job->n_foreign == 1 ? "" : "s", json_string_value(names),
	    job->n_foreign > FOREIGN_NAMES_MAX ? ", and more; see 'gov services --all'" : ""));
	json_decref(names);
}

/* A lost instance is disabled too, because it returns with its host. */
static void
disable_if_on_host(struct host_job *job, const struct service *s, const struct instance *i)
{
	struct tree_member creator;
	struct tree_life life;
	bool is_on_host;

	if (!tree_member_get(job->txn, registry_host(job->registry, i), &creator))
		creator = (struct tree_member){0};
	is_on_host = strcmp(creator.name, job->host) == 0;
	if (s->root->has_nacos_settings) {
		const bool is_creator = is_on_host;

		is_on_host = is_nacos_instance_on_host(job, s, i, &creator);
		if (is_creator && !is_on_host)
			note_foreign_instance(job, s, i);
	}
	if (!is_on_host || (s->root->needs_lease && i->file.ino == 0))
		return;
	if (i->flag.ino == 0)
		add_flag_change(job, s, i);
	else if (tree_life_get(job->txn, i->flag.ino, &life))
		skip_path(job, i->path, REFUSAL_unsupported, "its flag has a lifetime; replace "
		    "the flag with 'gov services SERVICE --disable INSTANCE'");
}

static void
scan_service(struct host_job *job, const char *dir)
{
	struct instance i = {0};
	struct service s;
	const int err = registry_service(job->registry, dir, &s);

	/* The name of a deleted directory may have been private. */
	if (err == -EACCES && tree_lookup_path(job->txn, slice_str(dir)) != 0)
		skip_path(job, dir, REFUSAL_permission_denied, "you may not list this directory, "
		    "which may have instances of the host; run the command as root");
	while (err == 0 && registry_next(job->registry, &s, &i)) {
		if (job->disables)
			disable_if_on_host(job, &s, &i);
		else if (flag_is_of_host(job->registry, &i, job->host))
			add_flag_change(job, &s, &i);
	}
}

static void
open_host_scan(struct chore *chore)
{
	struct host_job *job = container_of(chore, struct host_job, chore);

	if (job->call == NULL)
		return;
	job->txn = store_begin(engine_store(job->call->ctl->engine), STORE_READ);
	job->registry = registry_open(job->call->ctl->source.monitor, job->txn, &job->caller);
}

static void
find_host_address(struct host_job *job)
{
	struct tree_member m;

	for (uint64_t id = 0; tree_member_next(job->txn, id, &id, &m);) {
		if (!m.leaves && strcmp(m.name, job->host) == 0)
			(void)address_parse(slice_str(m.address), &job->address);
	}
}

static void
scan_services(struct chore *chore)
{
	struct host_job *job = container_of(chore, struct host_job, chore);
	char *const *dirs;
	size_t n;

	if (job->registry == NULL)
		return;
	job->is_known_host = tree_name_ino(job->txn, tree_lookup_path(job->txn, slice_str("nodes")),
	    slice_str(job->host)) != 0;
	find_host_address(job);
	buf_init(&job->foreign_names, SIZE_MAX);
	dirs = registry_dirs(job->registry, &n);
	for (size_t i = 0; i < n; i++)
		scan_service(job, dirs[i]);
	if (job->n_foreign != 0)
		warn_of_foreign_instances(job);
	buf_fini(&job->foreign_names);
	registry_close(job->registry);
	store_abort(job->txn);
}

static int
submit_flag_changes(struct ctl_call *call, json_t *request, json_t *reply)
{
	const struct host_job *job = call->state;
	const size_t n = json_array_size(job->changes);
	json_t *apply;
	int result;

	call->state = NULL;
	/* A removed host's flags can still be deleted. */
	if (n == 0 && !job->is_known_host)
		return ctl_refuse(reply, -ENOENT, "no such host; 'gov members' lists them");
	json_set_number(job->notes, "n_instances", n);
	if (n == 0) {
		json_object_update(reply, job->notes);
		json_set_number(reply, "rev", 0);
		return 0;
	}
	call->caller.privileged |= job->uses_operator_role;
	apply = json_pack("{s:s, s:O, s:b}", "request", "apply", "changes", job->changes,
	    "propose", true);
	result = change_begin(call, apply, job->notes, reply);
	json_decref(apply);
	return result;
}

static void
on_services_scanned(struct chore *chore)
{
	struct host_job *job = container_of(chore, struct host_job, chore);

	if (job->call != NULL) {
		job->call->cleanup = NULL;
		ctl_continue(job->call, submit_flag_changes);
	}
	json_decref(job->changes);
	json_decref(job->notes);
	principal_fini(&job->caller);
	free(job);
}

static void
abandon_host_job(void *state)
{
	((struct host_job *)state)->call = NULL;
}

static int
begin_host_scan(struct ctl_call *call, json_t *request, json_t *reply)
{
	const struct slice host = request_string(request, "host");
	struct host_job *job;

	if (host.len == 0 || host.len > LIMIT_NAME)
		return ctl_refuse(reply, -EINVAL, "not a host's name; 'gov members' lists them");
	job = calloc(1, sizeof(*job));
	if (job == NULL || principal_copy(&call->caller, &job->caller) != 0) {
		free(job);
		return -ENOMEM;
	}
	(void)slice_copy(job->host, host);
	job->call = call;
	job->disables = change_flag(request, "disabled");
	job->uses_operator_role = call->caller.is_operator && !change_flag(request, "break_glass");
	job->changes = json_array();
	job->notes = json_object();
	job->chore = (struct chore){.uid = job->caller.uid, .begin = open_host_scan,
	    .work = scan_services, .done = on_services_scanned};
	call->state = job;
	call->cleanup = abandon_host_job;
	chores_add(&call->ctl->chores, &job->chore);
	return CTL_PENDING;
}

int
answer_host_instances(struct ctl_call *call, json_t *request, json_t *reply)
{
	int err = ctl_barrier(call, begin_host_scan);

	return err == -EROFS ? ctl_refuse_as(reply, REFUSAL_no_quorum) : err;
}
