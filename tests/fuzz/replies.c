/*
 * replies.c: fuzzes the replies of other servers: S3, an OTLP collector, and an etcd to import.
 */
#include "config.h"

#include <setjmp.h>
#include <stdlib.h>

#include "bucket/bucket_internal.h"
#include "tests/fuzz/input.h"
#include "trace/span.h"
#include "vault/catalog.h"

/* A malformed response ends the import. */
static jmp_buf import_ended;
#define exit(code) longjmp(import_ended, code)
#include "govimport/etcd_source.c" /* NOLINT(bugprone-suspicious-include) */
#undef exit

static void
parse_object_name(void *arg, const char *element, const char *text)
{
	struct object object;

	assert(!object_parse(text, &object) || object.after < object.index);
}

static void
read_s3(struct slice input)
{
	struct buf elements;

	buf_init(&elements, LIMIT_FILE_MAX);
	if (xml_flatten(input, &elements) == 0)
		assert(xml_read(buf_slice(&elements), parse_object_name, NULL));
	buf_fini(&elements);
	(void)xml_read(input, parse_object_name, NULL);
}

static void
read_etcd(struct slice input, bool has_events)
{
	struct etcd_batch batch = {.has_events = has_events, .rest = input};
	struct etcd_kv kv;

	if (setjmp(import_ended) != 0)
		return;
	while (etcd_batch_next(&batch, &kv))
		assert(kv.key.len + kv.value.len <= input.len);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	char reason[32] = "";

	read_s3(input);
	read_etcd(input, false);
	read_etcd(input, true);
	(void)span_decode_response(input, reason, sizeof(reason));
	assert(strlen(reason) < sizeof(reason));
	return 0;
}
