/*
 * inherit.h: descriptors that a process leaves to the next.
 *
 * By the protocol of sd_listen_fds(3), whoever hands them over: the process before
 * this one, by exec, or the service manager that has kept them.
 */
#ifndef BASE_INHERIT_H
#define BASE_INHERIT_H

#include <stdbool.h>
#include <stddef.h>

struct inherited {
	const char *name; /* no colon in it */
	int fd;		  /* -1: none of that name */
};

/* Looks for descriptors of those names; closes all others that were left.  What
 * this process starts knows nothing of them. */
void inherit_take(struct inherited *, size_t n);
/* Has this process taken any?  Then it goes on where another was, and programs wait. */
bool inherit_has(void);
/* Runs the program with them; -errno: it can't. */
int inherit_exec(const char *path, char **argv, const struct inherited *,
    size_t n);
/* This process may have as many as its hard limit says. */
void inherit_most_descriptors(void);

#endif
