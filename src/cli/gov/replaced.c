/*
 * replaced.c: finds the processes that still run a program that an upgrade has replaced.
 *
 * gov looks for them itself, because govfsd may be one of them.  It reads nothing that needs a
 * process's memory, which would block while that process waits for a hung mount.
 */
#include "config.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/json.h"
#include "base/line.h"
#include "gov/gov.h"
#include "govrules/govrules.h"

#define DELETED " (deleted)"

/* Where this installation has its programs. */
struct installation {
	char bin[PATH_MAX], sbin[PATH_MAX + 8];
};

static bool
locate_installation(struct installation *ret)
{
	char self[PATH_MAX] = "";

	if (readlink("/proc/self/exe", self, sizeof(self) - 1) <= 0)
		return false;
	snprintf(ret->bin, sizeof(ret->bin), "%s", dirname(self));
	snprintf(ret->sbin, sizeof(ret->sbin), "%s/sbin", dirname(self));
	return true;
}

/* The program's name within `exe', or NULL. */
static const char *
replaced_program(const struct installation *in, char *exe)
{
	const size_t len = strlen(exe), suffix_len = strlen(DELETED);
	char *name = strrchr(exe, '/');

	if (name == NULL || len < suffix_len || strcmp(exe + len - suffix_len, DELETED) != 0)
		return NULL;
	exe[len - suffix_len] = '\0';
	*name++ = '\0';
	if (strcmp(exe, in->bin) != 0 && strcmp(exe, in->sbin) != 0)
		return NULL;
	return strcmp(name, "gov") == 0 || slice_begins(slice_str(name), "govfs") ? name : NULL;
}

/* For example "gov[712]:govfs-partitions.service". */
static json_t *
describe_process(int proc, const char *pid, const char *program)
{
	char path[NAME_MAX + 16], groups[4096] = "", text[512], clean[sizeof(text)];
	const char *unit;

	snprintf(path, sizeof(path), "%s/cgroup", pid);
	(void)full_load(proc, path, groups, sizeof(groups) - 1);
	unit = strrchr(groups, '/');
	if (unit == NULL || strstr(unit, ".service\n") == NULL)
		unit = "/";
	snprintf(text, sizeof(text), "%.32s[%.16s]%s%.255s", program, pid,
	    unit[1] != '\0' ? ":" : "", unit + 1);
	text[strcspn(text, "\n")] = '\0';
	return json_of_text(slice_of(clean, line_clean(slice_str(text), clean, sizeof(clean))));
}

json_t *
replaced_programs_notice(void)
{
	DIR *proc = opendir("/proc");
	json_t *found = json_array();
	const struct dirent *entry;
	struct installation in;
	char names[1024];
	const bool can_search = proc != NULL && locate_installation(&in);

	while (can_search && (entry = readdir(proc)) != NULL) {
		char path[NAME_MAX + 16], exe[PATH_MAX];
		const char *program;
		ssize_t len;

		snprintf(path, sizeof(path), "%s/exe", entry->d_name);
		len = readlinkat(dirfd(proc), path, exe, sizeof(exe) - 1);
		exe[len > 0 ? len : 0] = '\0';
		program = replaced_program(&in, exe);
		if (program != NULL)
			json_array_append_new(found,
			    describe_process(dirfd(proc), entry->d_name, program));
	}
	if (proc != NULL)
		closedir(proc);
	list_print(found, names, sizeof(names));
	json_decref(found);
	if (names[0] == '\0')
		return NULL;
	return json_pack("{s:s, s:o, s:s}", "code", "program-replaced", "text",
	    json_sprintf("processes on this host still run a program that was replaced: %s", names),
	    "remedy", "run restart-units (from the package: /usr/share/govfs/restart-units), "
	    "and restart the processes that are no units of govfs yourself");
}
