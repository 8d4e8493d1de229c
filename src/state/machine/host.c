/*
 * host.c: nodes/<host>/, what the cluster knows of each host, as files.
 *
 * Written by the commands that make it so, in their own commit: the begin of a
 * session tells the facts of its host, whatever happens to it the state.  The
 * quotas don't count here: a full tree must not hide that a host is lost.  What
 * an operator has put in the way is left alone, and hinders no session.
 *
 * From LEVEL_MEMBERSHIP on, only members have a directory.  Rings, steps and scripts
 * can therefore take nodes/ as the list of hosts.
 */
#include "config.h"

#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>

#include "base/hex.h"
#include "machine/life.h"
#include "machine/step.h"

/* Roomier than any time: the compiler knows no year's bound. */
enum { ID_DIGITS = 16, TIME_TEXT = 72 };

/* The files that govfs writes, in the order of deletion.  Others belong to an operator. */
static const char *const status_files[] = {
	"state", "since", "id", "address", "role", "version", "labels",
};
enum { N_STATUS_FILES = sizeof(status_files) / sizeof(*status_files) };

/* A host's directory, and the numbers for what is made in it. */
struct host_dir {
	struct machine_step *step;
	struct attr dir;
	uint64_t next_ino;
};

static bool facts_valid(struct slice);
static const char *host_obstacle(struct machine_step *, const struct tree_session *);
static const char *no_file(struct machine_step *, uint64_t dir, struct slice name);
static bool find_host_dir(struct machine_step *, const char *name, struct attr *ret);
static uint64_t owner_of(struct machine_step *, uint64_t dir);
static bool is_removed(struct machine_step *, uint64_t host);
static bool awaits_registration(struct machine_step *, uint64_t host);
static bool is_stale(struct machine_step *, uint64_t dir, const char *name);
static void remove_name(struct machine_step *, uint64_t dir, const char *name);
static void enter_dir(struct host_dir *, struct slice name);
static void write_fact(struct host_dir *, struct slice name, struct slice text);
static void update_file(struct machine_step *, uint64_t dir, const char *name,
    const char *text);
static void print_iso_time(uint64_t ns, char ret[TIME_TEXT]);

/* Whoever sees `state` finds the rest: it comes last. */
void
host_begin(struct machine_step *s, const struct tree_session *session)
{
	struct host_dir p = {.step = s, .next_ino = (session->range << 32) +
	    TREE_NODES_FIRST};
	char id[ID_DIGITS + 2], since[TIME_TEXT];
	struct slice name;
	struct reader r;

	if (s->c->data.len == 0)
		return; /* of a proposer without a tree to tell it in */
	if (is_removed(s, session->host) && !awaits_registration(s, session->host))
		return; /* the command was delayed until after the removal */
	s->out->reason = host_obstacle(s, session);
	if (s->out->reason != NULL) {
		host_state(s, session, "online\n"); /* if it can be told */
		return;
	}
	if (!tree_node_get(s->txn, TREE_ROOT, &p.dir))
		return;
	s->aside = true;
	enter_dir(&p, slice_str("nodes"));
	enter_dir(&p, slice_str(session->name));
	snprintf(id, sizeof(id), "%0*" PRIx64 "\n", ID_DIGITS, session->host);
	write_fact(&p, slice_str("id"), slice_str(id));
	for (reader_init(&r, s->c->data); reader_left(&r) != 0;) {
		name = reader_slice16(&r, LIMIT_NAME);
		write_fact(&p, name, reader_slice16(&r, LIMIT_HOST_FACTS_BYTES));
	}
	print_iso_time(s->now_ns, since);
	write_fact(&p, slice_str("since"), slice_str(since));
	write_fact(&p, slice_str("state"), slice_str("online\n"));
	s->aside = false;
}

/* Another daemon has taken the session over, of another release or with other labels. */
void
host_retell(struct machine_step *s, const struct tree_session *session)
{
	struct attr dir, file;
	struct reader r;

	if (s->meta.level < LEVEL_FACTS || !facts_valid(s->c->data) ||
	    !find_host_dir(s, session->name, &dir) || owner_of(s, dir.ino) != session->host)
		return;
	s->aside = true;
	for (reader_init(&r, s->c->data); reader_left(&r) != 0;) {
		struct slice name = reader_slice16(&r, LIMIT_NAME);
		struct slice text = reader_slice16(&r, LIMIT_HOST_FACTS_BYTES);

		if (tree_lookup(s->txn, dir.ino, name, &file) && S_ISREG(file.mode) &&
		    !slice_eq(tree_content(s->txn, file.ino), text))
			file_replace(s, &file, text, false, &file);
	}
	s->aside = false;
}

void
host_state(struct machine_step *s, const struct tree_session *session,
    const char *state)
{
	struct attr dir, file;
	char since[TIME_TEXT];

	if (!find_host_dir(s, session->name, &dir) ||
	    owner_of(s, dir.ino) != session->host ||
	    !tree_lookup(s->txn, dir.ino, slice_str("state"), &file) ||
	    !S_ISREG(file.mode) ||
	    slice_eq(tree_content(s->txn, file.ino), slice_str(state)))
		return;
	print_iso_time(s->now_ns, since);
	s->aside = true;
	update_file(s, dir.ino, "since", since);
	update_file(s, dir.ino, "state", state);
	s->aside = false;
}

bool
host_prune(struct machine_step *s, const char *name)
{
	struct attr dir;

	if (!step_level(s, LEVEL_MEMBERSHIP) || !find_host_dir(s, name, &dir) ||
	    !is_stale(s, dir.ino, name))
		return false;
	s->aside = true;
	for (size_t i = 0; i < N_STATUS_FILES; i++)
		remove_name(s, dir.ino, status_files[i]);
	remove_name(s, tree_parent(s->txn, dir.ino), name);
	s->aside = false;
	return true;
}

void
host_prune_all(struct machine_step *s)
{
	const uint64_t nodes = tree_name_ino(s->txn, TREE_ROOT, slice_str("nodes"));
	unsigned n_left = LIMIT_BATCHED / (N_STATUS_FILES + 1);
	char name[LIMIT_NAME + 1] = "";
	struct tree_name entry;
	struct slice next;

	while (n_left > 0 && tree_name_next(s->txn, nodes, slice_str(name), &next, &entry)) {
		dir_set_name(name, next);
		n_left -= host_prune(s, name);
	}
}

/* ---- what is there ---- */

/* A restored tree has no members until its first host has registered. */
static bool
is_removed(struct machine_step *s, uint64_t host)
{
	struct tree_member m;
	uint64_t first;

	return step_level(s, LEVEL_MEMBERSHIP) && !tree_member_get(s->txn, host, &m) &&
	    tree_member_next(s->txn, 0, &first, &m);
}

/*
 * For a host that is no member.  The leader registers the hosts of a static member list one by one,
 * and a session can begin first.  Only a removal leaves a bar behind; see bar_host() in hosts.c.
 */
static bool
awaits_registration(struct machine_step *s, uint64_t host)
{
	struct slice bar;

	return step_level(s, LEVEL_LATE_FOUNDER) && !tree_allowed_get(s->txn, host, &bar);
}

/* A renamed host publishes its new directory before the membership has the new name. */
static bool
is_stale(struct machine_step *s, uint64_t dir, const char *name)
{
	struct slice state = tree_content(s->txn, tree_name_ino(s->txn, dir, slice_str("state")));
	const bool has_session = slice_begins(state, "online") || slice_begins(state, "suspended");
	const uint64_t owner = owner_of(s, dir);
	struct tree_member m;

	if (owner == 0)
		return false;
	if (!tree_member_get(s->txn, owner, &m))
		return is_removed(s, owner);
	return strcmp(m.name, name) != 0 && !has_session;
}

static bool
facts_valid(struct slice facts)
{
	unsigned n = 0;
	struct reader r;

	for (reader_init(&r, facts); reader_left(&r) != 0; n++) {
		struct slice name = reader_slice16(&r, LIMIT_NAME);

		(void)reader_slice16(&r, LIMIT_HOST_FACTS_BYTES);
		if (name.len == 0 || memchr(name.ptr, '/', name.len) != NULL ||
		    memchr(name.ptr, '\0', name.len) != NULL ||
		    ((const char *)name.ptr)[0] == '.')
			return false;
	}
	return reader_done(&r) && n <= LIMIT_HOST_FACTS;
}

/* Everything is asked before anything is changed: NULL, or why not. */
static const char *
host_obstacle(struct machine_step *s, const struct tree_session *session)
{
	static const char *const own[] = {"id", "since", "state"};
	const char *why = NULL;
	struct attr nodes, dir;
	struct reader r;
	uint64_t owner;

	if (!facts_valid(s->c->data))
		return "the host sent an invalid status record for its directory in nodes/";
	if (!tree_lookup(s->txn, TREE_ROOT, slice_str("nodes"), &nodes))
		return NULL;
	s->out->ino = nodes.ino;
	if (!S_ISDIR(nodes.mode))
		return "nodes/ is not a directory";
	if (!tree_lookup(s->txn, nodes.ino, slice_str(session->name), &dir))
		return NULL;
	s->out->ino = dir.ino;
	if (!S_ISDIR(dir.mode))
		return "the host's entry in nodes/ is not a directory";
	owner = owner_of(s, dir.ino);
	if (owner != 0 && owner != session->host && session_of_host(s, owner))
		return "another host of that name is in the cluster; each host needs a unique name";
	for (size_t i = 0; why == NULL && i < sizeof(own) / sizeof(*own); i++)
		why = no_file(s, dir.ino, slice_str(own[i]));
	for (reader_init(&r, s->c->data); why == NULL && reader_left(&r) != 0;) {
		why = no_file(s, dir.ino, reader_slice16(&r, LIMIT_NAME));
		(void)reader_slice16(&r, LIMIT_HOST_FACTS_BYTES);
	}
	return why;
}

static const char *
no_file(struct machine_step *s, uint64_t dir, struct slice name)
{
	struct attr a;

	if (!tree_lookup(s->txn, dir, name, &a) || S_ISREG(a.mode))
		return NULL;
	s->out->ino = a.ino;
	return "one of the host's status files in nodes/ is not a regular file";
}

static bool
find_host_dir(struct machine_step *s, const char *name, struct attr *ret)
{
	struct attr nodes;

	return tree_lookup(s->txn, TREE_ROOT, slice_str("nodes"), &nodes) &&
	    tree_lookup(s->txn, nodes.ino, slice_str(name), ret);
}

/* The member id that was written there; 0: none, anybody's. */
static uint64_t
owner_of(struct machine_step *s, uint64_t dir)
{
	char digits[ID_DIGITS + 1] = "";
	struct slice text;
	struct attr file;
	uint64_t id;

	if (!tree_lookup(s->txn, dir, slice_str("id"), &file) || !S_ISREG(file.mode))
		return 0;
	text = tree_content(s->txn, file.ino);
	if (text.len < ID_DIGITS)
		return 0;
	memcpy(digits, text.ptr, ID_DIGITS);
	return hex_parse_u64(digits, &id) == 0 ? id : 0;
}

/* ---- what changes ---- */

/* A directory that is not empty stays. */
static void
remove_name(struct machine_step *s, uint64_t dir, const char *name)
{
	struct attr parent, old, now;

	if (!tree_node_get(s->txn, dir, &parent) ||
	    !tree_lookup(s->txn, dir, slice_str(name), &old) ||
	    (S_ISDIR(old.mode) && !tree_dir_empty(s->txn, old.ino)))
		return;
	now = old;
	now.nlink = S_ISDIR(old.mode) ? 0 : old.nlink - 1;
	dir_take_name(s, &parent, slice_str(name), &old, &now,
	    S_ISDIR(old.mode) ? CHANGE_RMDIR : CHANGE_UNLINK);
	life_let_go(s, dir);
}

/* Down into a directory, made if absent. */
static void
enter_dir(struct host_dir *p, struct slice name)
{
	struct attr dir;

	if (!tree_lookup(p->step->txn, p->dir.ino, name, &dir)) {
		dir = step_new_node(p->step, &p->dir, S_IFDIR | 0755,
		    p->next_ino++);
		dir_make(p->step, &p->dir, name, &dir);
	}
	p->dir = dir;
}

static void
write_fact(struct host_dir *p, struct slice name, struct slice text)
{
	struct machine_step *s = p->step;
	struct attr a;

	if (!tree_lookup(s->txn, p->dir.ino, name, &a)) {
		a = step_new_node(s, &p->dir, S_IFREG | 0644, p->next_ino++);
		file_make(s, &p->dir, name, &a, text);
	} else if (!slice_eq(tree_content(s->txn, a.ino), text)) {
		file_replace(s, &a, text, false, &a);
	}
}

/* A file that somebody has taken away stays away until the next session. */
static void
update_file(struct machine_step *s, uint64_t dir, const char *name, const char *text)
{
	struct attr a;

	if (tree_lookup(s->txn, dir, slice_str(name), &a) && S_ISREG(a.mode))
		file_replace(s, &a, slice_str(text), false, &a);
}

/* The entry's time as ISO 8601, in UTC: gmtime(3) would ask the host's TZ about
 * leap seconds.  Days are counted in years that begin with March. */
static void
print_iso_time(uint64_t ns, char ret[TIME_TEXT])
{
	uint64_t s = ns / UINT64_C(1000000000), days = s / 86400 + 719468;
	unsigned era = (unsigned)(days / 146097), day = days % 146097;
	unsigned year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
	unsigned month;

	day -= 365 * year + year / 4 - year / 100;
	month = (5 * day + 2) / 153;
	day -= (153 * month + 2) / 5;
	year += era * 400 + (month >= 10);
	month = month < 10 ? month + 3 : month - 9;
	snprintf(ret, TIME_TEXT, "%04u-%02u-%02uT%02u:%02u:%02uZ\n", year,
	    month, day + 1, (unsigned)(s / 3600 % 24),
	    (unsigned)(s / 60 % 60), (unsigned)(s % 60));
}
