/*
 * files.c: the beginning and end of the module's state, and of what it knows of a file.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/metric.h"
#include "files/files.h"
#include "files/open/table.h"

struct files *
files_new(const struct files_conf *conf)
{
	struct files *fs = calloc(1, sizeof *fs);

	assert(fs != NULL);
	fs->conf = *conf;
	fs->rq = conf->rq;
	fs->engine = conf->rq->engine;
	fs->session = conf->rq->session;
	fs->kview = conf->rq->kview;
	fs->heir.inherit = past_inherit;
	store_attach(engine_store(fs->engine), &fs->heir);
	return fs;
}

void
files_set_locks(struct files *fs, struct locks *locks)
{
	fs->locks = locks;
}

/* Drafts and handles die with the process. */
void
files_free(struct files *fs)
{
	if (fs == NULL)
		return;
	store_attach(engine_store(fs->engine), NULL);
	unsynced_free(fs);
	free(fs);
}

void
files_mounted(struct files *fs, int mount_id)
{
	fs->mount_id = mount_id;
}

void
files_measure(const struct files *fs)
{
	metric_set(METRIC_held_bytes, (int64_t)fs->held_bytes);
}

unsigned
files_count(const struct files *fs)
{
	return fs->n_handles;
}

bool
files_at_rest(const struct files *fs)
{
	return fs->flushers == NULL && fs->failed_closes == NULL;
}

void
file_forget(struct files *fs, struct file *f)
{
	if (f == NULL)
		return;
	announce_cancel(fs, f);
	expired_forget(fs, f);
	file_delete(fs, f);
}
