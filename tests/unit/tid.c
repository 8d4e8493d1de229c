/*
 * tid.c: what is remembered of the threads that call, and whose words go.
 */
#include "config.h"

#include <linux/fuse.h>

#include "requests/requests.h"
#include "tests/tap.h"

enum { MANY = 5000 }; /* threads, more than are remembered */

static struct requests requests;

uint64_t
replay_cursor(const struct replay *r)
{
	return 0;
}

static bool
is_second(struct retry_call call)
{
	struct retry *retry = &tid_of(&requests, 1)->retry;

	retry_called(retry, &call, 1);
	return retry->state == RETRY_SECOND;
}

static bool
retries(struct retry_call call)
{
	(void)is_second(call);
	return retry_begin(&tid_of(&requests, 1)->retry, 1);
}

static void
told_stale(void)
{
	if (!retries((struct retry_call){.kind = FUSE_SETATTR, .ino = 9}))
		bail_out("a new call is not retried");
}

/* mode 0: there is none. */
static void
look_up(const char *name, mode_t mode)
{
	struct fuse_entry_param e = {.ino = mode != 0 ? 10 : 0, .attr.st_mode = mode};

	tid_asks(&requests, 1, FUSE_LOOKUP, TREE_ROOT);
	tid_looked_up(&requests, 1, TREE_ROOT, name, &e);
	tid_asks(&requests, 1, FUSE_GETATTR, e.ino);
}

static bool
is_second_try(void)
{
	return is_second((struct retry_call){.kind = FUSE_SETATTR, .ino = 10});
}

static void
test_second_walk(void)
{
	told_stale();
	look_up("d", S_IFDIR);
	look_up("link", S_IFLNK);
	look_up("f", S_IFREG);
	look_up("f", S_IFREG);
	ok(is_second_try(), "the change after a second walk is a second try");
	ok(!is_second_try(), "the next one is not, however that one was answered");
	told_stale();
	look_up("f", 0);
	ok(!is_second_try(), "nor is one after a walk that has found nothing");
	told_stale();
	look_up("f", S_IFREG);
	look_up("g", S_IFREG);
	ok(!is_second_try(), "nor one after a further walk");
	told_stale();
	look_up("f", S_IFREG);
	(void)is_second((struct retry_call){.kind = FUSE_OPEN, .ino = 10});
	ok(!is_second_try(), "nor one after another call");
}

static void
test_names(void)
{
	const uint64_t name = retry_name(TREE_ROOT, "f");
	const struct retry_call open = {.kind = FUSE_OPEN, .ino = 9};
	const struct retry_call create = {.kind = FUSE_OPEN, .name = name, .creates = true};
	const struct retry_call unlink = {.kind = FUSE_UNLINK, .name = name};

	ok(retries(open), "an open can be retried");
	look_up("f", 0);
	look_up("f", 0);
	ok(!retries(create), "the CREATE that it turns into cannot");
	ok(retries(unlink), "the next call can");
	look_up("f", 0);
	ok(!is_second(unlink), "an unlink after a walk that found nothing is a new call");
	told_stale();
	look_up("f", 0);
	look_up("f", S_IFREG);
	ok(is_second_try(), "a name may return between the two lookups of one walk");
	told_stale();
	look_up("f", 0);
	look_up("f", 0);
	look_up("f", S_IFREG);
	ok(!is_second_try(), "a third lookup belongs to a new call");
}

int
main(void)
{
	tid_of(&requests, 1)->lookup_ino = 7;
	tid_of(&requests, 2)->lookup_ino = 8;
	for (pid_t t = 3; t < MANY; t++) {
		(void)tid_of(&requests, t);
		(void)tid_of(&requests, 1);
	}
	ok(tid_find(&requests, 1) != NULL && tid_of(&requests, 1)->lookup_ino == 7,
	    "a busy thread is remembered, however many there are");
	ok(tid_find(&requests, 2) == NULL, "one not heard of is not");
	ok(HASH_COUNT(requests.tids) < MANY, "there is a bound");
	test_second_walk();
	test_names();
	tid_free_all(&requests);
	ok(requests.tids == NULL, "and all are forgotten in the end");
	return done_testing();
}
