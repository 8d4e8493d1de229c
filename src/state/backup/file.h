/*
 * file.h: the file that holds a backup, compressed by zstd(1) or not.
 *
 * One that is written takes its name only when it is whole and on the disk: so it
 * never takes a good one's place before.
 */
#ifndef BACKUP_FILE_H
#define BACKUP_FILE_H

#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

struct infile;
/* "-": standard input.  Whether it is compressed, its first bytes say. */
int infile_open(const char *path, struct infile **ret);
ssize_t infile_read(void *infile, void *buf, size_t len); /* a load_read_fn */
/* How much of it was read; *ret_size is 0 where nobody knows. */
off_t infile_at(const struct infile *, off_t *ret_size);
void infile_close(struct infile *); /* NULL is fine */

struct outfile;
/* "-", or another name of standard output, for example /dev/stdout. */
bool outfile_is_stdout(const char *path);
/* "-": standard output.  What is there and no regular file, as a tape, is written
 * as it is; only root may read what is made. */
int outfile_open(const char *path, bool compress, struct outfile **ret);
const char *outfile_why(int err); /* what that has answered, in words */
int outfile_write(struct outfile *, const void *, size_t len);
/* Does an abort leave nothing?  What has gone to a pipe or a tape stays there. */
bool outfile_takes_back(const struct outfile *);
/* Each ends it, whatever the answer; 0: it has its name. */
int outfile_commit(struct outfile *);
void outfile_abort(struct outfile *); /* NULL is fine */
/* All that is left to read, uncompressed. */
int outfile_copy(int from, const char *path);

/* A directory of backups: their names tell when they were made, and sort by it. */
enum { FILE_NAME_BYTES = 64 };
void file_name(time_t, const char *suffix, char ret[FILE_NAME_BYTES]);
/* That one, whose path has a slash, was made now: of others beside it with such a name, the
 * same suffix and the same owner, the oldest go, until there are so many with it. */
int file_rotate(const char *newest, unsigned long keep);

#endif
