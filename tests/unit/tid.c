/*
 * tid.c: what is remembered of the threads that call, and whose words go.
 */
#include "config.h"

#include "requests/requests.h"
#include "tests/tap.h"

enum { MANY = 5000 }; /* threads, more than are remembered */

static struct requests requests;

uint64_t
replay_cursor(const struct replay *r)
{
	return 0;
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
	tid_of(&requests, 1)->replaced_ino = 9;
	tid_looked_up(&requests, 1, TREE_ROOT, "f", 10);
	ok(tid_of(&requests, 1)->replaced_ino == 9, "a second walk that finds a file goes on");
	tid_looked_up(&requests, 1, TREE_ROOT, "f", 0);
	ok(tid_of(&requests, 1)->replaced_ino == 0, "one that finds none has ended");
	tid_free_all(&requests);
	ok(requests.tids == NULL, "and all are forgotten in the end");
	return done_testing();
}
