/*
 * restore_report.c: tells the user which change a restore undid, and which paths it changed.
 */
#include "config.h"

#include <sys/stat.h>

#include <inttypes.h>

#include "actions/actions.h"
#include "actions/difference.h"
#include "actions/restore.h"
#include "base/json.h"

enum { LISTED_MAX = 20 }; /* paths per operand */

json_t *
restore_ask_change(const struct gov_place *place, uint64_t rev)
{
	json_t *request = json_pack("{s:s, s:i, s:i, s:I, s:b}", "request", "log", "limit", 1,
	    "names", 1, "rev", (json_int_t)rev, "all", true);
	json_t *reply, *change;

	gov_json_set_path(request, place->rel);
	reply = gov_call(place, request);
	change = json_incref(json_array_get(json_object_get(reply, "changes"), 0));
	json_decref(reply);
	return change;
}

void
restore_note_change(const char *operand, const char *words, const json_t *change)
{
	const char *program = gov_str(change, "program"), *message = gov_str(change, "message");
	char when[40], user[128];

	change_time(change, "%F %T", when, sizeof(when));
	change_user(change, user, sizeof(user));
	gov_note("%s%srevision %lld (%s, %s on %s%s%s)%s%s", operand, words, gov_int(change, "rev"),
	    when, user, gov_str(change, "host"), *program != '\0' ? ", " : "", program,
	    *message != '\0' ? ": " : "", message);
}

static void
report_undone(const struct restored *r, json_t *report)
{
	json_t *change = restore_ask_change(r->place, r->undone != 0 ? r->undone : r->first - 1);
	json_t *undone;

	/* The caller may be allowed to restore a file, but not to read its directory's log. */
	if ((uint64_t)gov_int(change, "rev") <= r->to) {
		if (r->to != 0)
			gov_note("%s: undid the changes after revision %" PRIu64, r->operand,
			    r->to);
		json_decref(change);
		return;
	}
	restore_note_change(r->operand,
	    r->undone != 0 ? ": undid the change in " : ": undid the changes up to ", change);
	undone = changes_head_json(change);
	json_set_text(undone, "program", gov_str(change, "program"));
	json_object_set_new(report, "undone", undone);
	json_decref(change);
}

bool
restore_is_only_parent(const struct difference *d)
{
	static const char *const keys[] = {"node", "mode", "uid", "gid", "attributes"};

	if (!S_ISDIR(gov_int(d->is, "mode")) || d->from != NULL)
		return false;
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		const json_t *was = json_object_get(d->was, keys[i]);
		const json_t *is = json_object_get(d->is, keys[i]);

		if (was != is && !json_equal(was, is))
			return false;
	}
	return true;
}

static void
list_path(json_t *list, const char *what, const char *path)
{
	json_t *one = json_pack("{s:s}", "what", what);

	gov_json_set_path(one, path);
	json_array_append_new(list, one);
}

static size_t
list_paths(const struct differences *d, json_t *list)
{
	size_t n = 0;

	for (size_t i = 0; i < d->n; i++) {
		if (!restore_is_only_parent(&d->at[i]) && ++n <= LISTED_MAX)
			list_path(list, difference_verb(&d->at[i]), d->at[i].path);
	}
	return n;
}

json_t *
restore_report(const struct restored *r)
{
	json_t *report = json_object(), *list, *one;
	struct differences d = {0};
	size_t i, n;

	if (r->last != 0 && !r->is_copy &&
	    !compare_revisions(r->place, r->first - 1, r->last, r->place->rel, &d)) {
		gov_note("%s: restored, but the changed paths cannot be listed", r->operand);
		return report;
	}
	list = json_array();
	if (r->is_copy)
		list_path(list, "changed", r->place->rel);
	n = r->is_copy ? 1 : list_paths(&d, list);
	differences_fini(&d);
	if (n != 0 && r->first != 0)
		report_undone(r, report);
	json_array_foreach(list, i, one)
		gov_note("  %s %s", gov_str(one, "what"), gov_str(one, "path"));
	if (n > LISTED_MAX)
		gov_note("  and %zu more; run 'gov diff %" PRIu64 " %" PRIu64 " %s' to see all",
		    n - LISTED_MAX, r->first - 1, r->last, gov_place_path(r->place));
	json_object_set_new(report, "changes", list);
	json_set_number(report, "n", n);
	return report;
}
