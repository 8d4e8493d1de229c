/*
 * render_engine.h: the child process that runs a template for `gov render`.
 *
 * The engine is check/validators/govfs_template.  It runs code that any writer of the template has
 * chosen, so its messages are untrusted.  It inherits no token, key or connection.
 */
#ifndef GOVSERVICES_RENDER_ENGINE_H
#define GOVSERVICES_RENDER_ENGINE_H

#include <stdio.h>

#include "govcommon/govcommon.h"

struct render_engine {
	pid_t pid;
	FILE *channel; /* a socket; only reads are buffered */
};

/* Prints what is wrong and returns false. */
bool render_engine_start(struct render_engine *);
/* Sends one line of JSON, and returns the next.  NULL: the engine has ended or misbehaved. */
json_t *render_engine_exchange(struct render_engine *, json_t * /* takes */);
/* The bytes that follow the last message, for the caller to free; or NULL. */
char *render_engine_output(struct render_engine *, size_t len);
void render_engine_stop(struct render_engine *);

#endif
