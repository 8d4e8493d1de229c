/*
 * existing.h: compares the options of 'gov init' and 'gov join' with what the host has already.
 */
#ifndef GOVHOSTS_EXISTING_H
#define GOVHOSTS_EXISTING_H

#include "base/conf.h"
#include "base/identity.h"

/* What a command line asks for.  NULL and zero accept anything. */
struct wanted_host {
	const char *state, *conf; /* where to look; conf may be NULL */
	const char *name, *listen, *mount;
	struct identity id;
	bool is_mirror;
};

/* EXIT_OK if the host with that identity is the wanted one; otherwise reports the difference. */
int existing_host_check(const struct wanted_host *, const struct identity *);
/* EXIT_USAGE if the system's govfs.conf exists, and names another state directory or mount point.
 * Nothing is checked if `conf' is another file, or NULL as with --state alone: that is how
 * 'gov recover' and partitions prepare a directory.  The other arguments may be NULL too. */
int existing_conf_check(const char *conf, const char *state, const char *mount);

#endif
