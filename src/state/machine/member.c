/*
 * member.c: what the cluster's hosts know, and who they are (hosts/hosts.h), and what is
 * remembered of changes (past/past.h).
 *
 * No part of what users see, so no revision, except after a leap and when a host's
 * directory in nodes/ is deleted.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>

#include "hosts/history.h"
#include "hosts/hosts.h"
#include "machine/journal.h"
#include "machine/rules.h"
#include "machine/step.h"
#include "past/access.h"
#include "past/recorder.h"
#include "tree/reloaders.h"
#include "tree/schema.h"

static int
raise_level(struct machine_step *s)
{
	const bool is_recorded = step_level(s, LEVEL_HISTORY);

	if (s->c->size <= s->meta.level)
		return 0;
	if (s->meta.level < LEVEL_HISTORY && s->c->size >= LEVEL_HISTORY)
		past_begin(&s->meta, s->now_ns);
	if (s->meta.level < LEVEL_CLOCK)
		s->meta.clock_ns = s->meta.lived_ns = s->now_ns;
	s->meta.level = (uint32_t)s->c->size;
	s->meta_changed = true;
	if (is_recorded) /* otherwise, history would lack this revision */
		host_prune_all(s);
	return 0;
}

static int
change_member(struct machine_step *s, const char **ret_why)
{
	struct tree_member before;
	const bool was_member = tree_member_get(s->txn, s->c->node, &before);
	int err = hosts_change(s->txn, s->c, s->now_ns, s->lived_ns, ret_why);

	if (err == 0 && was_member && host_prune(s, before.name))
		host_prune_all(s); /* what earlier levels have left */
	return err;
}

/* The revision that it makes is the first one. */
static int
leap_to(struct machine_step *s)
{
	if (s->meta.level < LEVEL_LEAP || s->c->size < s->rev || s->c->size > LIMIT_REVISION)
		return -EINVAL;
	past_leap(s->txn, &s->meta, s->c->size, s->now_ns);
	s->rev = s->c->size;
	journal_leap(s);
	s->changed = true;
	return 0;
}

/* Nothing is kept for longer, so more makes no difference, and the sum has room. */
static int
live_through(struct machine_step *s)
{
	const uint64_t most = LIMIT_KEEP_DAYS_MAX * UINT64_C(86400000000000);

	if (s->meta.level < LEVEL_CLOCK)
		return 0;
	s->meta.lived_ns += s->c->size < most ? s->c->size : most;
	s->meta_changed = true;
	return 0;
}

/* A deleted file's directory may have been renamed since, or replaced by one with rules. */
static bool
is_history_protected(struct machine_step *s, uint64_t file)
{
	char bytes[LIMIT_PATH];
	struct slice path;
	struct attr a;
	uint64_t dir;

	if (tree_node_get(s->txn, file, &a))
		return rules_protect(s, file);
	return past_last_place(s->txn, file, bytes, &path, &dir) &&
	    (rules_protect(s, dir) || rules_protect_path(s, path));
}

/* Erasing history takes away a rollback.  Root must be able to erase a secret at any time. */
static bool
rules_refuse_forget(struct machine_step *s)
{
	if (!step_level(s, LEVEL_RULED_HISTORY) || s->c->stamp.privileged)
		return false;
	for (size_t i = 0; past_forgotten_file(s->c, i) != 0; i++) {
		if (is_history_protected(s, past_forgotten_file(s->c, i)))
			return true;
	}
	return false;
}

/* The stamp's message names the path.  The later commands of one request have no message. */
static void
log_forget(struct machine_step *s)
{
	char by[LIMIT_USER + 1], what[HISTORY_WHAT];

	if (!step_level(s, LEVEL_RULED_HISTORY) || past_forgotten_file(s->c, 0) == 0 ||
	    s->c->stamp.author.message.len == 0)
		return;
	step_person(s, by);
	snprintf(what, sizeof(what), "%s has erased history with gov forget", by);
	history_add(s->txn, s->now_ns, &s->c->stamp, "", what);
}

int
member_change(struct machine_step *s)
{
	const char *why = NULL;
	int err;

	switch (s->c->kind) {
	case COMMAND_level:
		return raise_level(s);
	case COMMAND_leap:
		return leap_to(s);
	case COMMAND_live:
		return live_through(s);
	case COMMAND_note:
	case COMMAND_tag:
	case COMMAND_forget:
	case COMMAND_forget_files:
		if (rules_refuse_forget(s))
			return step_refuse(s, -EPERM, "the file is frozen or needs approval; ask "
			    "root to erase its history");
		err = past_change(s->txn, s->c, &s->meta, &why);
		if (err == 0)
			log_forget(s);
		if (err == 0 && command_object(s->c->kind) == ON_PAST && step_level(s, LEVEL_SCRUB))
			schema_put_number(s->txn, FAMILY_FORGETS, 0, 0,
			    schema_get_number(s->txn, FAMILY_FORGETS, 0, 0) + 1);
		for (size_t i = 0; err == 0 && past_forgotten_file(s->c, i) != 0; i++)
			journal_forget(s, past_forgotten_file(s->c, i));
		if (err == 0 && command_object(s->c->kind) == ON_PAST)
			tree_reloaders_erase_messages(s->txn);
		s->meta_changed = true;
		break;
	case COMMAND_member:
		err = change_member(s, &why);
		break;
	default:
		err = hosts_change(s->txn, s->c, s->now_ns, s->lived_ns, &why);
		break;
	}
	return err == 0 || why == NULL ? err : step_refuse(s, err, why);
}
