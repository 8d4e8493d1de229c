/*
 * instance.c: the "instance" request, which disables or enables a service instance.
 *
 * It becomes a put or delete of the flag file, so permissions and rules apply as usual.  An
 * operator account needs no write permission for that one file.
 */
#include "config.h"

#include "operations/changes/instance.h"

#include <stdlib.h>

#include "base/json.h"
#include "operations/history/history.h"

struct flag_request {
	char dir[LIMIT_PATH + 1];
	const char *name; /* after the end of dir */
	char flag[LIMIT_NAME + 1];
	int disables, forces;
	bool has_flag;
};

const char *
flag_name_of(const struct service_root *root, const char *instance, char ret[LIMIT_NAME + 1])
{
	if (root->flag_suffix == NULL)
		return "ZooKeeper and etcd instances cannot be disabled, because their consumers "
		    "would not notice; stop the instance";
	if (!instance_flag_name(root, instance, ret))
		return "the instance's name is too long for a disabled flag; register it under a "
		    "shorter name";
	return NULL;
}

bool
flag_is_of_host(struct registry *r, const struct instance *i, const char *host)
{
	json_t *fields = registry_flag_fields(r, i);
	const char *named = json_string_value(json_object_get(fields, "host"));
	const bool matches = named != NULL && (host == NULL || strcmp(named, host) == 0);

	json_decref(fields);
	return matches;
}

static int
parse_flag_request(json_t *request, json_t *reply, struct flag_request *f)
{
	const struct service_root *root;
	const char *obstacle;
	char *slash;
	size_t len;

	f->disables = change_flag(request, "disabled");
	f->forces = change_flag(request, "force");
	if (!history_get_path(request, "path", f->dir, LIMIT_PATH, &len) || strlen(f->dir) != len ||
	    (slash = strrchr(f->dir, '/')) == NULL)
		return ctl_refuse(reply, -EINVAL, "path must name an instance's file");
	*slash = '\0';
	f->name = slash + 1;
	root = service_root_of(f->dir);
	if (root == NULL || !instance_name_valid(root, f->name))
		return ctl_refuse(reply, -EINVAL, "not an instance; instances are the files below "
		    "status and nacos/naming, except hidden files");
	obstacle = flag_name_of(root, f->name, f->flag);
	if (obstacle != NULL)
		return ctl_refuse(reply, root->flag_suffix == NULL ? -EINVAL : -ENAMETOOLONG, "%s",
		    obstacle);
	return 0;
}

/*
 * 1: the flag has to change; 0: it is already as requested; or -errno.  A flag that was made by
 * hand may have a TTL, and that of a whole host ends when the host is enabled.
 */
static int
flag_must_change(struct ctl_call *call, struct flag_request *f)
{
	struct store_txn *txn = store_begin(engine_store(call->ctl->engine), STORE_READ);
	struct registry *r = registry_open(call->ctl->source.monitor, txn, &call->caller);
	struct instance i = {0};
	struct tree_life life;
	struct service s;
	int result = registry_service(r, f->dir, &s);

	if (result == 0 && !registry_find(r, &s, slice_str(f->name), &i))
		result = -ENOENT;
	if (result == -ENOENT && f->forces)
		result = f->disables;
	else if (result == 0 && f->disables)
		result = i.flag.ino == 0 || tree_life_get(txn, i.flag.ino, &life) ||
		    flag_is_of_host(r, &i, NULL);
	else if (result == 0)
		result = i.flag.ino != 0 ? 1 : i.state == INSTANCE_DISABLED ? -EBUSY : 0;
	f->has_flag = i.flag.ino != 0;
	registry_close(r);
	store_abort(txn);
	return result;
}

json_t *
flag_make_change(const struct principal *caller, const char *host)
{
	char name[LIMIT_USER + 1], *content;
	struct command person = {0};
	json_t *fields, *put;

	principal_set_person(caller, &person, name);
	fields = json_pack("{s:o, s:o, s:s*}", "by", json_of_text(person.name),
	    "why", json_of_text(slice_str(caller->message)), "host", host);
	content = json_dumps(fields, JSON_COMPACT);
	put = json_pack("{s:s+, s:b, s:{s:s}}", "content", content, "\n",
	    "parents", true, "attributes", "gov.lifetime", "forever");
	free(content);
	json_decref(fields);
	return put;
}

/*
 * The operator has seen the instance with its own permissions.  Creating directories, writing to an
 * existing file and breaking glass are never done with more than those.
 */
static bool
uses_operator_role(const struct ctl_call *call, const struct flag_request *f)
{
	return call->caller.is_operator && !call->caller.privileged && !f->forces &&
	    !(f->disables && f->has_flag) && !change_flag(call->request, "break_glass");
}

static int
change_instance_flag(struct ctl_call *call, json_t *request, json_t *reply)
{
	char path[LIMIT_SERVICE_PATH + LIMIT_NAME + 1];
	struct flag_request f = {.name = ""};
	json_t *change;
	int result = parse_flag_request(request, reply, &f);

	if (result == 0)
		result = flag_must_change(call, &f);
	if (result == -ENOENT)
		return ctl_refuse(reply, result,
		    "no such instance; 'gov services --all' lists them");
	if (result == -EBUSY)
		return ctl_refuse(reply, result, "the instance has \"enabled\":false from its "
		    "registration or an update; change that in its Nacos client or API");
	if (result == 0)
		json_set_number(reply, "rev", 0);
	if (result <= 0)
		return result;
	change = f.disables ? flag_make_change(&call->caller, NULL) : json_object();
	if (change == NULL)
		return -ENOMEM;
	json_set_text(change, "request", f.disables ? "put" : "delete");
	(void)stpcpy(stpcpy(stpcpy(path, f.dir), "/"), f.flag);
	json_set_path(change, "path", slice_str(path));
	json_object_set_new(change, "propose", json_true());
	if (uses_operator_role(call, &f)) {
		call->caller.privileged = true;
		if (f.disables)
			json_object_update_new(change,
			    json_pack("{s:i, s:b}", "if_rev", 0, "parents", false));
	}
	result = answer_change(call, change, reply);
	json_decref(change);
	return result;
}

int
answer_instance(struct ctl_call *call, json_t *request, json_t *reply)
{
	int err = ctl_barrier(call, change_instance_flag);

	return err == -EROFS ? ctl_refuse_as(reply, REFUSAL_no_quorum) : err;
}
