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

/* An upper bound on the number of values in JSON text. */
size_t nacos_count_values(struct slice);
/* NULL unless the text is an object with at most LIMIT_NACOS_VALUES values. */
json_t *nacos_parse_object(struct slice);
void nacos_dump(const json_t *, struct buf *ret);
/* Appends a non-empty object and one more key.  The caller appends the value and a "}". */
void nacos_dump_open(const json_t *, const char *key, struct buf *ret);

struct slice nacos_text(const json_t *, const char *key); /* "" unless it is a string */
double nacos_number(const json_t *, const char *key, double absent); /* NAN: invalid */
bool nacos_flag(const json_t *, const char *key, bool absent);
/* The first field that should be a short string but is not, or NULL. */
const char *nacos_invalid_field(const json_t *);

/* Converts Listening-Configs to configListenContexts.  NULL: malformed or too long. */
json_t *nacos_parse_listening(struct slice);
/* Converts "k=v,k=v" to an object.  NULL: malformed. */
json_t *nacos_parse_pairs(struct slice);

#endif
