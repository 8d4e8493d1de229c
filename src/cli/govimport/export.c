/*
 * export.c: see export.h.  The destination says which system the file is from.
 */
#include "config.h"

#include "govimport/export.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "keyspace/escape.h"

int
export_stage(struct export *e, const char *directory, const char *const *names,
    struct slice content)
{
	char path[LIMIT_PATH];
	size_t at = slice_copy(path, slice_str(directory)).len;
	struct file_meta meta = {.mode = S_IFREG};
	const struct staged_file *file;

	for (; *names != NULL; names++) {
		struct slice label;
		size_t len = gate_escape(slice_str(*names), path + at + 1, &label);

		if (len == 0 || label.len > 0)
			return changeset_fail(e->file, "a name is empty or longer than 245 bytes");
		/* Nacos stores such a configuration encrypted, but decrypts it for an export. */
		if (names[1] == NULL && slice_begins(slice_str(directory), "nacos/") &&
		    slice_begins(slice_str(*names), "cipher-"))
			meta.mode |= 0600;
		path[at] = '/';
		at += 1 + len;
	}
	path[at] = '\0';
	file = changeset_find(&e->set, path);
	if (file == NULL)
		return EXIT_FAILED;
	if (file->wanted)
		return changeset_fail(path, "the export contains this configuration twice");
	e->n_files++;
	return changeset_stage(&e->set, path, &meta, content, STAGE_CONTENT);
}

static int
stage_nacos_member(void *arg, char *name, struct slice content)
{
	char *slash = strchr(name, '/');
	struct export *e = arg;

	if (strcmp(name, ".meta.yml") == 0 || strcmp(name, ".metadata.yml") == 0)
		return EXIT_OK;
	if (slash == NULL || slash != strrchr(name, '/'))
		return changeset_fail(name, "a Nacos export contains only GROUP/DATA_ID files");
	*slash = '\0';
	return export_stage(e, "nacos/config", (const char *[]){
	    e->namespace != NULL ? e->namespace : "public", name, slash + 1, NULL}, content);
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
		return changeset_read_zip(buf_slice(&e->zip), e->file, stage_nacos_member, e);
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
