/*
 * result.h: what a reply of govfsd means.
 *
 * gov and the web server both decide here whether a request succeeded.  A reply that lists
 * skipped paths has "ok" true, because something was committed, but it is never a success.
 */
#ifndef GOVCOMMON_RESULT_H
#define GOVCOMMON_RESULT_H

#include <jansson.h>

#include "command/refusal.h"

struct gov_result {
	enum refusal refusal; /* REFUSAL_NONE: all was done, or was proposed */
	int exit_status, http_status;
	const char *text;      /* "" for a success; borrowed from the reply, or static */
	const json_t *skipped; /* objects with "path", "refusal" and "text"; or NULL */
};

/* NULL, which stands for no reply, is a failure. */
struct gov_result gov_result_of(const json_t *reply);

#endif
