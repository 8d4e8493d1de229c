/*
 * login.c: names the person behind su(1) or "sudo -u", as the mount does (caller/who.c).
 *
 * The kernel keeps the login ID that pam_loginuid(8) has set.  Looking up its name may wait for a
 * network, so a thread does that, once for each connection that writes.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/container.h"
#include "base/line.h"
#include "ctl/ctl_internal.h"

struct login_lookup {
	struct chore chore;
	struct ctl_call *call; /* NULL: the client has gone */
	answer_fn *then;
	uint32_t uid;
	char name[LIMIT_USER + 1];
};

uint32_t
login_of_process(pid_t pid, uid_t uid)
{
	char path[48], text[16] = "";
	unsigned long login;
	ssize_t n;
	int file;

	snprintf(path, sizeof(path), "/proc/%d/loginuid", (int)pid);
	file = open(path, O_RDONLY | O_CLOEXEC);
	if (file == -1)
		return NO_LOGIN;
	n = read(file, text, sizeof(text) - 1);
	close(file);
	login = strtoul(text, NULL, 10);
	return n <= 0 || login == uid ? NO_LOGIN : (uint32_t)login;
}

static void
lookup_begin(struct chore *chore)
{
}

static void
lookup_work(struct chore *chore)
{
	struct login_lookup *l = container_of(chore, struct login_lookup, chore);
	struct passwd pw, *found = NULL;
	char buf[1024];

	if (getpwuid_r(l->uid, &pw, buf, sizeof(buf), &found) == 0 && found != NULL)
		l->name[line_clean(slice_str(pw.pw_name), l->name, LIMIT_USER)] = '\0';
	else
		snprintf(l->name, sizeof(l->name), "%u", l->uid);
}

static void
lookup_done(struct chore *chore)
{
	struct login_lookup *l = container_of(chore, struct login_lookup, chore);
	struct ctl_call *c = l->call;

	if (c != NULL) {
		memcpy(c->connection->peer.user, l->name, sizeof(l->name));
		memcpy(c->caller.user, l->name, sizeof(l->name));
		c->connection->login_uid = NO_LOGIN;
		c->cleanup = NULL;
		c->state = NULL;
		ctl_continue(c, l->then);
	}
	free(l);
}

static void
lookup_leave(void *lookup)
{
	((struct login_lookup *)lookup)->call = NULL;
}

int
ctl_name_login(struct ctl_call *c, answer_fn *then)
{
	struct login_lookup *l = calloc(1, sizeof(*l));

	assert(c->connection->login_uid != NO_LOGIN && c->state == NULL);
	if (l == NULL)
		return -ENOMEM;
	*l = (struct login_lookup){.call = c, .then = then, .uid = c->connection->login_uid,
	    .chore = {.uid = c->connection->peer.uid, .begin = lookup_begin, .work = lookup_work,
		.done = lookup_done}};
	c->state = l;
	c->cleanup = lookup_leave;
	chores_add(&c->ctl->chores, &l->chore);
	return CTL_PENDING;
}
