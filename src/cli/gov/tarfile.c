/*
 * tarfile.c: reads a backup's file, and tells of it.
 */
#include "config.h"

#include "gov/tarfile.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "backup/file.h"

int
tarfile_read(const char *path, tarfile_each_fn *each, void *arg,
    struct load_facts *ret)
{
	struct load_entry e;
	struct infile *in;
	struct load *load;
	off_t at, size;
	int err, stop = 0;

	err = infile_open(path, &in);
	if (err != 0)
		return gov_fail("%s: %s", path, strerror(-err));
	load = load_open(infile_read, in);
	if (load == NULL) {
		infile_close(in);
		return gov_fail("out of memory");
	}
	gov_job_begin(NULL, "reading the backup");
	while (stop == 0 && (err = load_next(load, &e)) == 1) {
		at = infile_at(in, &size);
		gov_job_count(at, size);
		if (each != NULL)
			stop = each(arg, &e);
	}
	gov_job_hide();
	if (err < 0)
		gov_fail("%s: %s", path, load_why(load));
	*ret = *load_facts(load);
	load_close(load);
	infile_close(in);
	return err < 0 || stop != 0 ? EXIT_FAILED : EXIT_OK;
}

static void
time_text(uint64_t seconds, char ret[32])
{
	time_t t = (time_t)seconds;
	struct tm tm;

	if (gmtime_r(&t, &tm) == NULL ||
	    strftime(ret, 32, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
		*ret = '\0';
}

void
tarfile_tell(const struct gov_args *args, const char *path, const struct load_facts *f)
{
	char when[32];

	time_text(f->time_s, when);
	if (args->json)
		gov_print_json(tarfile_json(path, f));
	else
		gov_print("%s: revision %" PRIu64 " of cluster %s, %s, %" PRIu64 " entries, "
		    "%" PRIu64 " bytes", path, f->rev, f->cluster, when, f->n_entries, f->bytes);
}

json_t *
tarfile_json(const char *path, const struct load_facts *f)
{
	json_t *o = json_object();
	char when[32];

	time_text(f->time_s, when);
	gov_json_set_path(o, path);
	json_object_set_new(o, "cluster", json_string(f->cluster));
	json_object_set_new(o, "rev", json_integer(f->rev));
	json_object_set_new(o, "time", json_string(when));
	json_object_set_new(o, "entries", json_integer(f->n_entries));
	json_object_set_new(o, "bytes", json_integer(f->bytes));
	return o;
}
