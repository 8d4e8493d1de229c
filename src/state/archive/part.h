/*
 * part.h: how much of an archive is right, while it is still coming.
 *
 * Each block's checksum begins from the one before: so a block is known to be right,
 * and to belong there, as soon as it is in the file with all before it.  What the
 * blocks say is looked at by who reads them (archive.h).
 */
#ifndef ARCHIVE_PART_H
#define ARCHIVE_PART_H

#include <stdint.h>

/* Zeroed: nothing has been looked at. */
struct archive_part {
	uint64_t good;	/* bytes from the start that are right: the end of a block */
	uint64_t index; /* of the newest entry in it, once good isn't 0 */
	uint64_t sum;	/* of the last block there */
};

/*
 * Looks on from part->good in a file that has `size` bytes so far.  0: the rest is the
 * beginning of a block, or nothing; -EUCLEAN: what begins at part->good is damaged.
 */
int archive_part_look(int fd, uint64_t size, struct archive_part *);

#endif
