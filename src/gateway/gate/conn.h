/*
 * conn.h: listeners and client connections, with TLS and the limits that all protocols share.
 *
 * TLS is detected from a connection's first byte.  The protocol reads and writes plain text
 * through `stream'.  When connections or descriptors run out, the oldest connection that is not
 * yet established is closed.  When memory runs out, the largest connections are closed.
 */
#ifndef GATE_CONN_H
#define GATE_CONN_H

#include <netinet/in.h>

#include "base/stream.h"
#include "gate/gate.h"

struct gate_conn;

struct gate_service {
	size_t conn_bytes;	/* of the protocol's structure, which starts with a gate_conn */
	size_t in_max, out_max; /* see stream_open() */
	size_t held_max;	/* see gate_conn_charge(); 0: only the shared budget */
	bool is_http;		/* offer h2 and http/1.1 by ALPN */
	void (*opened)(struct gate_conn *, void *arg);
	void (*input)(struct gate_conn *);
	void (*drained)(struct gate_conn *); /* the socket accepts output again */
	void (*flush)(struct gate_conn *);   /* requested with gate_conn_flush_later() */
	void (*tick)(struct gate_conn *);    /* optional; about once a second */
	void (*closed)(struct gate_conn *);  /* the connection is freed afterwards */
};

struct gate_conn {
	struct stream stream;
	struct gate *gate;
	struct in6_addr ip;		    /* of the client; IPv4 addresses are mapped */
	char address[INET6_ADDRSTRLEN + 8]; /* IP:PORT, without brackets */
	struct tls_session *tls;	    /* NULL for plain text */
	char *subject; /* of the verified client certificate (RFC 2253), or NULL */

	/* Private to this module. */
	const struct gate_service *service;
	struct buf assertion; /* of the client's identity (copy/wire.h); may be empty */
	struct gate_origin *origin;
	struct gate_conn *prev, *next, *flush_prev, *flush_next;
	uint64_t opened_ms;
	size_t held_bytes, counted_bytes;
	bool has_spoken, is_admitted, is_established;
};

/* Listens on the gate's address, with port_offset added to the port.  Logs any failure. */
bool gate_listen(struct gate *, unsigned port_offset, const struct gate_service *, void *arg);
/* A listening socket on HOST:PORT, or -errno. */
int gate_bind(const char *address);
/* Whether HOST:PORT resolves to a loopback address. */
bool gate_is_loopback(const char *address);

/* Ends the handshake, for which a client has LIMIT_DOOR_GREETING_S. */
void gate_conn_establish(struct gate_conn *);
/* Calls the service's `flush' once before the event loop waits. */
void gate_conn_flush_later(struct gate_conn *);
/* Adds to the memory that the protocol holds for this connection outside `stream'.  An increase
 * may close any connection, including this one. */
void gate_conn_charge(struct gate_conn *, ssize_t bytes);
/* Tells the client that no more output follows.  All output must have been sent. */
void gate_conn_shutdown(struct gate_conn *);
/* `closed' is called later.  `why' is for the debug log. */
void gate_conn_close(struct gate_conn *, const char *why);

#endif
