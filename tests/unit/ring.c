/*
 * ring.c: each answer is one write, with io_uring and without; a socket plays /dev/fuse.
 */
#include "config.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <unistd.h>

#include "base/limits.h"
#include "requests/ring.h"
#include "tests/tap.h"

static int fds[2];

static bool
all_arrive(struct ring *r, unsigned n)
{
	unsigned head = n, got[4];
	bool good = true;

	for (unsigned i = 0; i < n; i++) {
		const struct iovec iov[] = {{&head, sizeof head}, {&i, sizeof i}};

		good &= ring_add(r, iov, 2) == 2 * sizeof i;
	}
	ring_write(r);
	for (unsigned i = 0; i < n; i++)
		good &= read(fds[1], got, sizeof got) == 2 * sizeof i && got[0] == n && got[1] == i;
	return good && read(fds[1], got, sizeof got) < 0;
}

static bool
any_number_arrives(void)
{
	struct ring *r = ring_new(fds[0]);
	bool good = true;

	for (unsigned n = 0; n <= LIMIT_TURN_REPLIES + 4; n++)
		good &= all_arrive(r, n);
	ring_free(r);
	return good;
}

int
main(void)
{
	struct rlimit was = {0};

	ok(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, fds) == 0 &&
	    any_number_arrives(), "answers arrive whole, once, and in order");
	ok(getrlimit(RLIMIT_NOFILE, &was) == 0 &&
	    setrlimit(RLIMIT_NOFILE, &(const struct rlimit){0, was.rlim_max}) == 0 &&
	    any_number_arrives(), "also where the kernel gives no ring");
	(void)setrlimit(RLIMIT_NOFILE, &was);
	return done_testing();
}
