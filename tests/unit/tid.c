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

static void
told_stale(void)
{
	*tid_of(&requests, 1) = (struct tid){.tid = 1, .hh = tid_of(&requests, 1)->hh,
	    .replaced_ino = 9};
}

/* mode 0: there is none. */
static void
look_up(const char *name, mode_t mode)
{
	const struct fuse_entry_param e = {.ino = mode != 0 ? 10 : 0, .attr.st_mode = mode};

	tid_asks(&requests, 1, FUSE_LOOKUP, TREE_ROOT);
	tid_looked_up(&requests, 1, TREE_ROOT, name, &e);
	tid_asks(&requests, 1, FUSE_GETATTR, e.ino);
}

static bool
is_second_try(void)
{
	tid_asks(&requests, 1, FUSE_SETATTR, 10);
	return tid_of(&requests, 1)->retried_ino == 9;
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
	tid_asks(&requests, 1, FUSE_OPEN, 10);
	ok(!is_second_try(), "nor one after another call");
}

int
main(void)
{
	tid_of(&requests, 1)->stale_op = 7;
	tid_of(&requests, 2)->stale_op = 8;
	for (pid_t t = 3; t < MANY; t++) {
		(void)tid_of(&requests, t);
		(void)tid_of(&requests, 1);
	}
	ok(tid_find(&requests, 1) != NULL && tid_of(&requests, 1)->stale_op == 7,
	    "a busy thread is remembered, however many there are");
	ok(tid_find(&requests, 2) == NULL, "one not heard of is not");
	ok(HASH_COUNT(requests.tids) < MANY, "there is a bound");
	test_second_walk();
	tid_free_all(&requests);
	ok(requests.tids == NULL, "and all are forgotten in the end");
	return done_testing();
}
