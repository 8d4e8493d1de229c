/*
 * restore_link.c: finds out whether "gov restore LINK/" means the link or its target.
 *
 * govfsd decides that (past/undo_link.c).  This file repeats its rules for the cases that govfsd
 * cannot judge: the link is absolute, or leaves its tree.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "actions/restore.h"

enum { RELINKS_MAX = 1000 }; /* versions of a link that are compared */

struct link_operand {
	const struct restore_how *how;
	const char *given;
	struct gov_place link, target;
	bool is_same_tree; /* otherwise their revisions cannot be compared */
	bool means_link;   /* the result */
};

/* The reply to "get" at a revision; 0: now. */
static json_t *
ask_entry(const struct gov_place *place, uint64_t rev, bool follow)
{
	json_t *request = json_pack("{s:s, s:b, s:b, s:o*}", "request", "get", "content", false,
	    "follow", follow, "at", rev != 0 ? json_integer((json_int_t)rev) : NULL);

	gov_json_set_path(request, place->rel);
	return gov_call(place, request);
}

/* The link's target at a revision, without the slash that completion adds.  The caller frees it. */
static char *
link_text(const struct gov_place *link, uint64_t rev)
{
	json_t *reply = ask_entry(link, rev, false);
	char *text = gov_json_path(reply, "symlink");

	for (size_t len = strlen(text); len > 1 && text[len - 1] == '/'; len--)
		text[len - 1] = '\0';
	json_decref(reply);
	return text;
}

/* Deployments often create the link again with the same target, which is no difference. */
static bool
link_differs(const struct gov_place *link, uint64_t rev)
{
	char *then = link_text(link, rev), *now = link_text(link, 0);
	const bool differs = strcmp(then, now) != 0;

	free(then);
	free(now);
	return differs;
}

/* When the link that existed at a revision was created. */
static uint64_t
link_created(const struct gov_place *link, uint64_t rev)
{
	json_t *reply = ask_entry(link, rev, false);
	const uint64_t created = (uint64_t)gov_int(reply, "rev");

	json_decref(reply);
	return created;
}

/* The revision before the link was created in `created', and before any removal that made room. */
static uint64_t
before_creation(const struct gov_place *link, uint64_t created)
{
	json_t *removal;
	uint64_t rev;

	if (restore_mode_at(link, link->rel, created - 1) != 0)
		return created - 1;
	removal = restore_ask_change(link, created - 1);
	rev = (uint64_t)gov_int(removal, "rev");
	json_decref(removal);
	return rev != 0 ? rev - 1 : 0;
}

/* Has the link only been created again, with its present target, after that revision? */
static bool
was_only_recreated(const struct gov_place *link, uint64_t since)
{
	uint64_t rev = restore_previous_rev(link, false);

	for (unsigned i = 0; i < RELINKS_MAX && rev != 0 && !link_differs(link, rev); i++) {
		rev = link_created(link, rev);
		if (rev < since)
			return restore_mode_at(link, link->rel, since) == 0 ||
			    !link_differs(link, since);
		rev = before_creation(link, rev);
	}
	return false;
}

/* After a deployment that ran twice, an undo would succeed and leave the bad release live. */
static int
refuse_repeated_switch(const struct link_operand *o)
{
	const uint64_t rev = restore_previous_rev(&o->link, o->how->commit.content_only);

	if (rev == 0 || link_differs(&o->link, rev))
		return EXIT_OK;
	if (link_created(&o->link, rev) == link_created(&o->link, 0))
		return EXIT_OK; /* the undo of chown -h */
	return gov_fail("%s: the link's last change kept its target, so an undo would not switch "
	    "it; choose a revision from 'gov log %s', and add --to", o->given,
	    gov_place_path(&o->link));
}

/* In a chain of links, a later one may be the one that was switched. */
static int
refuse_switched_chain(const struct link_operand *o, uint64_t rev)
{
	json_t *then = ask_entry(&o->link, rev, true);
	char *path = gov_json_path(then, "path");
	int code = EXIT_OK;

	if (gov_refusal(then) == REFUSAL_NONE && strcmp(path, o->target.rel) != 0)
		code = gov_fail("%s: this link leads through another link, which was switched from "
		    "%s; restore that link, or %s", o->given, path, gov_place_path(&o->target));
	free(path);
	json_decref(then);
	return code;
}

static int
choose_at_revision(struct link_operand *o)
{
	uint64_t rev;
	int code;

	if (!o->is_same_tree) {
		const bool was_switched = restore_previous_rev(&o->link, true) != 0;

		return !was_switched ? EXIT_OK : gov_fail("%s: the link and its target are in "
		    "different clusters, so --to is ambiguous; omit the slash to restore the link, "
		    "or name %s", o->given, gov_place_path(&o->target));
	}
	code = gov_revision_of(&o->link, o->link.rel, o->how->to, &rev);
	if (code != EXIT_OK)
		return code;
	o->means_link = link_differs(&o->link, rev);
	return o->means_link ? EXIT_OK : refuse_switched_chain(o, rev);
}

/* When the place last changed: a revision or, across trees, a time.  0: unknown. */
static uint64_t
changed_at(const struct link_operand *o, const struct gov_place *place)
{
	json_t *reply = restore_ask_previous(place, place->rel, o->how->commit.content_only);
	uint64_t at = (uint64_t)gov_int(reply, "last");

	json_decref(reply);
	if (at != 0 && o->is_same_tree)
		return at;
	reply = restore_ask_change(place, at);
	at = (uint64_t)gov_int(reply, o->is_same_tree ? "rev" : "time_ns");
	json_decref(reply);
	return at;
}

/* False: govfsd has not decided, or resolves the link differently than this process does. */
static bool
ask_daemon(struct link_operand *o, int *ret_code)
{
	json_t *request, *reply;
	enum refusal refusal;
	uint64_t to = 0;
	bool is_decided;
	char *path;

	if (o->how->to != NULL &&
	    (*ret_code = gov_revision_of(&o->link, o->link.rel, o->how->to, &to)) != EXIT_OK)
		return true;
	request = json_pack("{s:s, s:b, s:b, s:o*}", "request", "previous", "follow", true,
	    "content_only", o->how->commit.content_only,
	    "to", to != 0 ? json_integer((json_int_t)to) : NULL);
	gov_json_set_path(request, o->link.rel);
	reply = submit_request(&o->link, request);
	refusal = gov_refusal(reply);
	path = gov_json_path(reply, "path");
	o->means_link = strcmp(path, o->link.rel) == 0;
	is_decided = reply == NULL || o->means_link || strcmp(path, o->target.rel) == 0;
	if (is_decided && refusal != REFUSAL_NONE)
		*ret_code = restore_fail_choice(o->how, &o->link, o->given, reply);
	free(path);
	json_decref(reply);
	return is_decided;
}

static int
choose_changed(struct link_operand *o)
{
	uint64_t target_at;

	if (o->how->to != NULL)
		return choose_at_revision(o);
	target_at = changed_at(o, &o->target);
	o->means_link = changed_at(o, &o->link) >= target_at;
	if (o->means_link && o->is_same_tree && target_at != 0)
		o->means_link = !was_only_recreated(&o->link, target_at);
	return o->means_link || !o->is_same_tree ? EXIT_OK : refuse_switched_chain(o, target_at);
}

static int
choose_operand(struct link_operand *o, bool has_target)
{
	int err, code = EXIT_OK;
	uint64_t now;

	if (has_target) {
		err = gov_sync(&o->target, &now);
		if (err != 0)
			return gov_fail_barrier(o->given, err);
		o->is_same_tree = strcmp(o->link.control, o->target.control) == 0;
		if (o->is_same_tree && ask_daemon(o, &code))
			return code;
		code = choose_changed(o);
	}
	return code == EXIT_OK && o->means_link && o->how->to == NULL ?
	    refuse_repeated_switch(o) : code;
}

int
restore_find_changed(const struct gov_args *args, const struct restore_how *how, const char *path,
    struct gov_place *ret)
{
	struct link_operand o = {how, .given = path};
	int found, code;
	uint64_t now;

	if (how->absent || !gov_has_slash(path))
		return restore_find(args, path, ret);
	if (!gov_find(args, path, &o.link) || !gov_follow_directory(args, path, &o.link))
		return EXIT_FAILED;
	(void)gov_sync(&o.link, &now); /* the later barriers report a failure */
	found = gov_link_target(args, &o.link, &o.target);
	o.means_link = found == -EXDEV || found == -ELOOP;
	code = choose_operand(&o, found > 0);
	gov_place_fini(&o.target);
	if (code == EXIT_OK && o.means_link) {
		*ret = o.link;
		return EXIT_OK;
	}
	gov_place_fini(&o.link);
	return code != EXIT_OK ? code : restore_find(args, path, ret);
}
