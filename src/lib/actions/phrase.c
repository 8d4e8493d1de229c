/*
 * phrase.c: a difference in words, and as JSON.
 */
#include "config.h"

#include <sys/stat.h>

#include <pwd.h>
#include <string.h>
#include <time.h>

#include "actions/actions.h"
#include "actions/difference.h"
#include "base/clock.h"
#include "base/line.h"
#include "changes/acl_text.h"
#include "changes/items.h"
#include "govcommon/remote.h"

void
change_user(const json_t *change, char *ret, size_t size)
{
	const struct passwd *pw = getpwuid((uid_t)gov_int(change, "uid"));
	const char *behind = gov_str(change, "user");
	char number[24];

	snprintf(number, sizeof(number), "%lld", gov_int(change, "uid"));
	snprintf(ret, size, "%s%s%s%s", behind, *behind != '\0' ? " (" : "",
	    pw != NULL ? pw->pw_name : number, *behind != '\0' ? ")" : "");
}

const char *
change_kind(const json_t *change, char *ret, size_t size)
{
	if (gov_int(change, "restored_rev") != 0)
		snprintf(ret, size, "rollback to revision %lld", gov_int(change, "restored_rev"));
	else
		snprintf(ret, size, "%s", gov_str(change, "kind"));
	return ret;
}

void
change_time(const json_t *change, const char *format, char *ret, size_t size)
{
	time_t at = (time_t)(gov_int(change, "time_ns") / (long long)NS_PER_S);
	struct tm tm;

	*ret = '\0';
	if (localtime_r(&at, &tm) != NULL && strftime(ret, size, format, &tm) == 0)
		*ret = '\0';
}

const char *
difference_verb(const struct difference *d)
{
	if (d->was == NULL)
		return "created";
	if (d->is == NULL)
		return "removed";
	if (d->from != NULL && *d->from != '\0')
		return "renamed";
	return "changed";
}

static void
put_comma(const char **comma, FILE *f)
{
	fputs(*comma, f);
	*comma = ", ";
}

static void
print_content(const struct gov_place *place, const struct difference *d, const char **comma,
    FILE *f)
{
	size_t added, removed;

	if (S_ISLNK(gov_int(d->is, "mode"))) {
		put_comma(comma, f);
		fputs("-> ", f);
		path_print(gov_str(d->is, "content"), f);
		return;
	}
	if (difference_count(place, d, &added, &removed)) {
		if (added + removed == 0)
			return;
		put_comma(comma, f);
		if (added > 0)
			fprintf(f, "+%zu%s", added, removed > 0 ? " " : "");
		if (removed > 0)
			fprintf(f, "-%zu", removed);
		return;
	}
	if (d->is == NULL)
		return;
	put_comma(comma, f);
	if (d->was != NULL)
		fprintf(f, "%lld -> ", gov_int(d->was, "size"));
	fprintf(f, "%lld bytes", gov_int(d->is, "size"));
}

/* Scripts get an ACL in hexadecimal, which gov attr accepts. */
static void
print_attribute_value(const char *name, const char *value, FILE *f)
{
	uint8_t bytes[LIMIT_KEY_NAME];
	const struct slice acl = items_attribute_bytes(slice_str(value), bytes);
	const bool is_for_person = f == stdout && pager_is_terminal();

	if (is_for_person && acl_text_applies(slice_str(name), acl))
		acl_text_print(acl, !gov_is_remote(), f);
	else
		path_print(value, f);
}

static void
print_attributes(const struct difference *d, const char **comma, FILE *f)
{
	json_t *was = json_object_get(d->was, "attributes");
	json_t *is = json_object_get(d->is, "attributes"), *value;
	const char *name;

	json_object_foreach(is, name, value) {
		if (json_equal(json_object_get(was, name), value))
			continue;
		put_comma(comma, f);
		path_print(name, f);
		putc('=', f);
		print_attribute_value(name, gov_str(is, name), f);
	}
	json_object_foreach(was, name, value) {
		if (json_object_get(is, name) != NULL)
			continue;
		put_comma(comma, f);
		fputs("without ", f);
		path_print(name, f);
	}
}

void
difference_print(const struct gov_place *place, const struct difference *d, FILE *f)
{
	const char *comma = " ", *kind = difference_verb(d);
	long was = gov_int(d->was, "mode"), is = gov_int(d->is, "mode");

	path_print(d->path, f);
	if (S_ISDIR(d->is != NULL ? is : was))
		putc('/', f);
	if (strcmp(kind, "changed") != 0) {
		fprintf(f, " %s", kind);
		if (strcmp(kind, "renamed") == 0) {
			fputs(" from ", f);
			path_print(d->from, f);
			comma = ", ";
		}
	}
	if (difference_is_evicted(d)) {
		fputs(json_object_get(d->is, "hidden") == NULL ? " (details evicted)" :
		    " (cannot be shown: you may not read its old directory; preview as root)", f);
		return;
	}
	if (difference_in_content(d))
		print_content(place, d, &comma, f);
	if (d->was == NULL || d->is == NULL)
		return;
	if (was != is) {
		put_comma(&comma, f);
		fprintf(f, "mode %04lo -> %04lo", was & 07777, is & 07777);
	}
	if (gov_int(d->was, "uid") != gov_int(d->is, "uid") ||
	    gov_int(d->was, "gid") != gov_int(d->is, "gid")) {
		put_comma(&comma, f);
		fprintf(f, "owner %lld:%lld -> %lld:%lld", gov_int(d->was, "uid"),
		    gov_int(d->was, "gid"), gov_int(d->is, "uid"), gov_int(d->is, "gid"));
	}
	print_attributes(d, &comma, f);
	if (strcmp(comma, " ") == 0 && strcmp(kind, "changed") == 0)
		fputs(" touched", f);
}

json_t *
difference_json(const struct gov_place *place, const struct difference *d)
{
	json_t *o = json_object(), *from;
	size_t added, removed;
	char mode[8];

	gov_json_set_path(o, d->path);
	json_object_set_new(o, "what", json_string(difference_verb(d)));
	if (strcmp(difference_verb(d), "renamed") == 0) {
		from = json_object();
		gov_json_set_path(from, d->from);
		json_object_set(o, "from", json_object_get(from, "path"));
		json_decref(from);
	}
	if (difference_is_evicted(d)) {
		json_object_set_new(o, "evicted", json_true());
		json_object_set(o, "hidden", json_object_get(d->is, "hidden"));
		return o;
	}
	if (difference_in_content(d) && difference_count(place, d, &added, &removed)) {
		json_object_set_new(o, "added", json_integer((json_int_t)added));
		json_object_set_new(o, "removed", json_integer((json_int_t)removed));
	}
	json_object_set(o, "before", json_object_get(d->was, "at"));
	if (d->is != NULL) {
		snprintf(mode, sizeof(mode), "%04llo", gov_int(d->is, "mode") & 07777);
		json_object_set_new(o, "mode", json_string(mode));
		json_object_set(o, "uid", json_object_get(d->is, "uid"));
		json_object_set(o, "gid", json_object_get(d->is, "gid"));
		json_object_set(o, "size", json_object_get(d->is, "size"));
	}
	return o;
}
