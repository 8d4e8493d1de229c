/*
 * replace.h: how gov recover, gov promote and gov join replace the state of a running host.
 *
 * replace_begin() does everything that can be refused, while govfsd keeps running.  The caller
 * then fills the stage, and calls replace_commit().  base/setup.h describes the files.
 * Functions return EXIT_*, and report their errors.
 */
#ifndef GOVHOSTS_REPLACE_H
#define GOVHOSTS_REPLACE_H

#include "base/setup.h"
#include "govhosts/govhosts.h"

struct replacement {
	/* Set by the caller. */
	const struct gov_place *place; /* of the running govfsd */
	const char *conf;	       /* NULL: there is none */
	const uint8_t *next_cluster;   /* an ID that the configuration may keep, or NULL */

	struct setup setup;
	char stage[PATH_MAX];	   /* the directory for the next state */
	char conf_draft[PATH_MAX]; /* "": the configuration does not change */
	char old[PATH_MAX];	   /* the previous state, after the commit */
};

/* `status' is the reply on which the command has based its decision. */
int replace_begin(struct replacement *, const char *state, const json_t *status);
/*
 * Gives the stage a key that outlives it, as STATE/key.next.  A cluster that has admitted this
 * host accepts no other key for its name, so every later attempt must have the same one.
 */
int replace_reserve_key(const struct replacement *);
/* Stops govfsd and switches to the stage.  Ends the replacement, whatever the result. */
int replace_commit(struct replacement *);
/* Harmless after a failed replace_begin(), and after replace_commit(). */
void replace_abort(struct replacement *);

#endif
