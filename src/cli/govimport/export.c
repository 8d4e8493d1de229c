/*
 * export.c: see export.h.  The destination says which system the file is from.
 */
#include "config.h"

#include "govimport/export.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "keyspace/escape.h"

struct staged_file *
export_find(struct export *e, const char *directory, const char *const *names)
{
	char path[LIMIT_PATH];
	size_t at = slice_copy(path, slice_str(directory)).len;

	for (; *names != NULL; names++) {
		struct slice label;
		size_t len = gate_escape(slice_str(*names), path + at + 1, &label);

		if (len == 0 || label.len > 0) {
			(void)changeset_fail(e->file, "a name is empty or longer than 245 bytes");
			return NULL;
		}
		path[at] = '/';
		at += 1 + len;
	}
	path[at] = '\0';
	return changeset_find(&e->set, path);
}

int
export_stage(struct export *e, const char *directory, const char *const *names,
    struct slice content)
{
	const struct staged_file *file = export_find(e, directory, names);
	struct file_meta meta = {.mode = S_IFREG};

	if (file == NULL)
		return EXIT_FAILED;
	if (file->wanted)
		return changeset_fail(file->path, "the export contains this configuration twice");
	/* Nacos stores such a configuration encrypted, but decrypts it for an export. */
	if (slice_begins(slice_str(directory), "nacos/") &&
	    slice_begins(slice_str(strrchr(file->path, '/')), "/cipher-"))
		meta.mode |= 0600;
	e->n_files++;
	return changeset_stage(&e->set, file->path, &meta, content, STAGE_CONTENT);
}

static int
stage_export(struct export *e)
{
	int fd = open(e->file, O_RDONLY | O_CLOEXEC), err;

	if (fd == -1)
		return gov_fail_errno(e->file, -errno);
	err = gov_read(fd, &e->zip);
	close(fd);
	if (err != 0)
		return gov_fail_errno(e->file, err == -EMSGSIZE ? -EFBIG : err);
	if (strcmp(e->set.top->path, "apollo") == 0 && e->namespace == NULL)
		return export_stage_apollo(e);
	if (strcmp(e->set.top->path, "nacos") == 0 && e->environment == NULL)
		return export_stage_nacos(e);
	return gov_usage("%s: the destination must be /gov/apollo (optionally with --env) or "
	    "/gov/nacos (optionally with --namespace)", e->set.target);
}

int
export_import(const struct gov_args *args, const char *environment, const char *namespace,
    bool dry_run)
{
	struct export e = {.file = args->argv[0], .environment = environment,
	    .namespace = namespace};
	int code = changeset_begin(&e.set, args, args->argv[1]);

	buf_init(&e.zip, LIMIT_TREE_BYTES);
	if (code == EXIT_OK)
		code = stage_export(&e);
	if (code == EXIT_OK && e.n_files == 0)
		code = changeset_fail(e.file, "the export contains no configuration");
	if (code == EXIT_OK)
		code = changeset_refuse_reverts(&e.set);
	if (code == EXIT_OK)
		code = changeset_commit(&e.set, &(const struct commit_options){.dry_run = dry_run});
	changeset_fini(&e.set);
	buf_fini(&e.zip);
	return code;
}
