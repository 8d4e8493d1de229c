/*
 * shown.h: what a process finds of a file, whatever call it asks by.
 *
 * That is what is committed, and over it what the process has written itself (F2).
 * Also what somebody has written of a new file who has run the process: he makes a
 * temporary file and gives it to others before he closes it, and there is no older
 * content to be shown.
 */
#ifndef FILES_CONTENT_SHOWN_H
#define FILES_CONTENT_SHOWN_H

#include "files/open/draft.h"
#include "tree/tree.h"

/* Without drafts. */
struct shown_base {
	struct attr attr;     /* as this kernel is shown them */
	struct slice content; /* what who asks has pinned; for attributes its length
			       * is enough */
	uint64_t strict_rev;  /* of that content on a strict mount; otherwise 0 */
};

struct asker {
	const struct draft *through; /* that of the handle it asks by, or NULL */
	pid_t process;
	bool (*was_run_by)(pid_t process, pid_t by);
	bool (*in_group)(const struct credentials *, uint32_t gid);
};

enum { SHOWN_PARTS = 3 };
struct shown {
	const struct draft *own;  /* NULL: it finds what is committed */
	struct attr attr;	  /* the size is that of all parts */
	struct slice parts[SHOWN_PARTS]; /* the content, in order */
};

/* A function of these alone. */
void shown(const struct shown_base *, const struct draft *all, const struct asker *,
    struct shown *ret);

void given_to(struct attr *, const struct given *);
/* What a commit under way adds to what the draft lies on. */
struct slice draft_sent(const struct draft *);
/* There is nothing in it but what was set of a new file. */
bool draft_only_given(const struct draft *);

#endif
