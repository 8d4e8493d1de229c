/*
 * patch.c: fuzzes the diffs that gov apply reads.  The input is a patch, a NUL, and the old file.
 */
#include "config.h"

#include "changes/patchfile.h"
#include "tests/fuzz/input.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice old = slice_of(data, size);
	const struct slice text = input_field(&old, '\0');
	/* In a copy, ASan sees a read after the end of the patch. */
	char *copy = malloc(text.len > 0 ? text.len : 1);
	struct patchfile patch;
	struct buf patched;

	buf_init(&patched, SIZE_MAX);
	if (patchfile_parse(slice_copy(copy, text), &patch) == 0) {
		for (const struct patch_file *f = patch.files; f != NULL; f = f->next) {
			buf_reset(&patched);
			/* Each byte comes from the file or the patch, and is used once. */
			if (patchfile_apply(f, old, &patched) == 0)
				assert(patched.len <= size);
		}
	}
	patchfile_fini(&patch);
	buf_fini(&patched);
	free(copy);
	return 0;
}
