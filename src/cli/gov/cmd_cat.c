/*
 * cmd_cat.c: print files, as of now anywhere with --strict.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "gov/gov.h"

static int	cat_run(const struct gov_args *);
static int	cat_one(const struct gov_args *, const char *);
static int	barrier_for(const struct gov_args *, const char *);
static int	print_file_json(const char *, struct buf *);

enum { OPT_STRICT };

const struct cmd cmd_cat = {
	.name = "cat",
	.args = "PATH...",
	.help = "print files; --strict makes the read linearizable",
	.example = "gov cat --strict /gov/config/app.conf",
	.min_args = 1,
	.max_args = -1,
	.options = { [OPT_STRICT] = { 0, "strict", NULL,
	    "before reading, wait until all earlier commits from any host are visible on this "
	    "host" } },
	.run = cat_run,
};

static int
cat_run(const struct gov_args *args)
{
	int code = EXIT_OK;

	for (int i = 0; i < args->argc; i++) {
		int one = cat_one(args, args->argv[i]);
		if (one != EXIT_OK)
			code = one;
	}
	return code;
}

static int
cat_one(const struct gov_args *args, const char *path)
{
	struct buf data;
	int fd, err, code = EXIT_OK;

	if (args->value[OPT_STRICT] != NULL)
		code = barrier_for(args, path);
	if (code != EXIT_OK)
		return code;
	buf_init(&data, 64u << 20);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	err = fd == -1 ? -errno : gov_read(fd, &data);
	if (fd != -1)
		close(fd);
	if (err != 0)
		code = gov_fail_errno(path, err);
	else if (args->json)
		code = print_file_json(path, &data);
	else if (fwrite(data.ptr, 1, data.len, stdout) != data.len)
		code = gov_fail("standard output: %s", strerror(errno));
	buf_fini(&data);
	return code;
}

/* The barrier is asked of a directory: the file itself may not be here yet,
 * nor its directory, so the nearest one that is. */
static int
barrier_for(const struct gov_args *args, const char *path)
{
	char *copy, *dir;
	uint64_t rev;
	int err;

	if (!gov_is_in_tree(args, path))
		return EXIT_FAILED;
	dir = copy = strdup(path);
	if (copy == NULL)
		return gov_fail_errno(path, -ENOMEM);
	do {
		dir = dirname(dir);
		err = gov_barrier(dir, &rev);
	} while (err == -ENOENT && strcmp(dir, "/") != 0 &&
	    strcmp(dir, ".") != 0);
	free(copy);
	return err == 0 ? EXIT_OK : gov_fail_barrier(path, err);
}

/* "content" when it is text; base64 of what isn't would need a library: hex. */
static int
print_file_json(const char *path, struct buf *data)
{
	json_t *obj = json_object(), *text;
	const char *key = "content";
	uint64_t rev = 0;

	gov_file_rev(path, &rev);
	gov_json_set_path(obj, path);
	json_object_set_new(obj, "rev", json_integer(rev));
	text = json_stringn((const char *)data->ptr, data->len);
	if (data->len == 0)
		text = json_string("");
	if (text == NULL) {
		key = "content_hex";
		text = gov_json_hex(data->ptr, data->len);
	}
	if (json_object_set_new(obj, key, text) != 0) {
		json_decref(obj);
		return gov_fail("out of memory");
	}
	gov_print_json(obj);
	return EXIT_OK;
}
