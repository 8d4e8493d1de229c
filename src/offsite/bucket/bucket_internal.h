/*
 * bucket_internal.h: what the files of this room share.
 */
#ifndef BUCKET_BUCKET_INTERNAL_H
#define BUCKET_BUCKET_INTERNAL_H

#include "base/limits.h"
#include "bucket/bucket.h"

struct bucket_ops {
	int (*get)(struct bucket *, const char *, uint64_t, size_t, struct buf *);
	int (*put)(struct bucket *, const char *, struct slice, bool exclusive);
	int (*put_parts)(struct bucket *, const char *, bucket_more_fn *, void *);
	int (*remove)(struct bucket *, const char *);
	int (*list)(struct bucket *, const char *, bucket_found_fn *, void *);
	int (*sweep)(struct bucket *, const char *, const char *);
};
extern const struct bucket_ops dir_ops, s3_ops;

struct bucket {
	const struct bucket_ops *ops;
	char name[LIMIT_PATH];
	const char *dir; /* in name; of file:// alone */
	char why[BUCKET_WHY_BYTES];
	unsigned patience_ms;

	/* The rest is of s3://. */
	char bucket[64], prefix[512]; /* with a slash at its end, or empty */
	char endpoint[256];	      /* "": Amazon's */
	char region[64], ca[LIMIT_PATH], credentials[LIMIT_PATH];
	void *curl;	    /* keeps the connection */
	int64_t skew_s;	    /* how far the store's clock is ahead, once it has refused ours */
	bool unconditional; /* it doesn't know If-None-Match */
};

/* Says why, behind the bucket's name; returns err. */
int bucket_fail(struct bucket *, int err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* credentials.c: looked up for each request, so that they can be changed at any time. */
struct credentials {
	char id[256], secret[256], token[4096];
};
int credentials_find(struct bucket *, struct credentials *ret);

/* request.c: one request to S3, and again while that may help. */
struct request {
	const char *method;
	const char *name;   /* of an object; NULL: the bucket is meant */
	const char *query;  /* encoded, sorted, each with its =; or NULL */
	const char *header; /* one more; or NULL */
	struct slice body;
	struct buf *answer; /* is appended to */
	size_t most;	    /* bytes of that; 0: as many as the buffer takes */
	long status;	    /* what came of it */
	char etag[128];
};
/* -ENOENT: no such object; -EEXIST: a condition has failed; -ERANGE: it is shorter. */
int request_run(struct bucket *, struct request *);
void request_end(struct bucket *);
void request_escape(struct buf *, const char *); /* as a part of a query */

/* sign.c: the value of Authorization. */
enum { SIGNATURE_BYTES = 1024 };
struct signing {
	const struct credentials *who;
	const char *method, *url, *region;
	const char *when, *body_sum; /* as in x-amz-date and x-amz-content-sha256 */
};
void sign_request(const struct signing *, char ret[SIGNATURE_BYTES]);

/* xml.c: each element when it ends, with its text.  False: that is no XML. */
typedef void xml_element_fn(void *ctx, const char *name, const char *text);
bool xml_read(struct slice, xml_element_fn *, void *ctx);
void xml_find(struct slice, const char *name, char *ret, size_t size); /* "": none */

#endif
