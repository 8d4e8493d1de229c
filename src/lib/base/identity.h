/*
 * identity.h: who this host is, in STATE/identity.
 *
 * Made once, never changed.
 */
#ifndef BASE_IDENTITY_H
#define BASE_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

struct identity {
	uint8_t cluster[16]; /* hosts of another cluster are strangers */
	uint64_t member;     /* this host in its group, never 0 */
	bool founder;	     /* the cluster's id was chosen here: it is new */
};

/* -ENOENT: there is none yet.  -EUCLEAN: it says what it never should. */
int identity_load(const char *state_dir, struct identity *ret);
/* That directory, which is made if it is absent, open; -EPERM: it is somebody else's. */
int identity_dir(const char *state_dir);
/*
 * What is zero in *io is chosen at random; the rest is taken.  state_dir is
 * made as above.  -EEXIST: there is one.  Done means: on stable storage.
 */
int identity_create(const char *state_dir, struct identity *io);
bool identity_has_cluster(const struct identity *); /* not all zero */
/* Chooses the cluster, unless there is one. */
int identity_new_cluster(struct identity *io);

/*
 * STATE/joining: this host was let into a cluster, and has nothing of its log yet.  It is
 * there from identity_joins() until identity_joined(), each on stable storage.
 */
bool identity_is_joining(const char *state_dir);
int identity_joins(const char *state_dir);
int identity_joined(const char *state_dir);

/* The founder is one until its cluster has begun.  That is on stable storage
 * when identity_begun() returns 0; it may be so already. */
bool identity_is_founder(const char *state_dir);
int identity_begun(const char *state_dir);

#endif
