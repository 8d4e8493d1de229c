/*
 * guests.h: who was invited asks any host that is up, whatever its part, and is told who
 * the others are.
 */
#ifndef ENGINE_GUESTS_H
#define ENGINE_GUESTS_H

#include "engine/engine.h"
#include "net/roster.h"

struct net_guest;

struct tree_member;

struct roster_host guests_host(uint64_t id, const struct tree_member *);

/* Those that he may talk to, and he himself.  ctx is guests_take()'s. */
typedef void guests_hosts(void *ctx, uint64_t newcomer, struct roster *ret);

/* As in net_callbacks. */
bool guests_invited(struct engine *, uint64_t invite, uint8_t ret_secret[32]);
/* ctx lives as long as the engine. */
void guests_take(struct engine *, guests_hosts *, void *ctx, const struct net_guest *);

#endif
