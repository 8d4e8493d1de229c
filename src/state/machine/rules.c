/*
 * rules.c: directories get rules, and changes meet them: approval, and frozen times.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/line.h"
#include "hosts/history.h"
#include "machine/machine.h"
#include "machine/rules.h"
#include "tree/approvers.h"
#include "tree/freezes.h"

/* An editor makes a dozen changes of one: they are told once. */
#define GLASS_AGAIN_NS (UINT64_C(60) * 1000000000)

bool
rules_is_one(const struct machine_step *s, struct slice xattr)
{
	return step_level(s, LEVEL_RULES) && rule_of(xattr) != N_RULES;
}

int
rules_may_change(struct machine_step *s, const struct attr *dir)
{
	const struct command *c = s->c;
	const char *mistake;

	if (!S_ISDIR(dir->mode) || dir->ino == TREE_ROOT)
		return step_refuse(s, -EINVAL, "rules can be set only on directories, and not on "
		    "the root directory, which also holds locks and heartbeat files");
	if (!tree_host_may_rule(s->txn, c->stamp.host))
		return step_refuse(s, -EACCES, "this host may not change rules; on an unrestricted "
		    "host, use 'gov member allow' to grant it the path " RULES_PLACE);
	if (c->kind != COMMAND_setxattr)
		return 0;
	mistake = rule_mistake(rule_of(c->name), c->data);
	if (mistake != NULL)
		return step_refuse(s, -EINVAL, mistake);
	if (!step_level(s, LEVEL_TEAM_RULES) && rule_is_extended(rule_of(c->name), c->data))
		return step_refuse(s, -EINVAL, "this rule syntax is not available until all hosts "
		    "run a release that supports it");
	if (!tree_is_ruled(s->txn, dir->ino) &&
	    tree_n_ruled(s->txn) >= LIMIT_RULED / (c->stamp.privileged ? 1 : 2))
		return step_refuse(s, -ENOSPC, "too many directories have rules; set the rule on a "
		    "common parent directory instead");
	return 0;
}

static int
judge_proposed(struct machine_step *s, const struct ruled *ruled, const struct ruling *r)
{
	struct proposing *p = s->proposing;
	struct slice value;

	if (r->needs > p->needs) {
		p->needs = r->needs;
		p->dir = r->dir;
	}
	p->frozen = p->frozen || r->frozen;
	p->glass_denied |= ruling_refusal(r, &s->c->stamp) == REFUSAL_break_glass_denied;
	for (unsigned i = 0; p->reviewer != NULL && i < ruled->n; i++) {
		const struct tree_user reviewer = tree_user_of(p->reviewer);

		if (tree_rule(s->txn, ruled->dirs[i], RULE_APPROVE, &value) &&
		    !tree_may_approve(s->txn, ruled->dirs[i], &reviewer))
			return step_refuse(s, -EACCES, RULES_NO_REVIEWER);
	}
	return 0;
}

int
rules_meet(struct machine_step *s)
{
	const struct command *c = s->c;
	enum command_object object = command_object(c->kind);
	struct ruled ruled;
	struct ruling r;
	enum refusal refusal;

	if ((object != ON_NODE && object != ON_NAME) || !step_level(s, LEVEL_RULES) ||
	    tree_n_ruled(s->txn) == 0)
		return 0;
	/* Opening what exists is no change; and rules are their directory's owner's. */
	if ((c->kind == COMMAND_create && tree_name_ino(s->txn, c->dir, c->name) != 0) ||
	    (object == ON_NODE && (command_fields(c->kind) & F_NAME) && rules_is_one(s, c->name)))
		return 0;
	tree_ruled_by(s->txn, c, &ruled);
	tree_ruling(s->txn, &ruled, &c->stamp, s->now_ns, &r);
	if (s->proposing != NULL)
		return judge_proposed(s, &ruled, &r);
	refusal = ruling_refusal(&r, &c->stamp);
	if (refusal != REFUSAL_NONE)
		return step_refuse_as(s, refusal, NULL);
	if (r.needs != 0 || r.frozen)
		s->glass = r.needs != 0 ? r.dir : ruled.dirs[0];
	return 0;
}

bool
rules_protect(struct machine_step *s, uint64_t node)
{
	struct ruled ruled = {0};
	struct tree_freeze f;
	struct ruling r;

	if (tree_freezes(s->txn) != 0 && tree_frozen(s->txn, node, s->now_ns, &f))
		return true;
	if (tree_is_ruled(s->txn, node))
		tree_ruled_in(s->txn, node, &ruled);
	tree_ruled_above(s->txn, node, &ruled);
	tree_ruling(s->txn, &ruled, &s->c->stamp, s->now_ns, &r);
	return ruling_refusal(&r, &s->c->stamp) != REFUSAL_NONE;
}

bool
rules_protect_path(struct machine_step *s, struct slice path)
{
	uint64_t node = TREE_ROOT, next;

	while (path.len != 0 && (next = tree_name_ino(s->txn, node, path_next(&path))) != 0)
		node = next;
	return rules_protect(s, node);
}

void
rules_tell_glass(struct machine_step *s)
{
	const struct stamp *st = &s->c->stamp;
	const size_t skip = strlen(RULES_GLASS);
	struct tree_glass now = {.at_ns = s->now_ns}, last;
	char by[LIMIT_USER + 1], bytes[80], text[LIMIT_MESSAGE + 256];
	struct slice path = slice_str("...");

	step_person(s, by);
	(void)tree_node_path(s->txn, s->glass, bytes, sizeof(bytes), &path);
	snprintf(text, sizeof(text), "%s has broken the glass at /%.*s: %.*s", by, (int)path.len,
	    (const char *)path.ptr, (int)(st->author.message.len - skip),
	    (const char *)st->author.message.ptr + skip);
	now.text[line_clean(slice_str(text), now.text, sizeof(now.text) - 1)] = '\0';
	if (tree_glass_get(s->txn, &last) && strcmp(last.text, now.text) == 0 &&
	    now.at_ns < last.at_ns + GLASS_AGAIN_NS)
		return;
	tree_glass_put(s->txn, &now);
	/* The text has the message already. */
	history_add(s->txn, s->now_ns, &(const struct stamp){.host = st->host}, "", now.text);
}
