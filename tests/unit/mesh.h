/*
 * mesh.h: what tests of net.h have in common: a loop that runs until something is so, and
 * keys of hosts.
 */
#ifndef TESTS_UNIT_MESH_H
#define TESTS_UNIT_MESH_H

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "tests/pace.h"
#include "tests/tap.h"
#include "base/clock.h"
#include "net/key.h"

static uv_loop_t loop;

static void
wake(uv_timer_t *t)
{
}

/* Runs the loop until the condition holds, at most 8 s of a machine at rest. */
#define until(cond) \
	({ \
		uint64_t end_ns_ = clock_now_ns() + PATIENCE * 8 * NS_PER_S; \
		uv_timer_t t_; \
		uv_timer_init(&loop, &t_); \
		uv_timer_start(&t_, wake, 5, 5); \
		while (!(cond) && clock_now_ns() < end_ns_) \
			uv_run(&loop, UV_RUN_ONCE); \
		uv_close((uv_handle_t *)&t_, NULL); \
		uv_run(&loop, UV_RUN_NOWAIT); \
		(cond); \
	})

static void
make_key(struct host_key *ret)
{
	char dir[] = "/tmp/mesh.XXXXXX", path[32];

	if (mkdtemp(dir) == NULL || host_key_make(dir, ret) != 0)
		bail_out("%s: no key", dir);
	snprintf(path, sizeof(path), "%s/key", dir);
	(void)unlink(path);
	(void)rmdir(dir);
}

#endif
