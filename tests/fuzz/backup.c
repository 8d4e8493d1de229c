/*
 * backup.c: fuzzes the tar file of a backup.  No entry may name a path outside the tree.
 */
#include "config.h"

#include <stdio.h>

#include "backup/load.h"
#include "backup/settings.h"
#include "tests/fuzz/input.h"

enum { SUM_AT = 148, SUM_LEN = 8, MAGIC_AT = 257 };

/* A wrong checksum would hide every header from the fuzzer. */
static void
repair_checksums(char *tar, size_t len)
{
	for (char *block = tar; (size_t)(block - tar) + PAX_BLOCK <= len; block += PAX_BLOCK) {
		unsigned sum = 0;

		if (memcmp(block + MAGIC_AT, "ustar", 5) != 0)
			continue;
		memset(block + SUM_AT, ' ', SUM_LEN);
		for (size_t i = 0; i < PAX_BLOCK; i++)
			sum += (uint8_t)block[i];
		(void)snprintf(block + SUM_AT, SUM_LEN, "%07o", sum);
	}
}

static ssize_t
read_input(void *arg, void *buf, size_t len)
{
	struct slice *rest = arg;
	const size_t n = len < rest->len ? len : rest->len;

	(void)slice_copy(buf, slice_of(rest->ptr, n));
	*rest = slice_of((const char *)rest->ptr + n, rest->len - n);
	return (ssize_t)n;
}

static void
check_entry(const struct load_entry *entry)
{
	char name[LIMIT_XATTR_NAME + 1];
	struct backup_setting setting;
	struct slice value;

	for (struct slice path = entry->pax.path; path.len > 0;) {
		const struct slice part = input_field(&path, '/');

		assert(part.len > 0 && !slice_eq(part, slice_str("..")));
	}
	for (struct slice records = entry->xattrs; load_xattr(&records, name, &value);)
		assert(value.len < entry->xattrs.len);
	for (struct slice records = entry->xattrs; settings_next(&records, &setting);)
		assert(setting.credential.len < entry->xattrs.len);
}

/* In a tar file, a record's length must fit its header, so records are also fuzzed alone. */
static void
apply_records(struct slice records)
{
	struct pax pax = {0};
	struct slice key, value;

	while (pax_next(&records, &key, &value))
		(void)pax_apply(&pax, key, value);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *tar = input_text(slice_of(data, size));
	struct slice rest = slice_of(tar, size);
	struct load *load = load_open(read_input, &rest);
	struct load_entry entry;
	int more;

	repair_checksums(tar, size);
	while ((more = load_next(load, &entry)) == 1)
		check_entry(&entry);
	assert(more == 0 || load_why(load)[0] != '\0');
	load_close(load);
	apply_records(slice_of(data, size));
	free(tar);
	return 0;
}
