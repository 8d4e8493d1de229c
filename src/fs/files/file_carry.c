/*
 * file_carry.c: the files that the kernel knows, from one process to the next.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "files/files.h"
#include "files/open/table.h"

static void
nodes_carry(struct files *fs, struct carry *c)
{
	struct file *f = carry_reads(c) ? NULL : fs->known;
	const struct knode *node;
	uint64_t ino;
	int writer;

	while (carry_more(c, f != NULL)) {
		ino = f != NULL ? f->node->ino : 0;
		carry_u64(c, &ino);
		if (carry_reads(c)) {
			node = kview_find(fs->kview, ino);
			if (node == NULL)
				break; /* damaged */
			f = file_get(fs, node);
		}
		assert(f != NULL);
		carry_bool(c, &f->has_ranges);
		carry_u64(c, &f->rewritten_ns);
		writer = f->writer;
		carry_int(c, &writer);
		f->writer = writer;
		carry_u64(c, &f->written_rev);
		f = carry_reads(c) ? NULL : f->next;
	}
}

static void
saved_rev_carry(struct files *fs, struct carry *c, uint64_t ino, uint64_t rev)
{
	struct file *f;

	carry_u64(c, &ino);
	carry_u64(c, &rev);
	if ((f = file_find(fs, ino)) != NULL)
		f->saved_rev = rev;
}

void
files_carry_saved_revs(void *files, struct carry *c)
{
	struct files *fs = files;

	for (const struct file *f = fs->known; !carry_reads(c) && f != NULL; f = f->next) {
		if (f->saved_rev != 0 && carry_more(c, true))
			saved_rev_carry(fs, c, f->node->ino, f->saved_rev);
	}
	while (carry_more(c, false))
		saved_rev_carry(fs, c, 0, 0);
}

void
files_carried(struct files *fs)
{
	const struct file *f;
	struct draft *d;

	DL_FOREACH (fs->known, f)
		DL_FOREACH (f->drafts, d) {
			expired_watch(fs, d->file);
			if (d->dirty) {
				d->file->looked_at = true; /* the last process does not say */
				kept_schedule(fs, d);
			}
		}
	free(fs->versions.at);
	memset(&fs->versions, 0, sizeof fs->versions); /* the next process counts anew */
}

void
files_carry(struct files *fs, struct carry *c)
{
	nodes_carry(fs, c);
	handles_carry(fs, c);
	past_carry(fs, c);
}
