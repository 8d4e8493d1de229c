/*
 * versions.h: the values of the keys in a flat space.
 *
 * A version is reference counted, so a gateway can keep old ones without copying them.
 */
#ifndef COPY_VERSIONS_H
#define COPY_VERSIONS_H

#include "base/buf.h"

struct copy_access;
struct copy_ask;

struct copy_version {
	uint64_t created, modified; /* revisions */
	uint64_t version;	    /* 1 for a new key */
	uint64_t mark;		    /* from DEAL_SET, for example the lease ID */
	struct slice value;
	struct slice name;	    /* LABEL_NAME: the whole key, if its path abbreviates it */
	struct copy_access *access; /* private: for copy_may_read() */
	struct copy_access *earlier_access; /* private: before revision access_rev */
	uint64_t access_rev;	    /* private; 0: the access has not changed */
	unsigned n_refs;	    /* private */
};

struct copy_version *copy_version_hold(struct copy_version *); /* returns it; NULL is fine */
void copy_version_release(struct copy_version *);	       /* NULL is fine */

/* One change of a key.  Everything is borrowed. */
struct copy_update {
	uint64_t rev;
	struct slice path;	  /* from the space */
	struct copy_version *old; /* NULL: the key was created */
	struct copy_version *now; /* NULL: the key was deleted */
	struct copy_ask *ask;	  /* this gateway's deal that made the revision, or NULL */
};

#endif
