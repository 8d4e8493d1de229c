/*
 * input.h: what the fuzz targets share.
 */
#ifndef FUZZ_INPUT_H
#define FUZZ_INPUT_H

#include <sys/mman.h>

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/slice.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A copy with a NUL at its end, which the caller frees. */
static inline char *
input_text(struct slice input)
{
	char *text = calloc(1, input.len + 1);

	assert(text != NULL);
	(void)slice_copy(text, input);
	return text;
}

/* Takes a field and its separator off the input. */
static inline struct slice
input_field(struct slice *input, char separator)
{
	const char *start = input->ptr;
	const char *end = input->len > 0 ? memchr(start, separator, input->len) : NULL;
	const size_t len = end != NULL ? (size_t)(end - start) : input->len;

	*input = end != NULL ? slice_of(end + 1, input->len - len - 1) : SLICE_EMPTY;
	return slice_of(start, len);
}

/* A file in memory with this content, at offset 0.  The caller closes it. */
static inline int
input_file(struct slice content)
{
	const int fd = memfd_create("input", MFD_CLOEXEC);

	assert(fd >= 0 && pwrite(fd, content.ptr, content.len, 0) == (ssize_t)content.len);
	return fd;
}

#endif
