/*
 * watchers_notice.c: see watchers_notice.h.
 */
#include "config.h"

#include "operations/monitor/watchers_notice.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "base/line.h"

enum {
	MAX_IN_TEXT = 10,    /* programs; a service with several processes appears once */
	MAX_IN_REMEDY = 100, /* services */
	MAX_IN_JSON = 1000,  /* processes */
};

/* In the order of the notice, so that a user's many processes cannot hide a system service. */
enum program_kind { SYSTEM_SERVICE, USER_SERVICE, NO_SERVICE };

static bool
has_suffix(const char *name, const char *suffix)
{
	const char *dot = strrchr(name, '.');

	return dot != NULL && dot != name && strcmp(dot, suffix) == 0;
}

/* The characters of systemd.unit(5).  systemctl would take a leading dash for an option. */
static bool
is_unit_name(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	    "0123456789:-_.@\\";

	if (name[0] == '-' || name[strspn(name, allowed)] != '\0')
		return false;
	return has_suffix(name, ".service") || has_suffix(name, ".scope");
}

/* Takes the next group that is no slice from the path.  Returns "" unless that is a unit. */
static const char *
take_unit(char **path)
{
	const char *name;

	do
		name = strsep(path, "/");
	while (name != NULL && has_suffix(name, ".slice"));
	if (name == NULL)
		return "";
	name += name[0] == '_'; /* systemd's escape for names that the kernel reserves */
	return is_unit_name(name) ? name : "";
}

/* The path without its first slash, or NULL.  In a hierarchy that systemd does not use, all
 * processes are in the root. */
static char *
find_systemd_path(char *cgroups)
{
	char *line, *legacy = NULL;

	while ((line = strsep(&cgroups, "\n")) != NULL) {
		int skip = 0;

		(void)sscanf(line, "%*u:name=systemd:/%n", &skip);
		if (skip > 0)
			legacy = line + skip;
		if (strncmp(line, "0::/", 4) == 0 && line[4] != '\0')
			return line + 4;
	}
	return legacy;
}

/* Groups below a unit belong to that unit, except below a user's service manager. */
void
program_set_unit(struct program *p, char *cgroups)
{
	char *path = find_systemd_path(cgroups);
	const char *unit = take_unit(&path);
	int end = 0;

	p->is_user_unit = sscanf(unit, "user@%u.service%n", &p->manager_uid, &end) == 1 &&
	    unit[end] == '\0';
	if (p->is_user_unit)
		unit = take_unit(&path);
	else
		p->manager_uid = 0;
	snprintf(p->unit, sizeof(p->unit), "%s", unit);
}

/* Restarting one of these services leaves its jobs running. */
static bool
is_scheduler(const char *unit)
{
	return strcmp(unit, "cron.service") == 0 || strcmp(unit, "crond.service") == 0 ||
	    strcmp(unit, "atd.service") == 0;
}

/* systemd cannot restart a scope. */
static enum program_kind
kind_of(const struct program *p)
{
	if (!has_suffix(p->unit, ".service") || is_scheduler(p->unit))
		return NO_SERVICE;
	return p->is_user_unit ? USER_SERVICE : SYSTEM_SERVICE;
}

static int
compare_units(const struct program *a, const struct program *b)
{
	if (kind_of(a) != kind_of(b))
		return (int)kind_of(a) - (int)kind_of(b);
	if (kind_of(a) == NO_SERVICE)
		return (a->uid > b->uid) - (a->uid < b->uid);
	if (a->manager_uid != b->manager_uid)
		return a->manager_uid < b->manager_uid ? -1 : 1;
	return strcmp(a->unit, b->unit);
}

static int
compare_programs(const void *left, const void *right)
{
	const struct program *a = *(const struct program *const *)left;
	const struct program *b = *(const struct program *const *)right;
	const int order = compare_units(a, b);

	return order != 0 ? order : a->pid - b->pid;
}

static bool
repeats_service(const struct program **list, size_t i)
{
	return i > 0 && kind_of(list[i]) != NO_SERVICE && compare_units(list[i - 1], list[i]) == 0;
}

/* For example: "traefik" (pid 712, uid 0, traefik.service) */
static void
print_program(struct buf *text, const struct program *p)
{
	char name[4 * sizeof(p->name)];

	name[line_show(slice_str(p->name), name, sizeof(name) - 1)] = '\0';
	for (char *quote = name; (quote = strchr(quote, '"')) != NULL;)
		*quote = '\'';
	buf_printf(text, "\"%s\" (pid %d, uid %u", name, (int)p->pid, (unsigned)p->uid);
	if (p->unit[0] != '\0')
		buf_printf(text, ", %s%s", p->is_user_unit ? "user unit " : "", p->unit);
	buf_printf(text, ")");
}

static void
print_text(struct buf *text, const struct program **list, size_t n, size_t n_hidden)
{
	size_t n_named = 0;

	buf_printf(text, "programs lost their inotify watches when govfsd stopped or crashed, and "
	    "no longer see changes:");
	for (size_t i = 0; i < n && n_named < MAX_IN_TEXT; i++) {
		if (repeats_service(list, i))
			continue;
		buf_printf(text, n_named++ > 0 ? ", " : " ");
		print_program(text, list[i]);
	}
	if (n > n_named)
		buf_printf(text, " and %zu more (see 'gov health --json')", n - n_named);
	if (n_hidden > 0)
		buf_printf(text, "%s %zu of other users", n > 0 ? " and" : "", n_hidden);
}

/* Returns how many processes the commands restart. */
static size_t
print_restarts(struct buf *remedy, const struct program **list, size_t n)
{
	size_t i, n_services = 0;

	for (i = 0; i < n && kind_of(list[i]) != NO_SERVICE; i++) {
		const struct program *p = list[i];
		const char *quote = strchr(p->unit, '\\') != NULL ? "'" : "";

		assert(is_unit_name(p->unit));
		if (repeats_service(list, i))
			continue;
		if (n_services++ == MAX_IN_REMEDY)
			break;
		if (p->is_user_unit)
			buf_printf(remedy, "%ssystemctl --user -M %u@ restart", i > 0 ? "; " : "",
			    (unsigned)p->manager_uid);
		else if (i == 0)
			buf_printf(remedy, "systemctl restart");
		buf_printf(remedy, " %s%s%s", quote, p->unit, quote);
	}
	return i;
}

/* If the remedy has commands, the rest of its line is a shell comment. */
static void
print_remedy(struct buf *remedy, const struct program **list, size_t n, size_t n_hidden,
    bool is_incomplete)
{
	const size_t n_restarted = print_restarts(remedy, list, n);
	const char *before = n_restarted > 0 ? "  # " : "";

	if (n_restarted < n) {
		buf_printf(remedy, "%srestart %s programs", before,
		    n_restarted > 0 ? "the other" : "these");
		before = "; ";
	}
	if (n_hidden > 0) {
		buf_printf(remedy, "%srun 'gov health' as root to see all programs", before);
		before = "; ";
	}
	if (is_incomplete)
		buf_printf(remedy, "%srestart every program that watches the mount and is older "
		    "than it, then delete the file lost-watchers in the state directory", before);
}

static json_t *
describe_program(const struct program *p)
{
	return json_pack("{s:i, s:I, s:o, s:s?, s:b}", "pid", (int)p->pid,
	    "uid", (json_int_t)p->uid, "name", json_of_text(slice_str(p->name)),
	    "unit", p->unit[0] != '\0' ? p->unit : NULL, "user_unit", p->is_user_unit);
}

json_t *
watchers_notice(const struct program **list, size_t n, size_t n_hidden, bool is_incomplete)
{
	json_t *programs = json_array(), *notice;
	struct buf text, remedy;

	assert(n + n_hidden > 0 || is_incomplete);
	if (n > 0)
		qsort(list, n, sizeof(*list), compare_programs);
	buf_init(&text, SIZE_MAX);
	buf_init(&remedy, SIZE_MAX);
	if (n + n_hidden > 0)
		print_text(&text, list, n, n_hidden);
	if (is_incomplete)
		buf_printf(&text, "%s; the search for them was incomplete", text.len > 0 ?
		    ", and perhaps others" : "programs may have lost their inotify watches when "
		    "govfsd stopped or crashed");
	print_remedy(&remedy, list, n, n_hidden, is_incomplete);
	for (size_t i = 0; i < n && i < MAX_IN_JSON; i++)
		json_array_append_new(programs, describe_program(list[i]));
	notice = json_pack("{s:s, s:o, s:o, s:o}", "code", "watches-lost",
	    "text", json_of_text(buf_slice(&text)), "remedy", json_of_text(buf_slice(&remedy)),
	    "programs", programs);
	buf_fini(&text);
	buf_fini(&remedy);
	return notice;
}
