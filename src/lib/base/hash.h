/*
 * hash.h: uthash for keys that strangers choose.  Included before all that includes that.
 *
 * With a hash that anybody can compute, somebody could have all his keys in one chain.
 */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include <stddef.h>

unsigned hash_seeded(const void *key, size_t len); /* another in each process */

#define HASH_FUNCTION(key, len, ret) ((ret) = hash_seeded(key, len))
#include <uthash.h>

#endif
