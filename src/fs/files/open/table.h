/*
 * table.h: struct files, the state of one mount.  Code outside src/fs/files does not see it.
 */
#ifndef FILES_OPEN_TABLE_H
#define FILES_OPEN_TABLE_H

#include "files/open/open.h"
#include "machine/machine.h"

struct files {
	/* Owner: files.c */
	struct files_conf conf;
	struct requests *rq;
	struct engine *engine;
	struct session *session;
	struct kview *kview;
	struct locks *locks;	  /* that conf's calls are for */
	int mount_id;		  /* of the visible mount */
	struct machine_heir heir; /* gives past.c the contents that the tree gives up */

	/* Owner: open/ */
	struct file *known; /* those that the kernel view has */
	struct handle *handles[LIMIT_HANDLES];
	uint32_t next_handle, next_generation;
	struct account *accounts; /* hash by uid */
	unsigned n_handles;	  /* of all accounts */
	uint64_t max_file;	  /* bytes, as set at max_file_rev; 0: not looked up */
	uint64_t max_file_rev;
	struct file *paged; /* open, and read by the page cache */

	/* Owner: open/account.c content/version.c */
	uint64_t held_bytes; /* of all accounts; a version counts once */

	/* Owner: locked/ */
	struct handle *lockers; /* those with holders, the latest acquisition first */
	uint64_t n_grants;	/* orders reads and writes against acquisitions */
	struct locked_writes *locked_writes; /* of all drafts */
	uint64_t n_releases;		     /* numbers the passes over them */

	/* Owner: notices/ */
	struct unsynced *unsynced; /* hash by file and user, oldest first */
	struct pending *pending;   /* hash by ino, oldest first */
	unsigned n_create_ends;	   /* pending.c's commands under way */
	struct file *repeats;	   /* announce.c's, by repeat_ns */

	/* Owner: content/ */
	struct past *past;    /* hash by ino: contents that are not committed any more */
	struct past *passing; /* that the replay has not passed, oldest first */
	uint64_t past_bytes;
	struct versions {
		uint32_t n;
		struct version **at; /* read after a reload, by number */
	} versions;

	/* Owner: save/ */
	struct file *aliases;	 /* those with writers that are committed under another number */
	bool may_have_undecided; /* timed_out.c, with the next two: false saves a search */
	bool is_probing;	 /* a noop is under way */
	uint64_t jumped_ns;	 /* when the last checkpoint was installed */
	struct failed_close *failed_closes; /* that are not answered yet */

	/* Owner: commit/ */
	struct flusher *flushers;
	struct kept *kept; /* drafts of files that are kept open */
	struct large {	   /* large commits, which take turns */
		enum { LARGE_IDLE, LARGE_ASKS, LARGE_SENDS } state; /* towards the engine */
		struct engine_admission admission;
		struct flusher *queue; /* that wait for a round, in order */
		size_t bytes;	       /* under way */
		uint64_t moved_ns;     /* when the last round began */
	} large;

	/* Owner: calls/ */
	struct write_back *write_backs; /* under way */
};

#endif
