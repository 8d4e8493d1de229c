/*
 * rare_commands.c: a workload with the kinds of command that the other workloads lack.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>

#include "command/rollout_plan.h"
#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tree/credentials.h"
#include "tree/notices.h"
#if __has_include("command/saved_file.h") /* from level 10 */
#include "command/saved_file.h"
#define HAS_PUT_BACK
#endif
#if __has_include("tree/reloaders.h") /* from level 11 */
#include "tree/reloaders.h"
#define HAS_RELOADERS
#endif
#if __has_include("tree/access_tag.h") /* from level 14 */
#define HAS_LOCK_FILE_KEEP
#endif
#if __has_include("session/promises.h") /* from level 15 */
#define HAS_SESSION_TTL
#endif
#if __has_include("operations/cluster/join_tokens.c") /* from level 17 */
#define HAS_INVITE_REVOKE
#endif

enum { HOST = 1, SESSION = 100, CONFIG = TREE_ROOT + 1, BLOCK = 2 * LIMIT_BATCHED };
enum { LOCKS = TREE_ROOT + 2 };

static struct store_txn *txn;
static uint64_t sender = HOST, session = SESSION;
static uint64_t clock_ns, seq, last_ino, last_rev;
static const char *program = "install";
static const char no_labels[] = "\6\0labels\0";

#define RUN(name_, ...) run((struct command){.kind = COMMAND_##name_, __VA_ARGS__})

/* Returns the outcome's value. */
static uint64_t
run(struct command c)
{
	struct outcome out;
	uint64_t value;

	c.stamp = (struct stamp){.host = sender, .seen = UINT64_MAX, .privileged = true};
	if (command_sender(c.kind) == BY_SESSION && c.kind != COMMAND_session_open) {
		c.stamp.session = session;
		c.stamp.seq = c.stamp.done_below = ++seq;
		c.stamp.author.program = slice_str(program);
	}
	clock_ns += 1000;
	machine_apply(txn, &c, clock_ns, &out);
	value = out.value;
	if (out.rev != 0)
		last_rev = out.rev;
	outcome_fini(&out);
	return value;
}

static uint64_t
new_ino(void)
{
	last_ino += BLOCK;
	return last_ino;
}

/* The first steps of a save.  Returns the empty file. */
static uint64_t
replace_with_empty_file(struct slice name, uint32_t flags)
{
	const uint64_t old = new_ino(), empty = new_ino();

	program = "install";
	RUN(birth, .dir = CONFIG, .name = name, .ino = old, .mode = S_IFREG | 0640, .data = name);
	RUN(unlink, .dir = CONFIG, .name = name, .node = old);
	RUN(create, .dir = CONFIG, .name = name, .ino = empty, .mode = S_IFREG | 0600,
	    .flags = CREATE_EXCL | flags);
	program = "govfsd";
	return empty;
}

static void
undo_saves(void)
{
	struct slice name = slice_str("from-history");
	uint64_t empty = replace_with_empty_file(name, 0);

	RUN(reinstate, .dir = CONFIG, .name = name, .node = empty, .ino = new_ino(),
	    .expect = clock_ns);
#ifdef HAS_PUT_BACK
	struct buf saved;

	name = slice_str("from-command");
	empty = replace_with_empty_file(name, CREATE_PENDING);
	buf_init(&saved, LIMIT_COMMAND);
	saved_file_add_content(&saved, name);
	RUN(put_back, .dir = CONFIG, .name = name, .node = empty, .ino = new_ino(),
	    .mode = S_IFREG | 0640, .uid = 7, .mtime_ns = 5, .data = buf_slice(&saved));
	buf_fini(&saved);
	RUN(create_end, .node = replace_with_empty_file(slice_str("empty"), CREATE_PENDING));
#endif
}

static void
break_lock(void)
{
	const uint64_t file = replace_with_empty_file(slice_str("locked"), 0);
	const uint64_t token = RUN(lock, .node = file, .name = slice_str("flock"),
	    .flags = LOCK_FLOCK | LOCK_EXCLUSIVE, .lock = {.owner = 1, .end = UINT64_MAX});

	RUN(lock_break, .node = file, .expect = token, .data = slice_str("stuck"));
}

static void
change_with_plan(enum command_kind kind, const char *content, struct slice plan)
{
	struct buf items;

	buf_init(&items, LIMIT_COMMAND);
	apply_add(&items, &(struct apply_item){.what = APPLY_FILE, .mode = 0644,
	    .path = slice_str("config/controlled"), .content = slice_str(content)});
	run((struct command){.kind = kind, .ino = new_ino(), .expect = last_rev, .size = 60,
	    .data = buf_slice(&items), .plan = plan});
	buf_fini(&items);
}

static void
control_changes(void)
{
	const uint64_t file = replace_with_empty_file(slice_str("controlled"), 0);
	struct buf plan;
	uint64_t id;

	RUN(fill, .node = file, .flags = FILL_WHOLE | SETATTR_MODE, .mode = 0644,
	    .data = slice_str("filled"));
	RUN(freeze, .node = file, .expect = UINT64_C(60000000000), .data = slice_str("release"));
	RUN(thaw, .node = file);
	change_with_plan(COMMAND_trial, "tried", SLICE_EMPTY);
	RUN(confirm, .expect = last_rev);
	buf_init(&plan, LIMIT_COMMAND);
	rollout_plan_encode(&plan, &(struct rollout_plan){.rings = "all", .wait_s = 60,
	    .check_timeout_s = 5, .manual = true});
	change_with_plan(COMMAND_apply, "rolled out", buf_slice(&plan));
	id = last_rev;
	RUN(rollout_served, .expect = id);
	RUN(rollout_tick, .expect = id);
	RUN(rollout_promote, .expect = id, .flags = PROMOTE_FULL);
	buf_fini(&plan);
	RUN(leap, .size = 100000);
}

static void
administer(void)
{
	const struct credential account = {.kind = CREDENTIAL_ACCOUNT, .uid = 7, .gid = 7,
	    .account = slice_str("deploy"), .user = slice_str("root"), .created_s = 1};
	struct buf record;

	buf_init(&record, CREDENTIAL_ENCODED);
	credential_encode(&record, &account);
	RUN(credential_put, .data = buf_slice(&record));
	RUN(credential_del, .node = credential_owner(account.account, account.uid));
	buf_fini(&record);
	RUN(notice, .name = slice_str("alarm"), .size = NOTICE_CLAIM);
	RUN(notice, .name = slice_str("alarm"), .size = NOTICE_RECORD, .expect = 1);
	RUN(member, .node = HOST + 1, .name = slice_str("b"),
	    .data = slice_str("the public key of a second host.127.0.0.2:7440"));
	RUN(allow, .node = HOST + 1, .data = slice_of("config", sizeof("config")));
#ifdef HAS_INVITE_REVOKE
	RUN(invite, .node = 1, .size = 1, .data = slice_str("the secret, of thirty-two bytes."));
	RUN(invite_revoke, .node = 1);
#endif
	RUN(archive_disable);
	RUN(archive_declare, .size = 3600, .expect = 1, .data = slice_str("s3://bucket/prefix"));
	RUN(archive_fence, .size = 1, .data = slice_str("mirror"));
}

static void
report_and_forget(void)
{
#ifdef HAS_RELOADERS
	const struct slice name = slice_str("nginx");
	struct buf data, paths;

	buf_init(&data, LIMIT_COMMAND);
	buf_init(&paths, LIMIT_COMMAND);
	buf_slice16(&paths, slice_str("config"));
	reload_version_encode(&data,
	    &(struct reload_version){.rev = last_rev, .paths = buf_slice(&paths)});
	RUN(reloader_report, .name = name, .size = RELOAD_LOADED, .data = buf_slice(&data));
	RUN(reloader_dead, .name = name, .size = 1);
	RUN(reloader_report, .name = name, .size = RELOAD_FAILED, .data = buf_slice(&data));
	RUN(reloader_report, .name = name, .size = RELOAD_FORGET);
	buf_reset(&data);
	buf_u64(&data, replace_with_empty_file(slice_str("secret"), 0));
	RUN(forget_files, .data = buf_slice(&data));
	buf_fini(&paths);
	buf_fini(&data);
#endif
}

/* Another host is about to lock a file that would end with the first one. */
static void
keep_lock_file(void)
{
#ifdef HAS_LOCK_FILE_KEEP
	const uint64_t file = new_ino();
	struct tree_life life;

	RUN(create, .dir = LOCKS, .name = slice_str("pid"), .ino = file, .mode = S_IFREG | 0644,
	    .flags = CREATE_EXCL);
	assert(tree_life_get(txn, file, &life));
	RUN(member, .node = HOST + 2, .name = slice_str("c"),
	    .data = slice_str("and the public key of host three127.0.0.3:7440"));
	sender = HOST + 2;
	session = SESSION + 1;
	RUN(session_open, .node = session, .name = slice_str("c"),
	    .data = slice_of(no_labels, sizeof(no_labels)));
	RUN(lock_file_keep, .node = file);
	assert(!tree_life_get(txn, file, &life));
	sender = HOST;
	session = SESSION;
#endif
}

int
main(void)
{
	struct store *store;

	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	last_ino = RUN(session_open, .node = SESSION, .name = slice_str("a"),
	    .data = slice_of(no_labels, sizeof(no_labels)));
	RUN(member, .node = HOST, .name = slice_str("a"),
	    .data = slice_str("a public key of thirty-two bytes127.0.0.1:7440"));
	RUN(level, .size = LEVEL_NEWEST);
#ifdef HAS_SESSION_TTL
	RUN(session_ttl, .expect = 20000);
#endif
	undo_saves();
	break_lock();
	control_changes();
	report_and_forget();
	keep_lock_file();
	administer();
	store_abort(txn);
	store_close(store);
	return 0;
}
