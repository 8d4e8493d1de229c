/*
 * cmd_put.c: write a file from standard input, as one commit.
 */
#include "config.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actions/submit.h"
#include "base/buf.h"
#include "base/fullio.h"
#include "base/ioctl.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/traceparent.h"
#include "gov/files.h"
#include "gov/gov.h"
#include "govhistory/changeset.h"
#include "govhistory/upcoming.h"

/* What the commit is conditional on. */
struct condition {
	bool if_rev;
	uint64_t rev;	/* 0: the file is absent */
	uint64_t token; /* 0: none */
};

static int	put_run(const struct gov_args *);
static int	make_parents(const char *);
static int	put_content(const char *, const struct condition *, struct slice,
		    uint64_t *);
static int	put_failed(const struct gov_args *, const char *, int);
static int	print_conflict(const struct gov_args *, uint64_t now, bool absent);

enum { OPT_IF_REV, OPT_TOKEN, OPT_MESSAGE, OPT_PARENTS, OPT_PRINT_REV, OPT_TRACEPARENT,
	OPT_CONFIRM, OPT_FOR, OPT_GLASS };

const struct cmd cmd_put = {
	.name = "put",
	.args = "PATH < DATA",
	.help = "atomically write stdin to a file; --if-rev does compare-and-swap",
	.example = "echo workers=8 | gov put -m 'add workers' /gov/config/app.conf",
	.min_args = 1,
	.max_args = 1,
	.options = {
		[OPT_IF_REV] = { 0, "if-rev", "N",
		    "write only if the file is at revision N, otherwise exit 4; 0 means that "
		    "the file must not exist" },
		[OPT_TOKEN] = { 0, "token", "N",
		    "write only if N is the newest fencing token of the lock that guards the "
		    "file, otherwise exit 4" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
		[OPT_PARENTS] = { 'p', "parents", NULL, "create missing parent directories" },
		[OPT_PRINT_REV] = { 0, "print-rev", NULL, "print the file's new revision" },
		[OPT_TRACEPARENT] = { 0, "traceparent", "TEXT",
		    "W3C trace context for this write (default: $TRACEPARENT)" },
		[OPT_CONFIRM] = CHANGESET_OPTION_CONFIRM,
		[OPT_FOR] = CHANGESET_OPTION_FOR,
		[OPT_GLASS] = GOV_OPTION_GLASS,
	},
	.socket_only = true,
	.run = put_run,
};

static int
say_trace(const struct gov_args *args)
{
	const char *text = args->value[OPT_TRACEPARENT];
	char clean[TRACEPARENT_LEN];

	if (text == NULL)
		return EXIT_OK;
	if (traceparent_take(slice_str(text), clean).len == 0)
		return gov_usage("--traceparent %s: expected a W3C traceparent, for example "
		    "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", text);
	return gov_begin_with(args, "TRACEPARENT", text);
}

static int
parse_put(const struct gov_args *args, struct condition *only, struct commit_options *trial)
{
	const char *if_rev = args->value[OPT_IF_REV];
	const char *token = args->value[OPT_TOKEN];
	int code = commit_parse_rollback(args->value[OPT_CONFIRM], args->value[OPT_FOR], trial);

	if (code != EXIT_OK)
		return code;
	only->if_rev = if_rev != NULL;
	if (if_rev != NULL && !gov_parse_rev(if_rev, &only->rev))
		return gov_usage("--if-rev %s: not a revision", if_rev);
	if (token != NULL &&
	    (!gov_parse_rev(token, &only->token) || only->token == 0))
		return gov_usage("--token %s: expected a fencing token (a number above 0)", token);
	if (trial->rollback_s != 0 && token != NULL)
		return gov_usage("--confirm and --for cannot be combined with --token");
	return say_trace(args);
}

static void
print_put(const struct gov_args *args, uint64_t rev)
{
	json_t *obj;

	if (args->json) {
		obj = json_object();
		gov_json_set_path(obj, args->argv[0]);
		json_object_set_new(obj, "rev", json_integer(rev));
		gov_print_json(obj);
	} else if (args->value[OPT_PRINT_REV] != NULL) {
		printf("%" PRIu64 "\n", rev);
	}
}

/* Follows symbolic links as open(2) would, in the longest part of the path that exists. */
static char *
resolve_by_socket(const struct gov_place *place)
{
	size_t len = strlen(place->rel);
	json_t *request, *reply = NULL;
	char *head, *path;

	while (len > 0) {
		request = json_pack("{s:s, s:b}", "request", "get", "content", false);
		json_set_path(request, "path", slice_of(place->rel, len));
		reply = gov_try(place, request);
		if (reply != NULL)
			break;
		while (len > 0 && place->rel[--len] != '/')
			continue;
	}
	head = gov_json_path(reply, "path");
	if (asprintf(&path, "%s%s", head, place->rel + len + (len > 0 && *head == '\0' &&
	    place->rel[len] == '/')) == -1)
		exit(gov_fail("out of memory"));
	free(head);
	json_decref(reply);
	return path;
}

static bool
follow_links(const struct gov_args *args, struct gov_place *place)
{
	char real[PATH_MAX], *rel;

	if (place->mount == NULL) {
		rel = resolve_by_socket(place);
		free(place->rel);
		place->rel = rel;
	} else if (realpath(args->argv[0], real) != NULL) {
		gov_place_fini(place);
		return gov_find(args, real, place);
	}
	return true;
}

/* Takes the request. */
static json_t *
submit_put(const struct gov_args *args, const struct gov_place *place,
    const struct condition *only, json_t *request, struct slice data)
{
	struct buf items;
	json_t *reply;

	if (only->if_rev)
		json_set_number(request, "if_rev", only->rev);
	if (only->token != 0)
		json_set_number(request, "fencing_token", only->token);
	json_object_set_new(request, "parents", json_boolean(args->value[OPT_PARENTS] != NULL));
	buf_init(&items, SIZE_MAX);
	apply_add(&items, &(const struct apply_item){.what = APPLY_FILE, .content = data,
	    .path = slice_str(place->rel), .mode = submit_default_mode(S_IFREG)});
	if (buf_error(&items) != 0)
		exit(gov_fail("out of memory"));
	reply = submit_items(place, request, buf_slice(&items));
	buf_fini(&items);
	return reply;
}

/* The revision of a file that already had this content; 0 if it has changed since. */
static uint64_t
unchanged_revision(const struct gov_place *place, struct slice data)
{
	json_t *reply = gov_try(place, path_request("get", place->rel));
	struct buf content;
	uint64_t rev = 0;

	buf_init(&content, LIMIT_FILE_MAX);
	if (json_get_bytes(reply, "content", &content) == 0 && slice_eq(buf_slice(&content), data))
		rev = (uint64_t)gov_int(reply, "rev");
	buf_fini(&content);
	json_decref(reply);
	return rev;
}

/* `denied': the mount has refused the write, which may be because it needs approval. */
static int
put_as_changeset(const struct gov_args *args, struct gov_place *place,
    const struct condition *only, const struct commit_options *options, struct slice data,
    bool denied)
{
	const char *path = args->argv[0];
	enum refusal refusal;
	json_t *reply;
	int code;

	if (!follow_links(args, place))
		return EXIT_FAILED;
	if (!path_valid(slice_str(place->rel)) || strlen(place->rel) >= LIMIT_PATH)
		return gov_fail("%s: not a valid name for a file", path);
	reply = submit_put(args, place, only, commit_request(denied ? "propose" : "apply", options),
	    data);
	refusal = gov_refusal(reply);
	if (denied && (refusal == REFUSAL_permission_denied || refusal == REFUSAL_unsupported))
		code = gov_fail_why(args, path, -EACCES);
	else if (refusal == REFUSAL_conflict && only->if_rev)
		code = print_conflict(args, (uint64_t)gov_int(reply, "current_rev"), true);
	else
		code = commit_report(args, path, options, reply);
	if (code == EXIT_OK && options->rollback_s == 0)
		code = upcoming_refuse_rollback(place);
	if (code == EXIT_OK)
		print_put(args, gov_int(reply, "rev") != 0 ? (uint64_t)gov_int(reply, "rev") :
		    unchanged_revision(place, data));
	json_decref(reply);
	return code;
}

/* True if the file's directory is missing, and would get no lifetime from its ancestors. */
static bool
lacks_permanent_parent(const char *path)
{
	char copy[PATH_MAX], lifetime[16] = "";
	char *dir = copy;
	unsigned n_missing = 0;

	snprintf(copy, sizeof(copy), "%s", path);
	while (getxattr(dir = dirname(dir), "gov.lifetime", lifetime, sizeof(lifetime) - 1) < 0 &&
	    errno == ENOENT && strlen(dir) > 1)
		n_missing++;
	return n_missing != 0 && strcmp(lifetime, "forever") == 0;
}

/* A plain put uses the mount, which ties an ephemeral file to its writer and refreshes a TTL. */
static int
put_data(const struct gov_args *args, struct gov_place *place, const struct condition *only,
    const struct commit_options *options, struct slice data)
{
	const char *path = args->argv[0];
	uint64_t rev = 0;
	bool parents = args->value[OPT_PARENTS] != NULL;
	int err;

	/* Only a change set creates the directories and the file in one commit. */
	if (place->mount == NULL || options->rollback_s != 0 ||
	    (parents && only->token == 0 && lacks_permanent_parent(path)))
		return put_as_changeset(args, place, only, options, data, false);
	err = parents ? make_parents(path) : 0;
	if (err == 0)
		err = put_content(path, only, data, &rev);
	if (err == -EACCES && only->token == 0 && !submit_breaks_glass())
		return put_as_changeset(args, place, only, options, data, true);
	if (err == -EBUSY) /* the reply to a request says whether a rollout is the cause */
		return put_as_changeset(args, place, only, options, data, false);
	if (err != 0)
		return put_failed(args, path, err);
	if (place->rel != NULL && upcoming_refuse_rollback(place) != EXIT_OK)
		return EXIT_CONFLICT; /* the file had this content already, but will lose it */
	print_put(args, rev);
	return EXIT_OK;
}

static int
put_run(const struct gov_args *args)
{
	const char *path = args->argv[0];
	struct condition only = {0};
	struct commit_options trial = {0};
	struct gov_place place;
	struct buf data;
	int err, code = parse_put(args, &only, &trial);

	if (code != EXIT_OK)
		return code;
	if (!gov_find(args, path, &place))
		return EXIT_FAILED;
	if (place.mount != NULL)
		gov_prepare_mount_write();
	/* All of it before the file is touched: a broken pipe writes nothing. */
	buf_init(&data, LIMIT_FILE_MAX);
	err = gov_read(STDIN_FILENO, &data);
	code = err != 0 ? gov_fail_errno("standard input", err == -EMSGSIZE ? -EFBIG : err) :
	    put_data(args, &place, &only, &trial, buf_slice(&data));
	gov_place_fini(&place);
	buf_fini(&data);
	return code;
}

static int
make_parents(const char *path)
{
	char *copy = strdup(path);
	int err = 0;

	if (copy == NULL)
		return -ENOMEM;
	for (char *p = copy + 1; *p != '\0' && err == 0; p++) {
		if (*p != '/' || p[-1] == '/')
			continue;
		*p = '\0';
		if (mkdir(copy, 0777) == -1 && errno != EEXIST)
			err = -errno;
		*p = '/';
	}
	free(copy);
	return err;
}

/*
 * The file is emptied by ftruncate(2), a part of the draft, and made without
 * O_EXCL, so that nothing has happened before the draft knows what it is
 * conditional on.
 */
static int
open_target(const char *path, bool if_rev, uint64_t expect)
{
	int flags = O_WRONLY | O_CLOEXEC;
	struct stat st;
	int fd;

	if (if_rev && expect == 0 && lstat(path, &st) == 0)
		return -EEXIST;
	if (!if_rev || expect == 0)
		flags |= O_CREAT;
	fd = open(path, flags, 0666);
	if (fd != -1)
		return fd;
	/* With a revision expected, no file is somebody's removal. */
	return if_rev && errno == ENOENT && expect != 0 ? -ESTALE : -errno;
}

static int
put_content(const char *path, const struct condition *only, struct slice data,
    uint64_t *ret_rev)
{
	uint64_t never = GOVFS_EXPECT_NEVER, shown = 0;
	int fd, err = 0;

	fd = open_target(path, only->if_rev, only->rev);
	if (fd < 0)
		return fd;
	if (only->if_rev && ioctl(fd, GOVFS_IOC_EXPECT, &only->rev) == -1)
		err = -errno;
	/* This host's kernel didn't know of it, but the host does. */
	if (only->if_rev && only->rev == 0 &&
	    ioctl(fd, GOVFS_IOC_VERSION, &shown) == 0 && shown != 0)
		err = -EEXIST;
	if (err == 0 && only->token != 0 &&
	    ioctl(fd, GOVFS_IOC_TOKEN, &only->token) == -1)
		err = -errno;
	if (err == 0 && ftruncate(fd, 0) == -1)
		err = -errno;
	if (err == 0)
		err = full_write(fd, data.ptr, data.len);
	if (err == 0 && fsync(fd) == -1)
		err = -errno;
	/* Neither half a file nor an empty one must be committed by close. */
	if (err != 0)
		ioctl(fd, GOVFS_IOC_EXPECT, &never);
	if (err == 0 && ioctl(fd, GOVFS_IOC_VERSION, ret_rev) == -1)
		err = -errno;
	if (close(fd) == -1 && err == 0)
		err = -errno;
	return err;
}

/* A conflict is an answer, not only a failure: it says what is there now. */
static int
put_failed(const struct gov_args *args, const char *path, int err)
{
	uint64_t now = 0;
	int found;

	if (err == -ESTALE && args->value[OPT_IF_REV] == NULL &&
	    args->value[OPT_TOKEN] != NULL) {
		gov_note("%s: conflict: the fencing token is stale, because the lock has been "
		    "granted again",
		    path);
		return EXIT_CONFLICT;
	}
	if (args->value[OPT_IF_REV] == NULL || (err != -ESTALE && err != -EEXIST))
		return gov_fail_why(args, path, err);
	found = gov_file_rev(path, &now);
	return print_conflict(args, now, found == -ENOENT);
}

static int
print_conflict(const struct gov_args *args, uint64_t now, bool absent)
{
	const char *path = args->argv[0];
	json_t *obj;

	if (args->json) {
		obj = json_object();
		gov_json_set_path(obj, path);
		json_object_set_new(obj, "error", json_string("conflict"));
		json_object_set_new(obj, "rev", json_integer(now));
		gov_print_json(obj);
	} else if (now == 0) {
		gov_print("conflict: %s is %s", path,
		    absent ? "absent" : "there");
	} else {
		gov_print("conflict: %s is at revision %" PRIu64, path, now);
	}
	return EXIT_CONFLICT;
}
