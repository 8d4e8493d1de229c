/*
 * catchup.h: a host that is behind everybody's log gets a checkpoint.
 *
 * It asks another host for the newest one, in pieces: as many at a time as fill the link
 * and keep nobody else waiting (share.h), and no more than its disk takes.  They come by
 * a connection of their own, beside heartbeats and entries.
 *
 * Each block is checked when it is there.  A damaged one is asked for again, and where
 * it is damaged on that host's disk, another one is asked.  What has come stays in
 * checkpoints/incoming over a restart, a lost link and a change of leader, and is gone
 * on from, if who is asked then has the same one.
 */
#ifndef CATCHUP_CATCHUP_H
#define CATCHUP_CATCHUP_H

#include <uv.h>

#include "archive/archive.h"
#include "archive/part.h"
#include "base/buf.h"
#include "base/reader.h"
#include "catchup/share.h"

/* A piece, as it is asked for: three u64 in this order. */
struct catchup_ask {
	uint64_t index;	 /* of which one: of its newest entry; 0: the newest */
	uint64_t offset; /* bytes before the piece */
	uint64_t have;	 /* it has to have that entry */
};

/* The other hosts, and what is done with it. */
struct catchup_ops {
	int (*ask)(void *ctx, uint64_t host, const struct catchup_ask *); /* -errno */
	const char *(*name)(void *ctx, uint64_t host);
	/* The kth one that may have the same, from 0 on; 0: there are no more. */
	uint64_t (*other)(void *ctx, unsigned k);
	uint64_t (*applied)(void *ctx); /* the newest entry that this host has */
	/* It is there, and whole.  The callee reads it, now or later, and closes it
	 * with its descriptor; its file is there until catchup_remove(), unless it is
	 * adopted before (checkpoints.h).  No catchup_begin() until then. */
	void (*arrived)(void *ctx, struct archive * /* takes */);
};

struct catchup {
	/* Set by who embeds this. */
	uv_loop_t *loop;
	char dir[4096]; /* the state directory */
	const struct catchup_ops *ops;
	void *ctx;
	bool lacks_room; /* the last transfer has failed for a full disk; the owner may clear it */
	/* The rest is catchup.c's. */
	uint64_t have;	 /* an entry that it must have, too */
	uint64_t leader; /* who said so; 0: nothing is under way */
	uint64_t from;	 /* the member asked */
	uint64_t index;	 /* which one: of its newest entry; 0: not known yet */
	uint64_t given;	 /* the member that said so; 0: it was here */
	uint64_t size;	 /* of it; 0: not known yet */
	uint64_t come;	 /* so much of it, without a gap */
	uint64_t kept;	 /* and so much on the disk */
	size_t step;	 /* bytes of a piece; 0: not known yet */
	struct link_share share;
	uint64_t heard_ns; /* when the last one came, or was asked for again */
	unsigned n_again;  /* how often, since one came */
	uint64_t bad_at;   /* a block that came damaged n_bad times, first from... */
	uint64_t bad_from;
	unsigned n_bad;
	uint64_t retry_ns; /* after a failure: not before that */
	int told;	   /* the last one, as the log has it */
	uint64_t left;	   /* index of what an earlier process has left; 0: none */
	bool looked;	   /* for that */
	struct buf came;   /* for the disk, when the thread is free */

	/* The thread's while it is busy. */
	uv_work_t work;
	int fd;		   /* checkpoints/incoming */
	struct buf writing;
	uint64_t written;  /* bytes of the file, as it writes on */
	uint64_t synced;   /* of these */
	struct archive_part part; /* of these */
	struct archive *archive;  /* all of it is there and right, or almost */
	struct archive_progress progress;
	int status;
	bool resumes, busy, closed;
	void (*closed_cb)(void *);
	void *closed_arg;
};

/* This host needs one of that host's that has entry `have`, too.  Leader 0: there is nobody
 * to ask just now; what is under way stays. */
void catchup_begin(struct catchup *, uint64_t leader, uint64_t have);
void catchup_tick(struct catchup *);
void catchup_remove(struct catchup *);
/* What give_piece() has answered. */
void catchup_piece(struct catchup *, uint64_t member, struct reader *);
/* 0 to 100; -1: it isn't under way. */
int catchup_percent(const struct catchup *);
/* cb when no thread is busy with it any more, maybe at once. */
void catchup_close(struct catchup *, void (*cb)(void *), void *arg);

#endif
