/*
 * pax.h: the blocks of a tar file, pax interchange format (POSIX.1-2001, pax(1)).
 *
 * Names are bytes, as GNU tar has them: libarchive's writer turns them into UTF-8,
 * or marks them with a record of which GNU tar complains.  What an old header has
 * no room for comes in records before it.
 */
#ifndef BACKUP_PAX_H
#define BACKUP_PAX_H

#include "base/buf.h"

enum { PAX_BLOCK = 512 };

enum pax_type {
	PAX_FILE = '0',
	PAX_LINK = '1',
	PAX_SYMLINK = '2',
	PAX_DIR = '5',
	PAX_GLOBAL = 'g', /* records that are about the whole archive */
	PAX_MORE = 'x',	  /* records that are about what comes next */
};

struct pax {
	enum pax_type type;
	struct slice path, link; /* of a directory, too, without a slash behind */
	uint32_t mode, uid, gid; /* mode: permissions alone */
	uint64_t size;
	uint64_t atime_ns, mtime_ns; /* since the epoch */
};

/* "SCHILY.xattr.user.a=value" and the like; both may hold any byte, and the key
 * no '='. */
void pax_record(struct buf *records, const char *key, struct slice value);
/*
 * What comes before the content, which is to be padded to PAX_BLOCK.  records are
 * the caller's, behind those that pax needs; returns where they end in out.
 */
size_t pax_header(struct buf *out, const struct pax *, struct slice records);

/* False: the block is no header, or damaged.  What it says lives as long as it. */
bool pax_parse(const uint8_t block[PAX_BLOCK], struct pax *ret);
/* Takes the first record away.  False: there is none, or it is no record. */
bool pax_next(struct slice *records, struct slice *ret_key,
    struct slice *ret_value);
/* A record that pax knows overrides the header.  False: its value is nonsense. */
bool pax_apply(struct pax *, struct slice key, struct slice value);

#endif
