/*
 * crew.c: a queue, and who works on it.
 */
#include "config.h"

#include "backup/crew.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>

#include "backup/extract.h"

/* So many commits fill an entry's time on the disk; more only cost memory. */
enum { N_THREADS = 16, N_JOBS = 2 * N_THREADS };

struct job {
	int dir;
	char name[LIMIT_NAME + 1];
	struct load_entry entry; /* its slices point to bytes */
	unsigned *pending;
	struct job *next;
	uint8_t bytes[];
};

struct crew {
	pthread_t threads[N_THREADS];
	unsigned n_threads;
	pthread_mutex_t lock; /* of all below, and of what pending points to */
	pthread_cond_t added, done;
	struct job *jobs;
	unsigned n_pending; /* waiting, and under way */
	bool closing;
	int error; /* the first */
	char failed[LIMIT_NAME + 1];
};

static void *make_files(void *);
static struct job *job_new(int dir, const char *name, const struct load_entry *);

struct crew *
crew_new(void)
{
	struct crew *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return NULL;
	(void)pthread_mutex_init(&c->lock, NULL);
	(void)pthread_cond_init(&c->added, NULL);
	(void)pthread_cond_init(&c->done, NULL);
	while (c->n_threads < N_THREADS &&
	    pthread_create(&c->threads[c->n_threads], NULL, make_files, c) == 0)
		c->n_threads++;
	if (c->n_threads > 0)
		return c;
	crew_free(c);
	return NULL;
}

void
crew_free(struct crew *c)
{
	if (c == NULL)
		return;
	(void)crew_wait(c, NULL, NULL);
	(void)pthread_mutex_lock(&c->lock);
	c->closing = true;
	(void)pthread_cond_broadcast(&c->added);
	(void)pthread_mutex_unlock(&c->lock);
	while (c->n_threads > 0)
		(void)pthread_join(c->threads[--c->n_threads], NULL);
	(void)pthread_cond_destroy(&c->added);
	(void)pthread_cond_destroy(&c->done);
	(void)pthread_mutex_destroy(&c->lock);
	free(c);
}

void
crew_add(struct crew *c, int dir, const char *name, const struct load_entry *e,
    unsigned *pending)
{
	struct job *j = job_new(dir, name, e);

	(void)pthread_mutex_lock(&c->lock);
	while (c->n_pending >= N_JOBS)
		(void)pthread_cond_wait(&c->done, &c->lock);
	if (j == NULL && c->error == 0)
		c->error = -ENOMEM;
	if (j != NULL) {
		j->pending = pending;
		++*pending;
		c->n_pending++;
		LL_APPEND(c->jobs, j);
		(void)pthread_cond_signal(&c->added);
	}
	(void)pthread_mutex_unlock(&c->lock);
}

static struct slice
keep_slice(uint8_t **to, struct slice from)
{
	struct slice s = slice_of(*to, from.len);

	if (from.len != 0)
		memcpy(*to, from.ptr, from.len);
	*to += from.len;
	return s;
}

static struct job *
job_new(int dir, const char *name, const struct load_entry *e)
{
	struct job *j = malloc(sizeof(*j) + e->content.len + e->xattrs.len +
	    e->pax.link.len);
	uint8_t *to;

	if (j == NULL)
		return NULL;
	*j = (struct job){.dir = dir, .entry = *e};
	(void)snprintf(j->name, sizeof(j->name), "%s", name);
	to = j->bytes;
	j->entry.content = keep_slice(&to, e->content);
	j->entry.xattrs = keep_slice(&to, e->xattrs);
	j->entry.pax.link = keep_slice(&to, e->pax.link);
	j->entry.pax.path = SLICE_EMPTY;
	return j;
}

static void *
make_files(void *crew)
{
	struct crew *c = crew;
	struct job *j;
	int err;

	(void)pthread_mutex_lock(&c->lock);
	for (;;) {
		while (c->jobs == NULL && !c->closing)
			(void)pthread_cond_wait(&c->added, &c->lock);
		j = c->jobs;
		if (j == NULL)
			break;
		LL_DELETE(c->jobs, j);
		err = c->error;
		(void)pthread_mutex_unlock(&c->lock);
		if (err == 0)
			err = extract_node(j->dir, j->name, &j->entry);
		(void)pthread_mutex_lock(&c->lock);
		if (err != 0 && c->error == 0) {
			c->error = err;
			memcpy(c->failed, j->name, sizeof(j->name));
		}
		--*j->pending;
		c->n_pending--;
		(void)pthread_cond_broadcast(&c->done);
		free(j);
	}
	(void)pthread_mutex_unlock(&c->lock);
	return NULL;
}

int
crew_wait(struct crew *c, const unsigned *pending, char ret_name[LIMIT_NAME + 1])
{
	int err;

	(void)pthread_mutex_lock(&c->lock);
	while ((pending != NULL ? *pending : c->n_pending) != 0)
		(void)pthread_cond_wait(&c->done, &c->lock);
	err = c->error;
	if (err != 0 && ret_name != NULL)
		memcpy(ret_name, c->failed, sizeof(c->failed));
	(void)pthread_mutex_unlock(&c->lock);
	return err;
}
