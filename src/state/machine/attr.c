/*
 * attr.c: mode, owner, times, extended attributes.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <unistd.h>

#include "command/attributes.h"
#include "command/deal.h"
#include "machine/acl.h"
#include "machine/keys.h"
#include "machine/life.h"
#include "machine/machine.h"
#include "machine/rules.h"
#include "machine/step.h"
#include "past/recorder.h"
#include "tree/permission.h"

enum {
	TIMES_GIVEN = SETATTR_ATIME | SETATTR_MTIME,
	TIMES_NOW = SETATTR_ATIME_NOW | SETATTR_MTIME_NOW,
};

static int set_owner(struct machine_step *, const struct attr *old, struct attr *now);
static int set_mode(struct machine_step *, const struct attr *old, struct attr *now);
static int set_times(struct machine_step *, const struct attr *old, struct attr *now);
static bool same_owner(const struct attr *, const struct attr *);
static int xattr_node(struct machine_step *, struct attr *ret);
static bool is_gov_xattr(const struct machine_step *, struct slice name);
static int gov_node(struct machine_step *, const struct attr *);
static bool gov_value_valid(const struct machine_step *);
static bool deliver_valid(struct slice value, const struct attr *);
static bool has_dots(struct slice path);
static unsigned xattr_count(struct machine_step *, uint64_t ino);

struct change *
attr_commit(struct machine_step *s, const struct attr *old, struct attr *now)
{
	struct change *ch = step_change(s, CHANGE_ATTR);

	now->ctime_ns = step_ctime(s, old);
	now->attr_rev = s->rev;
	step_name_of(s, old->ino, ch);
	tree_node_put(s->txn, now);
	ch->node = old->ino;
	ch->old = *old;
	ch->attr = *now;
	(void)step_answer(s, now);
	return ch;
}

int
attr_set(struct machine_step *s)
{
	const struct command *c = s->c;
	struct attr old, now;
	struct change *ch;
	bool times;
	int err;

	if (!tree_node_get(s->txn, c->node, &old))
		return step_refuse(s, -ENOENT, "the file has been removed");
	now = old;
	err = set_owner(s, &old, &now);
	if (err == 0)
		err = set_mode(s, &old, &now);
	if (err == 0)
		err = set_times(s, &old, &now);
	if (err != 0)
		return err;
	times = old.atime_ns != now.atime_ns || old.mtime_ns != now.mtime_ns;
	if (!times && old.mode == now.mode && same_owner(&old, &now))
		return step_answer(s, &old);
	if (old.mode != now.mode)
		acl_follow_mode(s, &now);
	ch = attr_commit(s, &old, &now);
	ch->times_only = old.mode == now.mode && same_owner(&old, &now);
	ch->atime_set = c->flags & (SETATTR_ATIME | SETATTR_ATIME_NOW);
	ch->mtime_set = c->flags & (SETATTR_MTIME | SETATTR_MTIME_NOW);
	return 0;
}

/* chown(2): root gives away; an owner may choose among his groups. */
static int
set_owner(struct machine_step *s, const struct attr *old, struct attr *now)
{
	const struct command *c = s->c;
	const struct stamp *st = &c->stamp;

	if ((c->flags & SETATTR_UID) && !st->privileged &&
	    (st->uid != old->uid || c->uid != old->uid))
		return step_refuse(s, -EPERM, "only root can change the owner of a file");
	if ((c->flags & SETATTR_GID) && !st->privileged &&
	    (st->uid != old->uid ||
	    (c->gid != old->gid && !step_in_group(st, c->gid))))
		return step_refuse(s, -EPERM,
		    "only root can change the file's group, or the owner if a member of the new "
		    "group");
	if (c->flags & SETATTR_UID)
		now->uid = c->uid;
	if (c->flags & SETATTR_GID)
		now->gid = c->gid;
	if (!same_owner(old, now) && !S_ISDIR(old->mode))
		now->mode = step_drop_privileges(s, old);
	return 0;
}

static int
set_mode(struct machine_step *s, const struct attr *old, struct attr *now)
{
	const struct command *c = s->c;

	if (!(c->flags & SETATTR_MODE))
		return 0;
	if (!step_owner(&c->stamp, old))
		return step_refuse(s, -EPERM, "only the owner or root can change the file mode");
	if (S_ISLNK(old->mode))
		return step_refuse(s, -EOPNOTSUPP, "cannot change the mode of a symbolic link");
	now->mode = (old->mode & S_IFMT) | (c->mode & 07777);
	if (!c->stamp.privileged && !step_in_group(&c->stamp, now->gid))
		now->mode &= ~(uint32_t)S_ISGID;
	return 0;
}

/* utimensat(2): who may write may set both to now; the rest is the owner's. */
static int
set_times(struct machine_step *s, const struct attr *old, struct attr *now)
{
	const struct command *c = s->c;
	uint32_t asked = c->flags & (TIMES_GIVEN | TIMES_NOW);

	if (asked == 0)
		return 0;
	if (asked == TIMES_NOW) {
		if (!step_owner(&c->stamp, old) &&
		    tree_access(s->txn, old, &c->stamp, W_OK) != 0)
			return step_refuse(s, -EACCES,
			    "the file's mode does not allow writing");
	} else if (!step_owner(&c->stamp, old)) {
		return step_refuse(s, -EPERM,
		    "only the owner or root can set the file's timestamps");
	}
	if (asked & SETATTR_ATIME_NOW)
		now->atime_ns = s->now_ns;
	else if (asked & SETATTR_ATIME)
		now->atime_ns = c->atime_ns;
	if (asked & SETATTR_MTIME_NOW)
		now->mtime_ns = s->now_ns;
	else if (asked & SETATTR_MTIME)
		now->mtime_ns = c->mtime_ns;
	return 0;
}

static bool
same_owner(const struct attr *a, const struct attr *b)
{
	return a->uid == b->uid && a->gid == b->gid;
}

int
attr_may_add_xattr(struct machine_step *s, uint64_t ino)
{
	if (xattr_count(s, ino) >= LIMIT_XATTRS)
		return step_refuse(s, -ENOSPC,
		    "the file has too many attributes; remove an extended attribute with 'setfattr "
		    "-x NAME'");
	return 0;
}

int
attr_xattr_set(struct machine_step *s)
{
	const struct command *c = s->c;
	struct attr old, now;
	struct slice value;
	uint64_t before, after;
	bool exists;
	int err;

	if (acl_is_meant(s))
		return acl_change(s);
	err = xattr_node(s, &old);
	if (err == 0 && slice_eq(c->name, slice_str("gov.lifetime")))
		return life_set(s, &old);
	if (err != 0)
		return err;
	if (slice_eq(c->name, slice_str(KEY_COUNTERS_XATTR)))
		return key_set_counters(s, &old);
	exists = tree_xattr_get(s->txn, old.ino, c->name, &value);
	if (exists && (c->flags & XATTR_FLAG_CREATE))
		return step_refuse(s, -EEXIST, "the extended attribute already exists");
	if (!exists && (c->flags & XATTR_FLAG_REPLACE))
		return step_refuse(s, -ENODATA, "the extended attribute does not exist");
	if (c->data.len > key_xattr_limit(c->name, s->meta.level))
		return step_refuse(s, -E2BIG, "the extended attribute value is too long (limit: "
		    "4096 bytes)");
	if (exists && slice_eq(value, c->data))
		return step_answer(s, &old);
	err = exists ? 0 : attr_may_add_xattr(s, old.ino);
	if (err != 0)
		return err;
	if (slice_eq(c->name, slice_str("gov.deliver")) && !deliver_valid(c->data, &old))
		return step_refuse(s, -EINVAL,
		    "gov.deliver can be set only on a directory, to rename or write");
	if (!gov_value_valid(s))
		return step_refuse(s, -EINVAL, "invalid value: gov.guard takes a path from the "
		    "mount root (/locks/db), gov.lock_delay a duration up to 60s, and gov.keep a "
		    "retention (30d, 100 versions, 64M, 0 or off)");
	before = exists ? tree_xattr_bytes(c->name, value) : 0;
	after = tree_xattr_bytes(c->name, c->data);
	err = step_bytes(s, before, after);
	if (err != 0)
		return err;
	s->meta.bytes += after - before;
	tree_xattr_put(s->txn, old.ino, c->name, c->data);
	if (!exists && slice_eq(c->name, slice_str("gov.guard")))
		step_count_guard(s, old.ino, 1);
	if (rules_is_one(s, c->name))
		tree_ruled_note(s->txn, old.ino);
	now = old;
	attr_commit(s, &old, &now);
	return 0;
}

int
attr_xattr_remove(struct machine_step *s)
{
	const struct command *c = s->c;
	struct attr old, now;
	struct slice value;
	int err;

	if (acl_is_meant(s))
		return acl_change(s);
	err = xattr_node(s, &old);
	if (err == 0 && slice_eq(c->name, slice_str("gov.lifetime")))
		return life_set(s, &old);
	if (err != 0)
		return err;
	if (!tree_xattr_get(s->txn, old.ino, c->name, &value))
		return step_refuse(s, -ENODATA, "the extended attribute does not exist");
	if (slice_eq(c->name, slice_str("gov.guard")))
		step_count_guard(s, old.ino, -1);
	s->meta.bytes -= tree_xattr_bytes(c->name, value);
	tree_xattr_del(s->txn, old.ino, c->name);
	if (rules_is_one(s, c->name))
		tree_ruled_note(s->txn, old.ino);
	now = old;
	attr_commit(s, &old, &now);
	return 0;
}

/* The node of an attribute that the caller may change; xattr(7). */
static int
xattr_node(struct machine_step *s, struct attr *ret)
{
	const struct command *c = s->c;

	if (!tree_node_get(s->txn, c->node, ret))
		return step_refuse(s, -ENOENT, "the file has been removed");
	if (is_gov_xattr(s, c->name))
		return gov_node(s, ret);
	if (rules_is_one(s, c->name)) {
		int err = gov_node(s, ret);

		return err != 0 ? err : rules_may_change(s, ret);
	}
	if (rule_of(c->name) != N_RULES)
		return step_refuse(s, -EOPNOTSUPP,
		    "rules are not available until all hosts run a release that supports them");
	if (slice_eq(c->name, slice_str("gov.keep")))
		return step_refuse(s, -EOPNOTSUPP,
		    "history is not available until all hosts run a release that supports it");
	if (slice_eq(c->name, slice_str("gov.deliver")))
		return step_refuse(s, -EOPNOTSUPP,
		    "gov.deliver is not available until all hosts run a release that supports it");
	if (!slice_begins(c->name, "user."))
		return step_refuse(s, -EOPNOTSUPP,
		    "the attribute is unknown or read-only; use gov.check, gov.approve, "
		    "gov.freeze, gov.keep, gov.lifetime, gov.guard, gov.lock_delay, gov.deliver "
		    "or user.NAME");
	if (c->name.len == strlen("user."))
		return step_refuse(s, -EINVAL, "the extended attribute needs a name after 'user.'");
	if (!S_ISREG(ret->mode) && !S_ISDIR(ret->mode))
		return step_refuse(s, -EPERM,
		    "only regular files and directories can have extended attributes");
	if (S_ISDIR(ret->mode) && (ret->mode & S_ISVTX) &&
	    !step_owner(&c->stamp, ret))
		return step_refuse(s, -EPERM,
		    "only the owner or root can set attributes on a sticky directory");
	if (tree_access(s->txn, ret, &c->stamp, W_OK) != 0)
		return step_refuse(s, -EACCES,
		    "the file's mode does not allow writing");
	return 0;
}

/* What can be set of those that govfs gives a meaning, by all hosts alike. */
static bool
is_gov_xattr(const struct machine_step *s, struct slice name)
{
	const struct attribute *a = attribute_find(name);

	return a != NULL && a->kind == ATTRIBUTE_SETTING && step_level(s, a->level);
}

/* A restore needs these.  The other lifetimes need a holder, which a link cannot have. */
static bool
sets_link_lifetime(const struct machine_step *s)
{
	const struct command *c = s->c;

	if (!step_level(s, LEVEL_LINK_LIFETIME) || !slice_eq(c->name, slice_str("gov.lifetime")))
		return false;
	return slice_eq(c->data, slice_str("forever")) || slice_begins(c->data, "ttl=");
}

static int
gov_node(struct machine_step *s, const struct attr *a)
{
	if (!S_ISREG(a->mode) && !S_ISDIR(a->mode) && !sets_link_lifetime(s))
		return step_refuse(s, -EPERM,
		    "only regular files and directories can have extended attributes");
	if (!step_owner(&s->c->stamp, a))
		return step_refuse(s, -EPERM,
		    "only the owner or root can set gov.* attributes");
	return 0;
}

static bool
gov_value_valid(const struct machine_step *s)
{
	const struct command *c = s->c;
	uint64_t ms;

	if (slice_eq(c->name, slice_str("gov.guard")))
		return c->data.len != 0 && c->data.len < LIMIT_PATH &&
		    memchr(c->data.ptr, '\0', c->data.len) == NULL &&
		    !(step_level(s, LEVEL_DEEP) && has_dots(c->data));
	if (slice_eq(c->name, slice_str("gov.lock_delay")))
		return step_duration(s, c->data, &ms) &&
		    ms <= LIMIT_LOCK_DELAY_MS;
	if (slice_eq(c->name, slice_str("gov.keep")))
		return past_keep_valid(c->data, s->meta.level);
	return true;
}

static bool
deliver_valid(struct slice value, const struct attr *node)
{
	return S_ISDIR(node->mode) &&
	    (slice_eq(value, slice_str("rename")) || slice_eq(value, slice_str("write")));
}

/* No name in the tree is `.' or `..': whoever wrote that would be told ESTALE by a
 * guard that nobody can hold. */
static bool
has_dots(struct slice path)
{
	struct slice name;

	do
		name = path_next(&path);
	while (name.len > 0 && !slice_eq(name, slice_str(".")) &&
	    !slice_eq(name, slice_str("..")));
	return name.len > 0;
}

static unsigned
xattr_count(struct machine_step *s, uint64_t ino)
{
	struct slice name = SLICE_EMPTY, value;
	char copy[LIMIT_XATTR_NAME];
	unsigned n = 0;

	while (tree_xattr_next(s->txn, ino, name, &name, &value)) {
		name = slice_copy(copy, name);
		n++;
	}
	return n;
}
