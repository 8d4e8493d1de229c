/*
 * gate_internal.h: calls between the files of this module.
 */
#ifndef GATE_INTERNAL_H
#define GATE_INTERNAL_H

#include "gate/conn.h"

void gate_fetches_init(struct gate *);
void gate_fetches_tick(struct gate *);

void gate_pushes_expect(void *gate, uint64_t rev);
void gate_pushes_tick(struct gate *);

void gate_listeners_tick(struct gate *);

void gate_conns_close_all(struct gate *, bool except_established, const char *why);
void gate_conns_init(struct gate *);
void gate_conns_tick(struct gate *);
void gate_conns_flush(struct gate *);
/* Takes fd, and closes it if a limit is reached. */
void gate_conns_accept(struct gate *, int fd, const struct sockaddr_storage *,
    const struct gate_service *, void *arg);
/* Closes the oldest connection that is not established.  False if there is none. */
bool gate_conns_evict(struct gate *);

/* These set the connection's assertion, if any.  NULL, or why the client is refused. */
const char *gate_assert_identity(struct gate_conn *);
const char *gate_assert_local_user(struct gate_conn *);

/* IPv4 addresses are mapped to IPv6. */
struct in6_addr gate_ip_of(const void *sockaddr);
bool gate_ip_is_loopback(const struct in6_addr *);

void gate_requests_init(struct gate *);
void gate_requests_tick(struct gate *);
void gate_requests_flush(struct gate *);

void gate_renewals_init(struct gate *);
void gate_renewals_tick(struct gate *);
void gate_renewals_flush(struct gate *);

#endif
