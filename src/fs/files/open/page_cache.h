/*
 * page_cache.h: what the kernel's page cache may hold of a file.
 *
 * No request reports a mapping.  A file is "paged" once the page cache has read it, and any O_RDWR
 * handle may then write those pages.  A handle is "mapped" once it has itself served the cache.
 * mapping/mapped.c chooses the draft for written pages, and calls/write_back.c fetches them.
 */
#ifndef FILES_OPEN_PAGE_CACHE_H
#define FILES_OPEN_PAGE_CACHE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct draft;
struct file;
struct files;
struct handle;

/* Of a file. */
struct page_cache {
	enum {
		PAGE_CACHE_UNUSED,   /* until page_cache_use(), and after the last handle */
		PAGE_CACHE_CURRENT,  /* no cached page is older than `rev' */
		PAGE_CACHE_OUTDATED, /* the next lock command first has the kernel drop its pages */
	} state;
	uint64_t rev;
	pid_t holder;		   /* whose release has last fetched the pages; 0: unknown */
	struct handle *writer;	   /* the last written page went into its draft; or NULL */
	uint64_t written_back_for; /* files->n_releases at the last write-back */
	struct file *prev, *next;  /* files->paged, unless it is UNUSED */
};

/* Of a handle. */
struct mapping {
	bool is_mapped;	     /* it may write, and the page cache has used it */
	bool replaces;	     /* its last pages were part of a truncated or new file */
	uint64_t wrote;	     /* as the handle's, for pages whose loss is not noted yet */
	int err;	     /* why pages were lost, until a lock request reports it; or 0 */
	struct version *pin; /* that it last gave the page cache, if it may write; or NULL */
};

void page_cache_use(struct files *, struct handle *);	   /* UNUSED to CURRENT */
void page_cache_outdate(struct file *);			   /* CURRENT to OUTDATED */
void page_cache_write_back(struct files *, struct file *); /* back to CURRENT */
void page_cache_remove(struct files *, struct handle *);   /* after it has left its file's list */
void page_cache_note_holder(struct file *, pid_t process);
/* This host has committed `rev' over `before', so the cached pages are those of `rev'. */
void page_cache_follow(struct file *, uint64_t before, uint64_t rev);

bool page_cache_is_writable_by(const struct handle *);
bool page_cache_has_writers(const struct file * /* or NULL */);
void page_cache_note_loss(struct handle *, int err);
void page_cache_lose(struct draft *, int err); /* its uncommitted pages, if it has any */
void page_cache_left_draft(struct handle *);

#endif
