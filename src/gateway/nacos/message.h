/*
 * message.h: the encodings of Nacos requests and responses.
 *
 * A request becomes a JSON object with the field names of the gRPC protocol.  Any field may be
 * null or absent, and HTTP clients send numbers and booleans as text.
 */
#ifndef NACOS_MESSAGE_H
#define NACOS_MESSAGE_H

#include "base/buf.h"
#include "base/json.h"
#include "nacos/limits_nacos.h"
#include "registration/nacos_file.h"

/* The only gRPC message. */
struct nacos_payload {
	struct slice type;  /* for example "ConfigQueryRequest" */
	struct slice token; /* the header accessToken; not encoded */
	struct slice app;   /* the header Client-AppName; not encoded */
	struct slice client_ip; /* not encoded */
	struct slice traceparent; /* the header of that name; not encoded */
	struct slice json;
};
bool nacos_payload_decode(struct slice, struct nacos_payload *ret);
void nacos_payload_encode(const struct nacos_payload *, struct buf *ret);

void nacos_dump(const json_t *, struct buf *ret);
/* Appends a non-empty object and one more key.  The caller appends the value and a "}". */
void nacos_dump_open(const json_t *, const char *key, struct buf *ret);

/* The first field that should be a short string but is not, or NULL. */
const char *nacos_invalid_field(const json_t *);

/* Converts Listening-Configs to configListenContexts.  NULL: malformed or too long. */
json_t *nacos_parse_listening(struct slice);

#endif
