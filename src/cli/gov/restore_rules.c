/*
 * restore_rules.c: see restore_rules.h.
 */
#include "config.h"

#include "gov/restore_rules.h"

#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/format.h"
#include "base/beneath.h"
#include "gov/tarfile.h"
#include "govhistory/draft.h"
#include "rules/rules.h"

enum { WALK_DESCRIPTORS = 16 };

static bool
is_within(struct slice path, const char *top)
{
	size_t len = strlen(top);

	return slice_begins(path, top) && (path.len == len || ((const char *)path.ptr)[len] == '/');
}

static int
open_live_directory(const char *mount, const char *path)
{
	int root = open(mount, O_PATH | O_DIRECTORY | O_CLOEXEC), fd;

	if (root < 0)
		return -errno;
	fd = beneath_open(root, path, O_RDONLY | O_DIRECTORY);
	close(root);
	return fd;
}

/* Copies pax records, with the rules of the directory in place of theirs. */
static int
substitute_rules(struct slice records, int dir_fd, struct buf *ret)
{
	char name[LIMIT_XATTR_NAME + 1], rule[LIMIT_XATTR_VALUE];
	struct slice from = records, value;

	for (; load_xattr(&records, name, &value); from = records) {
		if (rule_of(slice_str(name)) == N_RULES)
			buf_raw(ret, from.ptr, from.len - records.len);
	}
	for (unsigned i = 0; i < N_RULES; i++) {
		ssize_t len = fgetxattr(dir_fd, rule_names[i], rule, sizeof(rule));

		if (len < 0 && errno != ENODATA && errno != EOPNOTSUPP)
			return -errno;
		snprintf(name, sizeof(name), FORMAT_XATTR "%s", rule_names[i]);
		if (len >= 0)
			pax_record(ret, name, slice_of(rule, (size_t)len));
	}
	return buf_error(ret);
}

static struct slice
validators_in(struct slice records)
{
	char name[LIMIT_XATTR_NAME + 1];
	struct slice value;

	while (load_xattr(&records, name, &value)) {
		if (rule_of(slice_str(name)) == RULE_CHECK)
			return value;
	}
	return SLICE_EMPTY;
}

json_t *
restore_find_quotas(const struct gov_place *place)
{
	json_t *request = json_pack("{s:s, s:b}", "request", "usage", "quotas", true);
	json_t *quotas = json_object(), *reply, *row;
	size_t i;

	gov_json_set_path(request, place->rel);
	/* This is refused if the place is not a directory, or if govfsd predates quotas. */
	reply = gov_try(place, request);
	json_array_foreach(json_object_get(reply, "usage"), i, row) {
		char *path = gov_json_path(row, "path");

		json_object_set_nocheck(quotas, path, row);
		free(path);
	}
	json_decref(reply);
	return quotas;
}

/* The copy of `path` is still empty, so the quota also applies to the restored files. */
static int
copy_quota(const struct ruled_restore *x, const char *path)
{
	const json_t *quota = json_object_get(x->quotas, path);
	const char *top = x->place->rel, *slash = strrchr(top, '/');
	char copy[2 * LIMIT_PATH];
	json_t *request, *reply;

	if (quota == NULL)
		return 0;
	snprintf(copy, sizeof(copy), "%.*s%s%s", slash != NULL ? (int)(slash + 1 - top) : 0, top,
	    restore_temp_name(x->restore), path + strlen(top));
	request = json_pack("{s:s, s:I, s:I}", "request", "quota",
	    "bytes", gov_int(quota, "bytes_limit"), "files", gov_int(quota, "files_limit"));
	gov_json_set_path(request, copy);
	reply = gov_request(x->place, request);
	if (reply == NULL) {
		(void)gov_fail("%s: cannot keep the directory's quota, so nothing was restored; "
		    "run the command as root, or restore the entries individually", path);
		return -EPERM;
	}
	json_decref(reply);
	return 0;
}

int
restore_put_keeping_rules(struct ruled_restore *x, const struct load_entry *e)
{
	const struct gov_place *place = x->place;
	struct restore *r = x->restore;
	struct slice validators;
	struct load_entry ruled = *e;
	char path[LIMIT_PATH];
	struct buf records;
	int fd, err;

	if (e->pax.type != PAX_DIR || !is_within(e->pax.path, place->rel) ||
	    e->pax.path.len >= sizeof(path))
		return restore_put(r, e);
	path[slice_copy(path, e->pax.path).len] = '\0';
	fd = open_live_directory(place->mount, path);
	if (fd == -ENOENT || fd == -ENOTDIR || fd == -ELOOP)
		return restore_put(r, e);
	buf_init(&records, SIZE_MAX);
	err = fd < 0 ? fd : substitute_rules(e->xattrs, fd, &records);
	ruled.xattrs = buf_slice(&records);
	validators = validators_in(ruled.xattrs);
	x->unvalidated |= validators.len > 0 && !slice_eq(validators, validators_in(e->xattrs));
	if (err == 0)
		err = restore_put(r, &ruled);
	else
		(void)gov_fail("%s: cannot read the directory's rules: %s", path, strerror(-err));
	buf_fini(&records);
	if (fd >= 0)
		close(fd);
	return err != 0 ? err : copy_quota(x, path);
}

static bool
has_approval_rule(const char *path)
{
	return lgetxattr(path, rule_names[RULE_APPROVE], NULL, 0) > 0;
}

static int
find_approval_rule(const char *path, const struct stat *st, int type, struct FTW *where)
{
	return type == FTW_D && has_approval_rule(path);
}

bool
restore_needs_approval(const struct gov_place *place)
{
	const char *message = getenv("GOV_MESSAGE");
	char path[2 * LIMIT_PATH], *slash;

	if (message != NULL && rules_glass(slice_str(message)))
		return false;
	snprintf(path, sizeof(path), "%s/%s", place->mount, place->rel);
	if (nftw(path, find_approval_rule, WALK_DESCRIPTORS, FTW_PHYS) == 1)
		return true;
	while ((slash = strrchr(path + strlen(place->mount), '/')) != NULL) {
		*slash = '\0';
		if (has_approval_rule(path))
			return true;
	}
	return false;
}

/* A local file system rejects gov.* attributes, and only root may give files away. */
static int
put_local(void *r, const struct load_entry *e)
{
	struct load_entry plain = *e;

	plain.xattrs = SLICE_EMPTY;
	if (geteuid() != 0) {
		plain.pax.uid = geteuid();
		plain.pax.gid = getegid();
	}
	return restore_put(r, &plain);
}

/* A draft carries no attributes, so a directory that it creates would be unprotected. */
static int
refuse_lost_rules(void *ctx, const struct load_entry *e)
{
	const struct gov_place *place = ctx;
	char name[LIMIT_XATTR_NAME + 1], path[LIMIT_PATH];
	struct slice records = e->xattrs, value;
	bool has_rule = false;
	int fd;

	if (e->pax.type != PAX_DIR || !is_within(e->pax.path, place->rel) ||
	    e->pax.path.len >= sizeof(path))
		return 0;
	while (!has_rule && load_xattr(&records, name, &value))
		has_rule = rule_of(slice_str(name)) != N_RULES;
	if (!has_rule)
		return 0;
	path[slice_copy(path, e->pax.path).len] = '\0';
	fd = open_live_directory(place->mount, path);
	if (fd >= 0)
		close(fd);
	if (fd != -ENOENT && fd != -ENOTDIR && fd != -ELOOP)
		return 0;
	(void)gov_fail("%s: this deleted directory has %s in the backup, and a proposal cannot "
	    "restore rules; add --break-glass --message REASON, or restore the other entries "
	    "individually", path, name);
	return -EPERM;
}

/* The draft's spare directory stands in for the mount. */
static int
unpack_into_draft(struct restore *r, const struct tree_draft *d, const char *backup)
{
	char path[2 * LIMIT_PATH], *slash;
	struct load_facts facts;

	snprintf(path, sizeof(path), "%s/%s", d->aside, d->place.rel);
	for (slash = path + strlen(d->aside); (slash = strchr(slash + 1, '/')) != NULL;) {
		*slash = '\0';
		if (mkdir(path, 0700) != 0)
			return gov_fail_errno(path, -errno);
		*slash = '/';
	}
	if (tarfile_read(backup, restore_look, r, &facts) != EXIT_OK ||
	    restore_begin(r, d->aside) != 0 ||
	    tarfile_read(backup, put_local, r, &facts) != EXIT_OK || restore_publish(r) != 0)
		return EXIT_FAILED;
	return rename(path, d->top) == 0 ? EXIT_OK : gov_fail_errno(d->top, -errno);
}

int
restore_through_draft(const struct gov_args *args, const char *backup, const struct draft_end *end)
{
	struct restore *r;
	struct load_facts facts;
	struct tree_draft d;
	int code = draft_begin(args, args->argv[0], &d);

	if (code != EXIT_OK)
		return code;
	r = restore_new(slice_str(d.place.rel));
	code = r != NULL ? unpack_into_draft(r, &d, backup) : gov_fail("out of memory");
	if (r != NULL && *restore_why(r) != '\0')
		code = gov_fail("%s", restore_why(r));
	restore_free(r);
	/* A quiet draft only validates: the exchange that follows it restores the rules. */
	if (code == EXIT_OK && !end->dry_run && !end->quiet)
		code = tarfile_read(backup, refuse_lost_rules, &d.place, &facts);
	if (code == EXIT_OK)
		code = draft_publish(args, &d, end);
	draft_fini(&d);
	return code;
}
