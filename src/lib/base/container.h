/*
 * container.h: from a member to the struct that it is embedded in.
 *
 * For callbacks that are given their own part of something bigger.
 */
#ifndef BASE_CONTAINER_H
#define BASE_CONTAINER_H

#include <stddef.h>

/* The `type` whose `member` ptr points to; another type of pointer warns. */
#define container_of(ptr, type, member) \
	((type *)((char *)(1 ? (ptr) : &((type *)0)->member) - \
	    offsetof(type, member)))

#endif
