/*
 * wal_internal.h: the parts of the log, to each other.
 *
 * wal.c is what others call, wal_room.c the room for what comes, wal_writer.c how
 * requests become durable, wal_recover.c what happens before there are any,
 * wal_file.c the files, wal_vote.c the vote, wal_salvage.c what a damaged log still has.
 */
#ifndef WAL_WAL_INTERNAL_H
#define WAL_WAL_INTERNAL_H

#include <stdatomic.h>

#include "base/worker.h"
#include "wal/wal.h"
#include "wal/wal_format.h"

#define WAL_SEGMENT_BYTES (8u << 20)
#define WAL_FIRST_BYTES (256u << 10) /* the first one: start-up stays light */
/* Zeroed files kept ready: the next segment, and the last one before a full
 * disk hurts. */
#define WAL_SPARES 2
/* As many as the last checkpoint has set free are kept for the next one, so that
 * who writes much waits for no new file; of 128 MiB at most. */
#define WAL_SPARES_MAX 16
/* Zeros save each write 0.1 ms, and 2 ms are what a MiB of them takes a disk: they don't pay where
 * the log goes on by so many bytes a write. */
#define WAL_LARGE_WRITES (16u << 10)
#define WAL_SLOT_WRITE_BYTES ((size_t)2 * WAL_BLOCK) /* two copies */

struct wal_segment {
	uint64_t seq;
	uint64_t first_index; /* next index when it began */
	size_t size;	      /* of the file */
};

/* The open segment.  The writer's, while it rolls. */
struct wal_tail {
	int fd;
	uint64_t seq;
	size_t size;	     /* of the file */
	size_t offset;	     /* of the next record */
	uint64_t chain;	     /* checksum of the last one */
	uint64_t next_index; /* of the next entry */
};

/* One at a time; nothing else touches the tail meanwhile. */
enum wal_doing {
	WAL_IDLE,
	WAL_WRITING, /* the block goes to the disk */
	WAL_ROLLING, /* the next segment is begun */
};

STAILQ_HEAD(wal_list, wal_req);

struct wal {
	uv_loop_t *loop;
	int dir_fd;
	uint8_t cluster[16];
	uint64_t member;
	size_t segment_bytes;
	unsigned idle_note_ms;

	/* The view: with everything queued, and with what was answered with
	 * success, to which a refused append takes it back. */
	uint64_t first_index, durable_first;
	uint64_t last_index, durable_index;
	uint64_t *places;     /* positions of entries, until they were read */
	struct wal_slot slot; /* as written last */
	int vote_fd;
	struct wal_segment *segments; /* all there are, oldest first */
	size_t n_segments;

	/* Room for what comes: wal_room.c. */
	size_t spares[WAL_SPARES_MAX]; /* sizes of spare-N; 0: none */
	uv_timer_t retry;     /* asks for space again */
	uv_work_t work;	      /* makes one spare */
	bool working;	      /* the pool has it */
	unsigned work_idx;    /* which spare */
	size_t work_bytes;    /* how large */
	atomic_bool work_rests; /* another one is there, and nobody waits */
	int work_status;      /* what came of it */
	bool space_low;
	uint64_t gone_from, gone_to; /* released segments whose files may be there */
	uint32_t gone_spares;	     /* a bit for each N, likewise */
	uv_work_t removal;	     /* removes them */
	bool removing;		     /* the pool has it, with what follows */
	uint64_t removal_from, removal_to;
	uint32_t removal_spares;
	int removal_status;

	/* What is to become durable: wal_writer.c. */
	enum wal_doing doing;
	struct wal_list queue; /* not begun */
	struct wal_list batch; /* in the write under way */
	struct wal_list done;  /* durable, to be answered */
	struct wal_tail tail;
	uint8_t *block;	    /* aligned; begins with the tail's last block */
	size_t block_cap;
	size_t fill;	    /* bytes used of it */
	uint64_t commit;    /* for the next record */
	uint64_t written_commit; /* commit index of the last record */
	uint64_t durable;   /* position: all before it is */
	bool unvouched;	    /* the last write was not only a note */
	int error;	    /* final */
	struct worker writer; /* its thread: nothing else may hold that up */
	atomic_bool in_write; /* the thread has begun its work and not finished it */
	int status;	    /* and what came of it */
	uint64_t begin_ns;  /* of the write: clock_now_ns() */
	uv_prepare_t prepare; /* begins what a loop turn has queued */
	uv_timer_t note;    /* nothing was written for a while */
	int roll_spare;	    /* which is the next segment; -1: a new file */
	size_t roll_bytes;  /* its size */
	bool roll_spares;   /* it is a new file, though there is a spare */
	size_t n_writes;    /* to the open segment, by this process */
	size_t n_written;   /* bytes that it has gone on by them */

	/* wal_vote.c */
	struct worker vote_writer;
	struct wal_req *vote_req;  /* under way, or NULL */
	uint8_t *vote_blocks;	   /* aligned; WAL_SLOT_WRITE_BYTES */
	off_t vote_offset;
	atomic_bool in_vote_write; /* the thread owns vote_blocks */

	atomic_bool stopping;
	unsigned n_handles; /* not yet closed */
	void (*stopped)(void *ctx);
	void *stopped_ctx;
};

/* wal_recover.c */
int wal_recover(struct wal *, struct wal_recovery *);
int wal_segment_add(struct wal *, uint64_t seq); /* in its place among them */
/* All of a segment; the caller frees it. */
int wal_file_load(struct wal *, const char *name, uint8_t **ret, size_t *ret_len);
/* The entry at a position, borrowed until the next call.  Begins with zeros; the caller
 * frees the segment that is in it. */
struct wal_window {
	uint64_t seq;
	uint8_t *segment;
	size_t len;
};
int wal_entry_at(struct wal *, struct wal_window *, uint64_t pos, struct wal_entry *ret);

/* wal_file.c: plain files in the directory; 0 or a negative errno. */
int wal_file_open(struct wal *, const char *name, int *ret_fd, size_t *ret_size);
/* While *rests is true it takes its time; NULL: it never is. */
int wal_file_zero(struct wal *, const char *name, size_t size, const atomic_bool *rests);
/* Quicker to make, and slower to write: for who waits. */
int wal_file_reserve(struct wal *, const char *name, size_t size);
void wal_segment_name(uint64_t seq, char ret[static 24]);
void wal_spare_name(unsigned i, char ret[static 24]);
/* Zeroes a new file as spare i; any thread. */
int wal_spare_make(struct wal *, unsigned i, size_t size);
/* Turns the file of that name into the next segment and opens it as the tail;
 * wal->tail says which and what it continues. */
int wal_segment_begin(struct wal *, const char *from, size_t size);
int wal_slot_create(struct wal *);
int wal_slot_load(struct wal *, struct wal_recovery *, bool *ret_found);

/* wal_vote.c */
int wal_slot_save(struct wal *); /* blocks */

/* wal_writer.c */
void wal_writer_open(struct wal *);
/* Everything is answered and nothing under way: writes a closing note. */
void wal_writer_close(struct wal *);
void wal_writer_note_later(struct wal *);
/* One record, durable on return; only before there are requests. */
int wal_write_record(struct wal *, struct wal_record *);
int wal_block_reserve(struct wal *, size_t len); /* capacity of block */

/* wal.c */
void wal_view_after(struct wal *, struct wal_req *); /* its status is 0 */
/* Nothing of the queue was written: the view is what it was before. */
void wal_view_reset(struct wal *);
void wal_went_on(struct wal *); /* after something ended: spares, the stop */
void wal_finish(struct wal *);	/* the stop, once nothing is under way */

/* wal_room.c */
bool wal_spares_are_last(const struct wal *); /* for one that is taken another has to be zeroed */
void wal_refill(struct wal *); /* makes what spares are missing */
/* How large a new segment should be; holds records of `need` bytes. */
size_t wal_next_size(struct wal *, size_t need);

#endif
