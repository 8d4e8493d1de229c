/*
 * outside.h: archives, by govfs-archive.
 *
 * Each says what is wrong, and returns EXIT_*.
 */
#ifndef GOVCOMMON_OUTSIDE_H
#define GOVCOMMON_OUTSIDE_H

#include <limits.h>

#include "govcommon/govcommon.h"

/* What it is asked; what is NULL it isn't told. */
struct outside {
	const char *verb, *url;
	const char *conf, *state;
	const char *option, *value; /* one more, as "--to" */
	const char *flag;
};

bool outside_is_url(const char *); /* rather than a file's name */
/* Its output is ours. */
int outside_run(const struct outside *);
int outside_run_into(const struct outside *, int fd);
int outside_ask(const struct outside *, json_t **ret);
/* Its output is a file that has no name but this one, until gov ends. */
int outside_file(const struct outside *, char ret_path[32]);
/* Sets conf and state to those of that daemon; says nothing. */
void outside_of_host(const struct gov_place *, char ret_state[PATH_MAX], struct outside *);
/* What "seed" has made becomes the store of that new host; or goes. */
int outside_take_seed(const char *state);
void outside_drop_seed(const char *state);

#endif
