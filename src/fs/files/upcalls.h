/*
 * upcalls.h: the only functions that a module of this folder calls in a module above it.
 *
 * Other calls upwards are callbacks: those of struct flusher_type, and of struct files_conf.
 */
#ifndef FILES_UPCALLS_H
#define FILES_UPCALLS_H

struct draft;
struct files;
struct handle;

/* commit/kept.c: the draft has something new, which may have to be committed while it is open. */
void kept_schedule(struct files *, struct draft *);
void kept_unschedule(struct files *, struct draft *); /* it has nothing new */
void kept_inherit(struct draft *, const struct draft *failed); /* a heartbeat goes on in it */

/* calls/handle_end.c: frees a released handle that nothing uses any more, and perhaps its draft. */
void handle_idle(struct files *, struct handle *);

#endif
