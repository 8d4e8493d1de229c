/*
 * key.h: how this host proves who it is: an Ed25519 key, in STATE/key.
 *
 * Made once.  The others know its public half, which is in the tree.  Links use it in the
 * form that Noise wants (X25519).
 */
#ifndef NET_KEY_H
#define NET_KEY_H

#include "net/noise.h"

struct host_key {
	uint8_t secret[64];
	uint8_t shown[NOISE_KEY]; /* the public half */
	struct noise_pair pair;	  /* the same, for links */
};

/* -ENOENT: there is none yet.  -EUCLEAN: it isn't what was written. */
int host_key_load(const char *state_dir, struct host_key *ret);
/* On stable storage when it returns 0.  -EEXIST: there is one. */
int host_key_make(const char *state_dir, struct host_key *ret);
/* The form for links of a public half; -EINVAL: it is none. */
int host_key_for_link(const uint8_t shown[NOISE_KEY], uint8_t ret[NOISE_KEY]);

#endif
