/*
 * otlp.h: spans on their way to a collector: OTLP over HTTP, as JSON, by curl(1).
 *
 * A program of its own, so that neither a name that doesn't resolve nor what a stranger
 * answers is a matter of the process that carries the mount.
 */
#ifndef TRACE_OTLP_H
#define TRACE_OTLP_H

#include <jansson.h>

#include "base/child.h"
#include "base/limits.h"

struct otlp {
	uv_loop_t *loop;
	const char *host;
	char url[LIMIT_PATH + 16];
	json_t *spans;	  /* that wait */
	size_t n_sent;	  /* that are under way */
	uint64_t next_ns; /* none goes before */
	bool fails;	  /* the log has said so */
	struct child curl;
};

void otlp_init(struct otlp *, uv_loop_t *, const char *endpoint, const char *host);
void otlp_fini(struct otlp *); /* what is left is lost */
void otlp_add(struct otlp *, json_t *span /* takes */);
void otlp_tick(struct otlp *);
/* To a list of attributes. */
void otlp_attribute(json_t *list, const char *key, struct slice text);
void otlp_number(json_t *list, const char *key, uint64_t);

#endif
