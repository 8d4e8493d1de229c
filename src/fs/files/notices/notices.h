/*
 * notices.h: what other programs learn of a save on this host, and when.
 *
 * Watchers are woken again at the commit, readers of a new file wait for its content, and a failed
 * save is remembered for later calls.  This module observes drafts, and never changes one.
 */
#ifndef FILES_NOTICES_NOTICES_H
#define FILES_NOTICES_NOTICES_H

#include "files/open/open.h"

/* announce.c: that thread has looked at the node, which may be NULL. */
void announce_look(struct files *, const struct knode *, pid_t tid);
void announce_tick(struct files *);
/* The draft was committed; or it is about to be discarded. */
void announce_committed(struct files *, const struct draft *, const struct outcome *);
void announce_dropped(struct files *, const struct draft *);
void announce_cancel(struct files *, struct file *); /* its repeated event */

/* pending.c */
void pending_applied(struct files *, const struct engine_applied *);
void pending_tick(struct files *);
/* Is that thread's open(2) to wait for the file's first content?  It does while the next holds. */
bool pending_must_wait(const struct files *, const struct handle *, pid_t tid);
bool pending_is_incomplete(const struct files *, const struct handle *);
bool pending_is_new(const struct files *, const struct handle *); /* created empty just now */
void pending_released(struct files *, const struct draft *); /* its last handle is released */

/* abandoned.c */
void abandoned_applied(struct files *, const struct engine_applied *);
/* Is this the file of a failed save, and can the kernel still find it by its name? */
bool abandoned_is_visible(const struct files *, uint64_t ino);
/* Removes a deferred create, unless a handle other than `ending' (or NULL) may still commit it. */
void abandoned_remove(struct files *, const struct knode *, const struct handle *ending);
int abandoned_error(const struct draft *); /* for writes to a file that has lost its name */

/* unsynced.c */
void unsynced_applied(struct files *, const struct engine_applied *);
void unsynced_note(struct files *, const struct attr *, uint32_t uid, int err); /* a failed close */
/*
 * The draft has failed to replace revision `rev'.  Marks the content as outdated and returns true,
 * unless it is empty or was saved since.  rejection: a validator's message, or NULL.
 */
bool unsynced_mark(struct files *, const struct draft *, uint64_t rev, const char *rejection);
/* At the end of an fsync.  Returns that user's failure since the file's last commit, once; or 0. */
int unsynced_take(struct files *, const struct handle *, uint32_t uid, int err);
void unsynced_supersede(struct files *, const struct draft *, bool replaces); /* it is committed */
/* The command changes `node'.  Returns -EBUSY, and explains that, if opens() is true for a file
 * with outdated content: that node, or any file if the node is a directory.  Otherwise 0. */
int unsynced_refuse(struct files *, const struct submission *, const struct attr *node,
    bool (*opens)(void *, uint64_t ino), void *arg);
void unsynced_free(struct files *);
void unsynced_carry(struct files *, struct carry *);

#endif
