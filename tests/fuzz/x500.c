/*
 * x500.c: fuzzes the DER subject of a client's certificate.
 *
 * No value may imitate a separator, so the spelling must have exactly the subject's structure.
 */
#include "config.h"

#include "tests/fuzz/input.h"
#include "tls/x500.h"

struct structure {
	size_t n_rdns, n_attributes;
};

/* Takes an element off DER that is known to be valid, and returns its content. */
static struct slice
take_element(struct slice *der)
{
	const uint8_t *bytes = der->ptr;
	const size_t n_digits = bytes[1] < 0x80 ? 0 : bytes[1] & 0x7f, head = 2 + n_digits;
	size_t len = n_digits == 0 ? bytes[1] : 0;

	for (size_t i = 2; i < head; i++)
		len = len << 8 | bytes[i];
	assert(head + len <= der->len);
	*der = slice_of(bytes + head + len, der->len - head - len);
	return slice_of(bytes + head, len);
}

static struct structure
count_in_der(struct slice subject)
{
	struct structure found = {0};

	for (struct slice name = take_element(&subject); name.len > 0; found.n_rdns++) {
		for (struct slice rdn = take_element(&name); rdn.len > 0; found.n_attributes++)
			(void)take_element(&rdn);
	}
	assert(subject.len == 0);
	return found;
}

static struct structure
count_in_text(const struct buf *text)
{
	struct structure found = {1, 1};
	size_t n_values = 0;

	for (size_t i = 0; i < text->len; i++) {
		const uint8_t c = text->ptr[i];

		assert(c != '\0');
		i += c == '\\';
		found.n_rdns += c == ',';
		found.n_attributes += c == ',' || c == '+';
		n_values += c == '=';
	}
	assert(n_values == found.n_attributes);
	return found;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice subject = slice_of(data, size);
	struct buf text;

	buf_init(&text, 4096);
	(void)x500_is_spelled_in_full(subject);
	if (x500_format_java(subject, &text)) {
		const struct structure wanted = count_in_der(subject), got = count_in_text(&text);

		assert(got.n_rdns == wanted.n_rdns && got.n_attributes == wanted.n_attributes);
	}
	buf_fini(&text);
	return 0;
}
