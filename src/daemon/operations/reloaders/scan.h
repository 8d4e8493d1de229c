/*
 * scan.h: computes the version of the files that a reloader watches.
 *
 * The reloader's host resolves links, because their targets depend on its labels.  From the
 * resulting paths, any host can compute the same hashes, and so tell whether a report is current.
 */
#ifndef OPERATIONS_RELOADERS_SCAN_H
#define OPERATIONS_RELOADERS_SCAN_H

#include "operations/handlers.h"
#include "tree/reloaders.h"

struct scan_hashes {
	uint64_t change, privacy; /* as in struct reload_version */
	bool is_readable;	  /* the query's caller may read all the files */
	bool is_writable;	  /* ... and may change or replace one of them */
};

/* Hashes the files at and below the paths, as that host serves them.  0 or -E2BIG. */
int scan_as_host(struct query *, uint64_t host, struct slice paths, struct scan_hashes *ret);
/* Appends the request's "path" and the links on the way there.  The caller must be able to
 * read the path. */
int scan_request_path(struct query *, struct buf *paths);

#endif
