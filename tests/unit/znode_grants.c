/*
 * znode_grants.c: who can read and write a znode, compared with the feature level before
 * LEVEL_ZNODE_GRANTS, after every short sequence of requests.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>

#include "base/clock.h"
#include "base/posix_acl.h"
#include "command/deal.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/permission.h"

enum { SESSION = 7, STEPS = 4, OWNER = 4000, MEMBER, STRANGER, N_USERS = 3 };
enum request { OPEN, PROTECT, HIDE, SET_DATA, ADD_CHILD, N_REQUESTS };
enum { N_ACLS = HIDE + 1 };
enum { READ = 1, WRITE = 2, LIST = 4, ADD = 8 };

static const char *const acls[N_ACLS] = {"", "protected", "private"};
static const char *const request_names[] = {"open", "protect", "hide", "set", "child"};

static const struct team {
	const char *name;
	uint32_t mode, default_mode; /* default_mode 0: no ACLs */
	bool may_write;
} teams[] = {
    {"no grant", 0755, 0, false},
    {"a read grant", 0750, 0750, false},
    {"a write grant", 0770, 0770, true},
    {"a public write grant", 0775, 0775, true},
    {"a closed default ACL in an open directory", 0775, 0770, true},
    {"a directory that others can only search", 0771, 0771, true},
};

struct sequence {
	bool has_accounts, has_data;
	enum request requests[1 + STEPS]; /* the first is the ACL of the new znode */
};

struct result {
	int err;
	unsigned access[N_USERS];
};

struct machine {
	struct store *store;
	struct store_txn *txn;
	uint64_t seq, next_ino;
};

static int
run(struct machine *m, struct command c, uint32_t uid)
{
	const bool in_session = c.kind != COMMAND_session_open && c.kind != COMMAND_level;
	struct outcome out;
	int err;

	m->seq += in_session;
	c.stamp = (struct stamp){.session = in_session ? SESSION : 0, .seq = m->seq,
	    .done_below = m->seq, .host = 1, .seen = UINT64_MAX, .uid = uid, .gid = uid,
	    .privileged = uid == 0, .is_account = uid != 0,
	    .author.user = slice_str(uid != 0 ? "account" : "")};
	c.ino = m->next_ino += UINT64_C(2) * LIMIT_BATCHED;
	machine_apply(m->txn, &c, NS_PER_S, &out);
	if (c.kind == COMMAND_session_open)
		m->next_ino = out.value;
	err = out.err;
	outcome_fini(&out);
	return err;
}

static void
prepare(struct machine *m, struct command c)
{
	int err = run(m, c, 0);

	assert(err == 0);
}

/* uid 0: a client without an account. */
static int
send_item(struct machine *m, struct deal_item item, uint32_t uid)
{
	struct buf b;
	int err;

	buf_init(&b, LIMIT_COMMAND);
	deal_add(&b, &item);
	err = run(m, (struct command){.kind = COMMAND_deal, .name = slice_str("zk"),
	    .data = buf_slice(&b)}, uid);
	buf_fini(&b);
	return err;
}

/* MEMBER gets the group bits of the mode. */
static void
grant(struct machine *m, uint64_t dir, const char *attribute, uint32_t mode)
{
	struct buf b;

	buf_init(&b, LIMIT_XATTR_VALUE);
	posix_acl_add_user(SLICE_EMPTY, mode & 0707, MEMBER, mode >> 3 & 7, &b);
	assert(posix_acl_mode(buf_slice(&b)) == mode);
	prepare(m, (struct command){.kind = COMMAND_setxattr, .node = dir,
	    .name = slice_str(attribute), .data = buf_slice(&b)});
	buf_fini(&b);
}

static void
start(struct machine *m, uint32_t level, const struct team *team)
{
	uint64_t dir;
	int err;

	*m = (struct machine){0};
	err = store_open_mem(&m->store);
	assert(err == 0);
	m->txn = store_begin(m->store, STORE_WRITE);
	prepare(m, (struct command){.kind = COMMAND_session_open, .node = SESSION,
	    .name = slice_str("h")});
	prepare(m, (struct command){.kind = COMMAND_level, .size = level});
	err = send_item(m, (struct deal_item){.what = DEAL_OPEN}, 0);
	assert(err == 0);
	err = send_item(m, (struct deal_item){.what = DEAL_CREATE, .path = slice_str("team")}, 0);
	assert(err == 0);
	dir = tree_lookup_path(m->txn, slice_str("zk/team"));
	prepare(m, (struct command){.kind = COMMAND_setattr, .node = dir, .uid = OWNER, .gid = OWNER,
	    .flags = SETATTR_UID | SETATTR_GID});
	if (team->default_mode != 0) {
		grant(m, dir, POSIX_ACL_ACCESS, team->mode);
		grant(m, dir, POSIX_ACL_DEFAULT, team->default_mode);
	}
	err = store_commit(m->txn);
	assert(err == 0);
}

static bool
permits(struct machine *m, const struct attr *a, uint32_t uid, int want)
{
	return tree_access(m->txn, a, &(const struct stamp){.uid = uid, .gid = uid}, want) == 0;
}

/* What the user can do through the mount. */
static unsigned
access_of(struct machine *m, uint32_t uid)
{
	struct attr team, node;
	unsigned access = 0;

	if (!tree_node_get(m->txn, tree_lookup_path(m->txn, slice_str("zk/team")), &team) ||
	    !permits(m, &team, uid, X_OK) || !tree_lookup(m->txn, team.ino, slice_str("a"), &node))
		return 0;
	if (S_ISDIR(node.mode)) {
		access = (permits(m, &node, uid, R_OK) ? LIST : 0) |
		    (permits(m, &node, uid, W_OK | X_OK) ? ADD : 0);
		if (!permits(m, &node, uid, X_OK) ||
		    !tree_lookup(m->txn, node.ino, slice_str(KEY_VALUE), &node))
			return access;
	}
	return access | (permits(m, &node, uid, R_OK) ? READ : 0) |
	    (permits(m, &node, uid, W_OK) ? WRITE : 0);
}

static struct deal_item
item_of(const struct sequence *q, int step)
{
	const enum request request = q->requests[step];
	struct deal_item item = {.what = step == 0 ? DEAL_CREATE : DEAL_LABEL,
	    .path = slice_str("team/a"), .flags = request == HIDE ? DEAL_PRIVATE : 0};

	if (request == SET_DATA || (step == 0 && q->has_data))
		item.value = slice_str("1");
	if (request == SET_DATA) {
		item.what = DEAL_PUT;
	} else if (request == ADD_CHILD) {
		item.what = DEAL_CREATE;
		item.path = slice_str("team/a/child");
		item.flags = DEAL_SEQUENCE;
	} else {
		item.labels[LABEL_ACL] = slice_str(acls[request]);
	}
	return item;
}

/* The machine is a copy, and its transaction is aborted, so each sequence has the same start. */
static void
play(struct machine m, const struct sequence *q, struct result ret[1 + STEPS])
{
	m.txn = store_begin(m.store, STORE_WRITE);
	for (int step = 0; step <= STEPS; step++) {
		const uint32_t account = q->requests[step] == SET_DATA ? MEMBER : OWNER;

		ret[step].err = send_item(&m, item_of(q, step), q->has_accounts ? account : 0);
		for (uint32_t user = 0; user < N_USERS; user++)
			ret[step].access[user] = access_of(&m, OWNER + user);
	}
	assert(ret[0].err == 0);
	store_abort(m.txn);
}

/* The rule that the step breaks, or NULL. */
static const char *
judge(const struct sequence *q, int step, const struct result *old, const struct result *now)
{
	bool always_open = true, was_open = false, is_hidden = false;

	for (int i = 0; i <= step; i++) {
		if (q->requests[i] > HIDE)
			continue;
		always_open &= q->requests[i] == OPEN;
		was_open |= q->requests[i] == OPEN;
		is_hidden = q->requests[i] == HIDE;
	}
	if (old->err != now->err)
		return "the request has another result";
	for (uint32_t user = 0; user < N_USERS; user++) {
		const bool may_differ = OWNER + user == MEMBER && !q->has_accounts;
		/* Before, a readable ACL gave KEY_VALUE mode 0644, whatever the default ACL. */
		const bool lost_excess = OWNER + user == STRANGER && !q->has_accounts &&
		    !q->has_data && (old->access[user] ^ now->access[user]) == READ;
		const bool may_lose = lost_excess || (may_differ && was_open && is_hidden);

		if ((now->access[user] & ~old->access[user]) && !(may_differ && always_open))
			return "a user has more access";
		if ((old->access[user] & ~now->access[user]) && !may_lose)
			return "a user has less access";
	}
	return NULL;
}

/* False after the last one. */
static bool
sequence_of(unsigned n, struct sequence *ret)
{
	ret->has_accounts = n & 1;
	ret->has_data = n & 2;
	n /= 4;
	for (int step = 0; step <= STEPS; step++) {
		const unsigned choices = step == 0 ? N_ACLS : N_REQUESTS;

		ret->requests[step] = n % choices;
		n /= choices;
	}
	return n == 0;
}

static void
report(const struct sequence *q, int last, const char *fault)
{
	diag("%s (accounts: %d, data: %d), after:", fault, q->has_accounts, q->has_data);
	for (int step = 0; step <= last; step++)
		diag("  %s", request_names[q->requests[step]]);
}

static void
compare_levels(const struct team *team)
{
	struct result old[1 + STEPS], now[1 + STEPS];
	unsigned n_faults = 0, n_writable = 0;
	struct machine before, after;
	struct sequence q;

	start(&before, LEVEL_ZNODE_GRANTS - 1, team);
	start(&after, LEVEL_ZNODE_GRANTS, team);
	for (unsigned n = 0; sequence_of(n, &q); n++) {
		play(before, &q, old);
		play(after, &q, now);
		for (int step = 0; step <= STEPS; step++) {
			const char *fault = judge(&q, step, &old[step], &now[step]);

			if (fault != NULL && n_faults++ < 3)
				report(&q, step, fault);
		}
		n_writable += (now[0].access[MEMBER - OWNER] & ~old[0].access[MEMBER - OWNER]) != 0;
	}
	ok(n_faults == 0, "%s: grantees gain only open znodes, and lose only private ones",
	    team->name);
	ok((n_writable > 0) == team->may_write, "%s: new znodes follow the grant", team->name);
	store_close(before.store);
	store_close(after.store);
}

int
main(void)
{
	for (size_t i = 0; i < sizeof(teams) / sizeof(*teams); i++)
		compare_levels(&teams[i]);
	return done_testing();
}
