/*
 * watch.h: the parts of gov watch.
 *
 * inotify(7) tells of one directory, by its inode.  Who watches a path means
 * names: all below it, whatever is replaced, made while we look, or away while
 * the daemon starts again.  So each name that is known has a node here, and where
 * no event could come, the difference between the nodes and what is there is told
 * in its place.
 */
#ifndef GOV_WATCH_H
#define GOV_WATCH_H

#include <sys/inotify.h>

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#define WATCH_NAMES (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO)
#define WATCH_ALL                                                \
	(WATCH_NAMES | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | \
	    IN_DELETE_SELF | IN_MOVE_SELF)

struct watch_node {
	UT_hash_handle hh;   /* in the names of its parent */
	struct watch_node *parent; /* NULL: its name is a whole path */
	struct watch_node *names;  /* of a directory: what is known to be in it */
	struct watch_node *twin;   /* the next with the same wd, by another path */
	char *name;	     /* owned */
	uint64_t rev;	     /* of a file's content, as last told; or 0: */
	int64_t ctime_ns;    /* when it was found; the kernel has that at hand */
	uint64_t round;	     /* in which it was last looked at */
	int wd;		     /* -1: not watched */
	bool is_dir;
	bool early;	     /* told before its IN_CREATE was read */
};

/* A name on the way to an operand: who replaces it replaces the operand. */
struct waypoint {
	int wd;	    /* of the directory that it is in */
	char *name; /* owned */
};

/* What was asked for. */
struct operand {
	const char *path;
	struct watch_node *top;  /* what is there; NULL: nothing */
	uint64_t dev;	   /* of that */
	struct waypoint *steps;
	unsigned n_steps;
	uint32_t told;	   /* the event that its directory has just told of it */
	bool in_govfs;	   /* what is there and isn't in govfs, isn't it */
	bool away;	   /* its mount is */
};

struct watched;

struct watcher {
	int fd; /* inotify's */
	struct operand *operands;
	unsigned n_operands;
	struct watched *watched; /* the nodes, by wd */
	uint64_t round;		 /* counts what looks at some nodes once each */
	struct watch_node *moving;	 /* a directory between its two events, or NULL */
	uint32_t cookie;	 /* of those events */
	bool full;		 /* the kernel has refused to watch more */
	bool mute;		 /* what happens is told already */
	char path[3 * PATH_MAX]; /* watch_path()'s */
};

/* watch_since.c: another way to watch, by the records that are kept.  `left` changes are
 * printed; with `progress` also where it is.  What to exit with. */
struct gov_args;
int watch_since(const struct gov_args *, const char *since, uint64_t left, bool progress);

/* ---- cmd_watch.c ---- */

/* Says what has happened, and returns the revision that the file has now, or 0.
 * The path may be watch_path()'s. */
uint64_t watch_tell(struct watcher *, uint32_t mask, const char *path);

/* ---- watch.c: directories, and what is in them ---- */

struct watch_node *watch_add(struct watch_node *parent, const char *name, bool is_dir);
/* Forgets it and all below it. */
void watch_drop(struct watcher *, struct watch_node *);
/* Watches what has its path now; true: that is not what had it before. */
bool watch_look(struct watcher *, struct watch_node *);
/* Watches a directory and all below it.  What differs from what is known is told,
 * or only learnt. */
void watch_enter(struct watcher *, struct watch_node *, bool tell);
/* An event, for all paths that lead to where it happened. */
void watch_event(struct watcher *, const struct inotify_event *);
/* A directory that has arrived nowhere has left. */
void watch_moved_away(struct watcher *);
/* The path of a name in a directory, or with NULL of the node itself; valid until
 * the next call. */
const char *watch_path(struct watcher *, const struct watch_node *, const char *name);
/* inotify_add_watch(2), and says so when the kernel takes no more. */
int watch_inode(struct watcher *, const char *path, uint32_t mask);
/* Ends that unless somebody still needs it. */
void watch_release(struct watcher *, int wd);

/* ---- operand.c: what was asked for, and the way to it ---- */

/* 0, or a negative errno: there is nothing to watch. */
int operand_open(struct watcher *, struct operand *);
/* Something has happened on the way: that event, or with 0 nobody knows what.
 * unsure: events may have been lost. */
void operand_look(struct watcher *, struct operand *, uint32_t mask, bool unsure);
/* An event, if it is one of a name on the way. */
void operand_event(struct watcher *, struct operand *,
    const struct inotify_event *);
/* An event of what is there, by its own watch. */
void operand_self(struct watcher *, struct watch_node *top, uint32_t mask);
/* Does the way need that watch? */
bool operand_needs(const struct operand *, int wd);

#endif
