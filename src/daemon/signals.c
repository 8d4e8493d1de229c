/*
 * signals.c: what this process is told by kill(2).
 */
#include "config.h"

#include "signals.h"

#include <assert.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

static const struct {
	int number;
	unsigned tells;
} ours[] = {
    {SIGTERM, TOLD_END},
    {SIGINT, TOLD_END},
    {SIGHUP, TOLD_REPLACE},
    /* The unit's: a govfsd that doesn't know them yet ignores them. */
    {SIGURG, TOLD_REPLACE},
    {SIGWINCH, TOLD_LEAVE},
};
#define N_OURS (sizeof ours / sizeof ours[0])

static struct {
	uv_poll_t poll;
	int fd;
	void (*told)(void *, unsigned);
	void *arg;
} self;

static sigset_t
all_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < N_OURS; i++)
		sigaddset(&set, ours[i].number);
	return set;
}

void
signals_hold(void)
{
	sigset_t set = all_signals();

	(void)sigprocmask(SIG_BLOCK, &set, NULL);
}

static void
do_nothing(uv_work_t *work)
{
}

void
signals_spare_pool(uv_loop_t *loop)
{
	static uv_work_t work;
	sigset_t set = all_signals(), before;

	(void)sigprocmask(SIG_BLOCK, &set, &before);
	(void)uv_queue_work(loop, &work, do_nothing, NULL);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

static void
on_signals(uv_poll_t *poll, int status, int events)
{
	struct signalfd_siginfo got[N_OURS];
	ssize_t n = read(self.fd, got, sizeof got);
	unsigned told = 0;

	for (size_t i = 0; n > 0 && i < (size_t)n / sizeof got[0]; i++)
		for (size_t j = 0; j < N_OURS; j++)
			if ((uint32_t)ours[j].number == got[i].ssi_signo)
				told |= ours[j].tells;
	if (told != 0)
		self.told(self.arg, told);
}

void
signals_open(uv_loop_t *loop, void (*told)(void *, unsigned), void *arg)
{
	sigset_t set = all_signals();

	self.told = told;
	self.arg = arg;
	self.fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	assert(self.fd >= 0);
	uv_poll_init(loop, &self.poll, self.fd);
	signals_listen(true);
}

void
signals_listen(bool listens)
{
	if (listens)
		uv_poll_start(&self.poll, UV_READABLE, on_signals);
	else
		uv_poll_stop(&self.poll);
}

bool
signals_say_end(void)
{
	sigset_t set;

	return sigpending(&set) == 0 &&
	    (sigismember(&set, SIGTERM) == 1 || sigismember(&set, SIGINT) == 1);
}

void
signals_close(void)
{
	uv_close((uv_handle_t *)&self.poll, NULL);
}
