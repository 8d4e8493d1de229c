/*
 * patchfile.h: parses unified, context and git diffs, and applies their hunks in memory.
 *
 * libgit2 reads only git's own format, and applies a hunk only at its exact line.  gov apply
 * also takes the output of diff(1), and tolerates offsets and fuzz as patch(1) does.
 */
#ifndef CHANGES_PATCHFILE_H
#define CHANGES_PATCHFILE_H

#include "base/buf.h"
#include "changes/lines.h"

struct patch_hunk {
	size_t at;		/* index of the first old line */
	struct lines old, now;	/* both include context; they point into the patch */
	size_t before, after;	/* context lines at each end */
	struct patch_hunk *prev, *next;
};

struct patch_file {
	char *old, *now; /* names as in the patch; "" for /dev/null */
	bool creates, deletes, renames, copies;
	bool is_symlink;
	bool begins_commit;	 /* it is the first of a commit in a series of git format-patch */
	uint32_t old_mode, mode; /* permissions before and after; 0: not given */
	struct patch_hunk *hunks;
	struct patch_file *prev, *next;
};

struct patchfile {
	struct patch_file *files;
	bool is_crlf;	      /* the whole patch had CRLF line ends, which were removed */
	struct buf converted; /* the text without them */
	size_t line;	      /* -EBADMSG: the number of the malformed line */
	struct slice omitted; /* -ENODATA: the file whose content the patch lacks */
};

/* Returns 0, -EBADMSG, -ENODATA or -E2BIG.  The result borrows the text, and must be freed
 * after a failure too. */
int patchfile_parse(struct slice text, struct patchfile *ret);
void patchfile_fini(struct patchfile *);
/* Appends the text with LF for each CRLF.  True if every line had CRLF, and there was one. */
bool patchfile_strip_cr(struct slice text, struct buf *ret);
/* Appends the patched text.  Returns 0, or the number of the first hunk that does not apply. */
unsigned patchfile_apply(const struct patch_file *, struct slice old, struct buf *ret);

#endif
