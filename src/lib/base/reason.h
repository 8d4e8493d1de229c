/*
 * reason.h: why the last operation on a name failed, in one human sentence.
 *
 * Kept newest first, LIMIT_REASONS of them, for `gov why` and the gov.error
 * xattr.  Any thread.
 */
#ifndef BASE_REASON_H
#define BASE_REASON_H

#include <stdbool.h>

#include "base/slice.h"

#define REASON_ANY_DIR UINT64_MAX /* as `dir': only the name is known */
#define REASON_BELOW "/"	  /* as `name': the failure concerns `dir' or a file below it */

struct reason {
	uint64_t dir;	   /* parent directory, 0: unknown */
	char name[256];	   /* "" : unknown */
	uint64_t node;	   /* inode number, 0: unknown */
	int err;	   /* negative errno that the caller got */
	uint64_t at_ns;	   /* clock_wall_ns() */
	char text[512];	   /* what happened and what to do */
	bool is_private;   /* the text is for `writer' and root only */
	uint32_t writer;
	unsigned refusal;  /* the number in command/refusal.def; 0: only the errno is known */
};

void reason_note(uint64_t dir, struct slice name, uint64_t node, int err,
    const char *fmt, ...) __attribute__((format(printf, 5, 6)));
void reason_note_refusal(uint64_t dir, struct slice name, uint64_t node, int err, unsigned refusal,
    const char *text);
/* A validator's output can quote any file that the writer may read. */
void reason_note_rejection(uint64_t dir, struct slice name, uint64_t node, uint32_t writer,
    const char *text);
/* EINVAL: the same.  EBUSY: a failed save, whose file may be in a private directory. */
void reason_note_private(uint64_t dir, struct slice name, uint64_t node, int err, uint32_t reader,
    const char *text);
/* Replaces such output by a text that anybody may see. */
void reason_redact(struct reason *);
/* The newest that matches (dir and name) or node; zero matches nothing. */
bool reason_find(uint64_t dir, struct slice name, uint64_t node,
    struct reason *ret);
/* To the next daemon: who has just failed asks that one. */
struct carry;
void reason_carry(struct carry *);

#endif
