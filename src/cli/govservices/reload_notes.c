/*
 * reload_notes.c: the file $GOV_RELOAD_NOTES, which a command keeps across retries of one change.
 *
 * Only the command knows its service.  With this file, it can decline a retry that would do harm,
 * or say that the service has yet to start, while its exit statuses keep their meaning.  The file
 * is in memory, so a restart of the reloader forgets it.
 */
#include "config.h"

#include <sys/mman.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "govservices/reload.h"

#define NOTES_VARIABLE "GOV_RELOAD_NOTES"
#define UNIT_SUFFIX ".service\n"

/* In a PID namespace with another one's /proc, getpid() would name an unrelated process. */
void
reload_notes_open(struct reloader *r)
{
	char self[16] = "", path[48];

	(void)unsetenv(NOTES_VARIABLE);
	r->notes_fd = -1;
	if (!r->once && readlink("/proc/self", self, sizeof(self) - 1) > 0)
		r->notes_fd = memfd_create("notes", MFD_CLOEXEC);
	if (r->notes_fd < 0)
		return;
	snprintf(path, sizeof(path), "/proc/%s/fd/%d", self, r->notes_fd);
	(void)setenv(NOTES_VARIABLE, path, 1);
}

void
reload_notes_clear(const struct reloader *r)
{
	if (r->notes_fd >= 0)
		(void)!ftruncate(r->notes_fd, 0);
}

/* Only the single lines "starting", "starting UNIT" and "stopped UNIT" mean something to us. */
void
reload_notes_read(const struct reloader *r, struct reload_notes *ret)
{
	const size_t suffix_len = strlen(UNIT_SUFFIX);
	char text[sizeof(ret->unit)] = "", *unit;
	size_t len;

	*ret = (struct reload_notes){0};
	if (r->notes_fd < 0 || pread(r->notes_fd, text, sizeof(text) - 1, 0) <= 0)
		return;
	ret->is_starting = strcmp(text, "starting\n") == 0;
	unit = strchr(text, ' ');
	if (unit == NULL)
		return;
	*unit++ = '\0';
	len = strcspn(unit, " \t\n") + 1;
	if (len <= suffix_len || strcmp(unit + len - suffix_len, UNIT_SUFFIX) != 0)
		return;
	ret->is_starting = strcmp(text, "starting") == 0;
	if (ret->is_starting || strcmp(text, "stopped") == 0)
		memcpy(ret->unit, unit, len - 1);
}
