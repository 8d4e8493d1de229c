/*
 * kinds.c: who may send each kind of command, and which right it needs.  Old logs are
 * replayed by these answers, so that a kind's line here never changes.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "command/deal.h"
#include "command/saved_file.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/tree.h"

enum { LIMITED = 1, FREE = 2 }; /* hosts: one may change config/mine only */
enum { CONFIG = TREE_ROOT + 1, LOCKS = TREE_ROOT + 2 };

/*
 * What stops it, if it comes without a session; from a host that may change other places,
 * and this one; and where a lock guards it, that its session doesn't hold: (s)ession,
 * (r)ight, (f)ence or nothing of them.  L: who leads says it alone.
 */
static const struct {
	const char *name, *answers;
} kinds[] = {
	{"noop", "....."},
	{"session_open", "....."},
	{"session_close", ".s..."},
	{"level", "L...."},
	{"member", "..rr."},
	{"invite", "..rr."},
	{"join", "....."},
	{"allow", "..rr."},
	{"voters", "..rr."},
	{"create", ".sr.f"},
	{"birth", ".sr.f"},
	{"mkdir", ".sr.f"},
	{"symlink", ".sr.f"},
	{"link", ".sr.f"},
	{"unlink", ".sr.f"},
	{"rmdir", ".sr.f"},
	{"rename", ".sr.f"},
	{"write", ".sr.f"},
	{"append", ".sr.f"},
	{"truncate", ".sr.f"},
	{"setattr", ".sr.f"},
	{"setxattr", ".sr.f"},
	{"removexattr", ".sr.f"},
	{"patch", ".sr.f"},
	{"fill", ".sr.f"},
	{"lock", ".sr.."},
	{"unlock", ".s..."},
	{"lock_cancel", ".s..."},
	{"session_expire", "L...."},
	{"expire", "L...."},
	{"reap", ".s..."},
	{"delay_end", "L...."},
	{"suspend", "L...."},
	{"resume", "L...."},
	{"lock_pass", ".s..."},
	{"note", "....."},
	{"tag", "..rr."},
	{"forget", "..r.."},
	{"restore", ".sr.f"},
	{"apply", ".sr.f"},
	{"leap", "..rr."},
	{"live", "L...."},
	{"deal", ".sr.f"},
	{"freeze", "..r.."},
	{"thaw", "..r.."},
	{"lock_break", "..r.."},
	{"trial", ".sr.f"},
	{"confirm", "....."},
	{"withdraw", "L...."},
	{"propose", ".sr.f"},
	{"review", ".s..."},
	{"reinstate", ".sr.f"},
	{"put_back", ".sr.f"},
	{"create_end", ".s..."},
	{"lock_file_keep", ".sr.."},
	{"archive_declare", "....."},
	{"archive_disable", "..rr."},
	{"archive_fence", "..rr."},
	{"lock_revoke", "..r.."},
	{"session_ttl", ".s..."},
	{"quota", "..rr."},
	{"rollout_tick", "L...."},
	{"rollout_promote", ".s..."},
	{"rollout_abort", ".s..."},
	{"rollout_check", ".s..."},
	{"rollout_served", "....."},
	{"rollout_orphan", "....."},
	{"reloader_report", ".s..."},
	{"reloader_dead", "....."},
	{"notice", "..rr."},
	{"forget_files", "..rr."},
	{"credential_put", "..rr."},
	{"credential_del", "..rr."},
	{"invite_revoke", "..rr."},
};

static struct store_txn *txn;
static uint64_t range[3], seq[3], n_inos, clock_ns;
static uint64_t before; /* the last revision without that file */

static uint64_t
rev(void)
{
	struct tree_meta meta;

	assert(tree_meta_get(txn, &meta));
	return meta.rev;
}

static char
apply(struct command *c, struct outcome *out)
{
	char ret = '.';

	clock_ns += 10;
	machine_apply(txn, c, clock_ns, out);
	if (out->err == -OUTCOME_ESESSION)
		ret = 's';
	else if (out->refusal != REFUSAL_NONE && out->refusal != REFUSAL_no_rollout)
		ret = 'f';
	else if (out->reason != NULL && strstr(out->reason, "gov member allow") != NULL)
		ret = 'r';
	outcome_fini(out);
	return ret;
}

static struct stamp
by(uint64_t host)
{
	seq[host]++;
	return (struct stamp){.session = 100 + host, .seq = seq[host],
	    .done_below = seq[host], .host = host, .seen = UINT64_MAX, .privileged = true};
}

static uint64_t
make(enum command_kind kind, uint64_t dir, const char *name)
{
	struct command c = {.kind = kind, .stamp = by(FREE), .dir = dir,
	    .name = slice_str(name), .ino = range[FREE] + ++n_inos,
	    .mode = kind == COMMAND_mkdir ? S_IFDIR | 0755 : S_IFREG | 0644};
	struct outcome out;

	assert(apply(&c, &out) == '.' && out.err == 0);
	return c.ino;
}

/* A tree with that file in config/PLACE, which it returns. */
static uint64_t
begin(struct store **ret_store, const char *place, uint64_t *ret_dir)
{
	struct command level = {.kind = COMMAND_level, .size = LEVEL_NEWEST};
	struct command allow = {.kind = COMMAND_allow, .node = LIMITED, .stamp.host = FREE,
	    .data = slice_of("config/mine", 12)};
	struct outcome out;

	assert(store_open_mem(ret_store) == 0);
	txn = store_begin(*ret_store, STORE_WRITE);
	n_inos = 0;
	for (uint64_t host = LIMITED; host <= FREE; host++) {
		struct command member = {.kind = COMMAND_member, .node = host,
		    .name = slice_str(host == FREE ? "free" : "limited"),
		    .data = slice_str("the key that a host has at first10.0.0.1:7440"),
		    .stamp.host = host};
		struct command open = {.kind = COMMAND_session_open, .node = 100 + host,
		    .name = member.name, .stamp.host = host};

		assert(apply(&open, &out) == '.' && out.err == 0);
		range[host] = out.value;
		seq[host] = 0;
		assert(apply(&member, &out) == '.' && out.err == 0);
	}
	assert(apply(&level, &out) == '.' && out.err == 0);
	assert(apply(&allow, &out) == '.' && out.err == 0);
	*ret_dir = make(COMMAND_mkdir, CONFIG, place);
	before = rev();
	return make(COMMAND_create, *ret_dir, "f");
}

/* Content as that kind has it. */
static struct slice
data(enum command_kind kind, const char *path, struct buf *b)
{
	struct apply_item item = {.what = APPLY_FILE, .path = slice_str(path),
	    .content = slice_str("x"), .mode = 0644};

	buf_init(b, LIMIT_COMMAND);
	if (kind == COMMAND_patch)
		patch_add(b, 0, slice_str("x"));
	else if (kind == COMMAND_put_back)
		saved_file_add_content(b, item.content);
	else if (kind == COMMAND_restore)
		restore_add(b, before, slice_str(path));
	else if (kind == COMMAND_apply || kind == COMMAND_trial || kind == COMMAND_propose)
		apply_add(b, &item);
	else if (kind == COMMAND_deal) {
		deal_add(b, &(const struct deal_item){.what = DEAL_OPEN});
		deal_add(b, &(const struct deal_item){.what = DEAL_PUT, .value = item.content,
		    .path = slice_str(path + strlen("config/"))});
	} else if (kind == COMMAND_member || kind == COMMAND_join)
		return slice_str("the key that a host has at first10.0.0.1:7440");
	else
		return slice_str("x");
	return buf_slice(b);
}

/* What stops that kind, where it is about a file there. */
static char
judge(enum command_kind kind, uint64_t host, const char *place, bool guarded, bool alone)
{
	uint32_t fields = command_fields(kind);
	struct store *store;
	struct outcome out;
	struct command c, guard;
	struct buf b;
	uint64_t dir, file = begin(&store, place, &dir);
	char path[32], ret;
	bool is_new = fields & F_INO, is_dir = kind == COMMAND_rmdir;

	snprintf(path, sizeof(path), "config/%s/f", place);
	if (is_dir)
		file = make(COMMAND_mkdir, dir, "d");
	if (guarded) {
		(void)make(COMMAND_create, LOCKS, "l");
		guard = (struct command){.kind = COMMAND_setxattr, .stamp = by(FREE),
		    .node = dir, .name = slice_str("gov.guard"),
		    .data = slice_str("/locks/l")};
		assert(apply(&guard, &out) == '.' && out.err == 0);
	}
	c = (struct command){.kind = kind, .stamp = by(host), .node = file, .dir = dir,
	    .name = slice_str(is_new || kind == COMMAND_link ? "new" : is_dir ? "d" : "f"),
	    .dir2 = dir, .name2 = slice_str("g"), .mode = S_IFREG | 0644,
	    .ino = range[host] + ++n_inos, .data = data(kind, path, &b),
	    .lock.end = UINT64_MAX, .expect = kind == COMMAND_deal ? 0 : rev(), .size = 1};
	c.flags = kind == COMMAND_lock ? LOCK_EXCLUSIVE :
	    kind == COMMAND_fill ? FILL_WHOLE :
	    kind == COMMAND_restore ? RESTORE_ALONE : 0;
	if (kind == COMMAND_deal)
		c.name = slice_str("config");
	if (kind == COMMAND_reinstate || kind == COMMAND_put_back)
		c.name = slice_str("f");
	if (kind == COMMAND_propose || kind == COMMAND_forget_files)
		c.node = 0;
	if (kind == COMMAND_session_open)
		c.stamp.seen = tree_host_session(txn, host);
	if (alone)
		c.stamp.session = 0;
	ret = apply(&c, &out);
	buf_fini(&b);
	store_abort(txn);
	store_close(store);
	return ret;
}

static void
answers(enum command_kind kind, char ret[6])
{
	ret[0] = command_sender(kind) == BY_LEADER ? 'L' : '.';
	ret[1] = judge(kind, FREE, "theirs", false, true);
	ret[2] = judge(kind, LIMITED, "theirs", false, false);
	ret[3] = judge(kind, LIMITED, "mine", false, false);
	ret[4] = judge(kind, FREE, "theirs", true, false);
	ret[5] = '\0';
}

int
main(void)
{
	const size_t n = sizeof(kinds) / sizeof(kinds[0]);
	size_t at = 0;
	char now[6];

	for (unsigned kind = 0; kind < 1000; kind++) {
		const char *name = command_name((enum command_kind)kind);

		if (name == NULL)
			continue;
		answers((enum command_kind)kind, now);
		if (!ok(at < n && strcmp(kinds[at].name, name) == 0 &&
		    strcmp(kinds[at].answers, now) == 0, "%s is judged as ever", name))
			diag("{\"%s\", \"%s\"},", name, now);
		at++;
	}
	is_int((long)at, (long)n, "no kind is gone");
	return done_testing();
}
