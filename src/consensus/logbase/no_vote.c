/*
 * no_vote.c: a file says that this host's log was made anew.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "logbase/logbase.h"

static const char text[] =
    "This host's Raft log was recreated.  The host does not vote until it has caught\n"
    "up with the other members; govfsd then removes this file.\n";
/* Behind it, printed and read. */
#define FOUNDER "Its cluster was new when it met %" PRIx64 "\n"

bool
no_vote_is_there(const char *state_dir)
{
	char path[4096];

	snprintf(path, sizeof(path), "%s/no-vote", state_dir);
	return access(path, F_OK) == 0;
}

int
no_vote_make(const char *state_dir, uint64_t founder)
{
	int dir = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int fd, err = 0;

	if (dir < 0)
		return -errno;
	fd = openat(dir, "no-vote", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	if (fd < 0 || fsync(dir) != 0)
		err = -errno;
	else if (write(fd, text, sizeof(text) - 1) < 0)
		log_debug("logbase: no-vote: %s", strerror(errno));
	if (err == 0 && founder != 0 &&
	    (dprintf(fd, FOUNDER, founder) < 0 || fsync(fd) != 0))
		err = -errno;
	if (fd >= 0)
		(void)close(fd);
	(void)close(dir);
	return err;
}

uint64_t
no_vote_founder(const char *state_dir)
{
	char path[4096], line[128];
	uint64_t id = 0;
	FILE *f;

	snprintf(path, sizeof(path), "%s/no-vote", state_dir);
	f = fopen(path, "re");
	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		(void)sscanf(line, FOUNDER, &id);
	if (f != NULL)
		(void)fclose(f);
	return id;
}
