/*
 * ring_seccomp.c: replies are delivered under a filter that kills on io_uring_setup(2).
 */
#include "config.h"

#include <sys/prctl.h>
#include <sys/syscall.h>

#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include <linux/filter.h>
#include <linux/seccomp.h>

#include "requests/ring.h"
#include "tests/tap.h"

int
main(void)
{
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	const struct sock_fprog filter = {sizeof code / sizeof code[0], code};
	char replies[8] = "";
	int fds[2] = {-1, -1};
	struct ring *ring;

	ok(pipe2(fds, O_NONBLOCK | O_CLOEXEC) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
	    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0, "the filter is installed");
	ring = ring_new(fds[1]);
	for (size_t i = 0; i < sizeof replies; i++)
		(void)ring_add(ring, &(const struct iovec){&replies[i], 1}, 1);
	ring_write(ring);
	ok(read(fds[0], replies, sizeof replies) == sizeof replies, "a batch of replies arrives");
	ring_free(ring);
	return done_testing();
}
