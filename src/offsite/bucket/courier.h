/*
 * courier.h: the unprivileged process that exchanges HTTP messages with an object store.
 *
 * DNS, TLS, HTTP and XML are parsed only in the courier.  It receives signed requests and encrypted
 * objects, and never has the secret access key or the archive key.  Its parent does not trust it.
 *
 * On their socket, a request is a struct courier_request followed by its parts, and a reply is a
 * struct courier_reply followed by its body.  Both ends run the same binary.
 */
#ifndef BUCKET_COURIER_H
#define BUCKET_COURIER_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/limits.h"

/* A program that uses s3:// must call courier_main() when this is its argv[0]. */
#define COURIER_NAME "govfs-courier"
int courier_main(void);

enum { VERSION_ID_BYTES = 1024 + 1 };
enum courier_part { COURIER_HEADERS, COURIER_CA, COURIER_BODY, COURIER_PARTS };
enum courier_failure { COURIER_ANSWERED, COURIER_TRANSIENT, COURIER_PERMANENT, COURIER_TOO_LARGE };

struct courier_request {
	char method[8], url[4 * LIMIT_PATH];
	size_t part_len[COURIER_PARTS]; /* each header ends with a NUL; the CA is PEM or empty */
	size_t max_body_len;		/* of the reply */
	bool wants_elements;		/* pass the reply's body through xml_flatten() */
};

struct courier_reply {
	enum courier_failure failure;
	int status;	 /* HTTP */
	int64_t date_s;	 /* the Date header; not positive: none */
	size_t body_len; /* 0 unless the status is 2xx */
	char etag[128], version[VERSION_ID_BYTES];
	char code[64], region[64]; /* of an S3 error */
	char message[320];	   /* of an S3 error, or of the failure */
};

/* Zero: not started.  One thread uses it, and the process ends with that thread. */
struct courier {
	pid_t pid;
	int fd;
};

/* Starts the process if necessary, and appends the reply's body.  -errno: the process failed. */
int courier_exchange(struct courier *, struct courier_request *,
    const struct slice parts[COURIER_PARTS], struct courier_reply *ret, struct buf *ret_body);
void courier_stop(struct courier *);

/* NULL, or the reason why the process could not make any request. */
const char *courier_load_libcurl(void);

/* For both ends.  0 or -errno. */
int courier_read(int fd, void *, size_t len);
int courier_append(int fd, struct buf *, size_t len);

#endif
