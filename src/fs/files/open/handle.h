/*
 * handle.h: one open(2), from its OPEN or CREATE until its RELEASE and its last commit.
 */
#ifndef FILES_OPEN_HANDLE_H
#define FILES_OPEN_HANDLE_H

#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <utlist.h>

#include "base/buf.h"
#include "files/open/draft.h"
#include "files/open/owed.h"
#include "files/open/page_cache.h"
#include "requests/requests.h"

struct handle {
	/* Owner: open/handle.c */
	uint32_t idx;		  /* in the table; part of the kernel's fh */
	uint32_t generation;	  /* the other part: a stale fh finds nobody */
	uint64_t ino;
	struct account *account;  /* owned: who pays */
	const struct knode *node; /* counted in n_users; NULL for .gov */
	struct file *file;	  /* of it, or NULL */
	bool reads, writes;
	struct {
		pid_t thread;  /* that opened it; 0 once the process has been looked up */
		pid_t process; /* of that thread; 0: unknown */
	} reader;	       /* see handle_opener() */

	/* Owner: ../mount/ */
	bool is_dir;
	pid_t opener;	      /* process id, if it writes */
	unsigned fingerprint; /* caller_fingerprint() at open(2) */
	struct credentials cred;
	bool by_new_name;    /* opened by a name whose move had not been replayed */
	bool awaits_content; /* its open(2) waits, or has waited: pending.c */

	/* Owner: ../mount/ open/handle.c content/widen.c save/write.c */
	int flags;    /* open(2)'s, and HANDLE_PERMITTED */
	bool creator; /* it has created the file */

	/* Owner: ../mount/ mapping/mapped.c */
	bool written; /* a WRITE has come */

	/* Owner: ../mount/op_open.c content/ */
	struct version *pin; /* what is read, where there is no draft; NULL: nothing yet */

	/* Owner: content/ */
	bool has_read; /* O_RDWR, and has read base_rev */
	uint64_t base_rev;
	uint64_t wrote; /* draft->generation at its last write */

	/* Owner: save/ */
	struct draft *draft;	/* that it writes; NULL: it does not write, or is not open yet */
	bool has_reported_loss; /* a write has returned the error of FAILURE_RESUMABLE */

	/* Sole owner: open/owed.c */
	struct owed owed;

	/* Sole owner: open/page_cache.c mapping/mapped.c */
	struct mapping mapping;

	/* Owner: calls/ */
	pid_t guest;	    /* another process that had a copy, last seen; 0: none */
	bool orphan;	    /* the opener may have left it to that one */
	unsigned n_flushes; /* those of copies too */
	bool released;	    /* RELEASE has come; freed by handle_idle() */
	uint64_t read_to;   /* where the last read(2) has ended; 0: that was of another draft */
	struct reading {
		uint64_t since_ns;
		bool done; /* it has read on to the end, and not by the page cache */
	} reading;

	/* Owner: ../locks/ calls/release.c calls/write_back.c */
	unsigned n_locking; /* lock requests and releases under way */

	/* Owner: calls/close.c commit/ */
	unsigned n_uses; /* other work that still needs it after its RELEASE */

	/* Owner: ../locks/ */
	bool has_flock, has_ranges; /* may have: until RELEASE */
	bool has_cancelled_flock;   /* which can leave a flock of this handle behind */
	bool has_reported_flock;    /* a program may have been told of one since the last unlock */
	uint64_t lock_session;	    /* in which they were taken; 0: never any */

	/* Owner: locked/ open/handle.c */
	struct holder *holders; /* owned: holders.h */
	struct handle *prev_locker, *next_locker; /* files->lockers, while it has holders */
	uint64_t acquired_at, read_at; /* files->n_grants at its last lock, and at its last read */
	bool lost_truncation;	       /* the fence has dropped its O_TRUNC */

	/* Owner: open/ ../govdir/ ../mount/ */
	struct handle *prev, *next; /* file->handles; of .gov: its pollers */
	struct listing *listing;    /* of a directory */
	struct buf text;	    /* of a .gov file */
	uint64_t seen_seq;	    /* the newest news when it was made */
	struct fuse_pollhandle *ph; /* owned; NULL: nobody polls */
};

struct handle *handle_new(struct files *, struct account * /* takes */, uint64_t ino, int flags);
void handle_delete(struct files *, struct handle *); /* the last step of handle_free() */
struct handle *handle_get(struct files *, const struct fuse_file_info *);
uint64_t handle_fh(const struct handle *);
pid_t handle_opener(struct handle *); /* the process, also if it only reads; 0: unknown */
void handle_note_reader(struct handle *, pid_t thread, pid_t process); /* either may be 0 */
/* Notes the reason for `gov why' if a call is refused before there is a command. */
void handle_refused(struct files *, const struct handle *, int err);
/* Stores or finds a handle that the next process knows already; NULL is fine. */
void handle_ref_carry(struct files *, struct carry *, struct handle **);
/* The session that its locks were taken in is over, or may be. */
bool handle_lost(struct files *, const struct handle *);
int handle_lost_error(const struct handle *); /* for a write, a sync or a close after that */
#define HANDLE_BROKEN UINT64_MAX /* as lock_session: somebody has taken its locks away */
#define HELPER_FH UINT64_MAX /* the replay helper's; has no handle */
/* O_TRUNC counts as data, whatever else the handle is for. */
static inline bool
handle_will_write(int flags)
{
	return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0;
}

#endif
