/*
 * fetch.c: a moment of the archive, as a backup, or as a new host's store.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/archive.h"
#include "backup/dump.h"
#include "base/clock.h"
#include "base/fullio.h"
#include "base/hex.h"
#include "base/marks.h"
#include "base/when.h"
#include "past/past.h"
#include "tree/tree.h"
#include "vault/moment.h"

#define PART_BYTES (1u << 20)
/* A host that has joined is in the archive by then, or gets the rest from the others. */
#define JOINED_NS (10 * NS_PER_S)
#define POLL_MS 250

static void
on_passed(struct moment *m, int err)
{
	gov_note("%s", m->vault->why);
}

/* Tags are those of the newest tree. */
static int
make_tagged(struct moment *m, const char *tag)
{
	struct store_txn *txn;
	uint64_t rev;
	int err = moment_make(m, MOMENT_ANY, MOMENT_ANY);

	if (err != 0)
		return err;
	txn = store_begin(m->store, STORE_READ);
	if (!past_tag(txn, slice_str(tag), &rev))
		err = vault_fail(m->vault, -EINVAL, "--to %s is not a revision, a time, or a tag "
		    "in this archive", tag);
	store_abort(txn);
	return err != 0 ? err : moment_make(m, rev, MOMENT_ANY);
}

/* A live but idle cluster confirms a recent time only with the next head that it writes. */
static int
await_head(struct moment *m, uint64_t time_ns)
{
	const uint64_t patience_ns = (LIMIT_HEAD_S + LIMIT_ARCHIVE_LATE_S) * NS_PER_S;
	uint64_t until_ns = clock_now_ns() + patience_ns;
	int err = 0;

	while (err == 0 && time_ns > m->head.complete_ms * NS_PER_MS &&
	    time_ns <= clock_wall_ns() && clock_now_ns() < until_ns &&
	    clock_wall_ns() < m->head.time_ms * NS_PER_MS + patience_ns) {
		(void)poll(NULL, 0, POLL_MS);
		err = vault_get_head(m->vault, &m->head);
	}
	return err != 0 ? err : head_catalog(&m->head, &m->catalog);
}

/* If the requested time seems to be in the future too, then this machine's clock is slow. */
static bool
next_is_misdated(const struct moment *m, uint64_t time_ns)
{
	const uint64_t now_ns = clock_wall_ns();

	return time_ns <= now_ns && m->next_ns > now_ns + LIMIT_MISDATED_S * NS_PER_S;
}

/* The tree at that time, or the newest: after a promotion, that is in the new cluster. */
static int
make_at_time(struct moment *m, uint64_t time_ns)
{
	char text[VAULT_WHY_BYTES];
	struct fence f;
	int err = time_ns == MOMENT_ANY ? vault_check_current(m->vault) : await_head(m, time_ns);

	if (err == 0)
		err = moment_make(m, MOMENT_ANY, time_ns);
	if (err != 0)
		return err == -EREMCHG ? -ERANGE : err;
	if (next_is_misdated(m, time_ns))
		return vault_fail(m->vault, -ERANGE, "the changes after revision %" PRIu64 " are "
		    "dated in the future, so the cluster's clocks were ahead or this one is slow; "
		    "--to %" PRIu64 " restores that revision", m->rev, m->rev);
	err = vault_get_fence(m->vault, &f);
	if (err != 0 || time_ns / NS_PER_S <= f.time_s)
		return err == -ENOENT || err == -EUCLEAN ? 0 : err;
	fence_describe(f.name, f.time_s, true, text, sizeof(text));
	return vault_fail(m->vault, -ERANGE, "%s; restore from the new cluster's archive, or use "
	    "--to %" PRIu64 " for the old cluster's state", text, m->rev);
}

static int
make_asked(struct moment *m, const char *to)
{
	uint64_t n;

	if (to == NULL)
		return make_at_time(m, MOMENT_ANY);
	if (gov_parse_rev(to, &n))
		return moment_make(m, n, MOMENT_ANY);
	if (when_parse(to, clock_wall_ns(), &n) ||
	    (to[0] == '@' && when_parse(to + 1, clock_wall_ns(), &n)))
		return make_at_time(m, n);
	return make_tagged(m, to + (to[0] == '@'));
}

static int
write_tar(struct moment *m)
{
	struct dump_conf conf = {.now_ns = m->time_ns};
	struct dump *d = NULL;
	struct buf part;
	int err, more = 1;

	memcpy(conf.cluster, m->vault->cluster, sizeof(conf.cluster));
	buf_init(&part, PART_BYTES + 2 * LIMIT_FILE_MAX);
	err = dump_open(m->store, &conf, &d);
	while (err == 0 && more == 1) {
		buf_reset(&part);
		more = dump_more(d, &part, PART_BYTES);
		err = more < 0 ? more : full_write(STDOUT_FILENO, part.ptr, part.len);
	}
	dump_close(d);
	buf_fini(&part);
	return err;
}

static int
write_checkpoint(struct moment *m)
{
	struct store_txn *txn = store_begin(m->store, STORE_READ);
	struct archive_progress progress = {0};
	struct archive_header header = {0};
	int err;

	memcpy(header.cluster, m->vault->cluster, sizeof(header.cluster));
	err = archive_write(txn, &header, STDOUT_FILENO, &progress);
	store_abort(txn);
	return err;
}

int
fetch_main(const struct call *call)
{
	static struct moment m;
	char when[WHEN_BYTES];
	struct vault v;
	int err, code = open_entered(&v, call);

	if (code != EXIT_OK)
		return code;
	m = (struct moment){.vault = &v, .dir = scratch_store(), .passed = on_passed};
	err = moment_look(&m);
	if (err == 0)
		err = make_asked(&m, call->to);
	if (err != 0)
		code = gov_complain(err == -ERANGE ? EXIT_TRIMMED : err == -EINVAL ? EXIT_USAGE :
		    EXIT_FAILED, "%s", v.why);
	else if ((err = call->tar ? write_tar(&m) : write_checkpoint(&m)) != 0)
		code = gov_fail("cannot write the restored files: %s", strerror(-err));
	else
		gov_note("%s: fetched revision %" PRIu64 " (%s)", bucket_name(v.bucket), m.rev,
		    when_print(m.time_ns / NS_PER_S, when));
	if (code == EXIT_OK && call->to == NULL && m.head.epoch != 0)
		gov_note("the archive was last updated at %s; any later changes are missing",
		    when_print(m.head.time_ms / 1000, when));
	if (m.store != NULL)
		store_pass_on(m.store); /* to nobody: it needn't be on the disk */
	moment_fini(&m);
	vault_close(&v);
	return code;
}

/* ---- for a new host ---- */

static bool
has_member(const struct moment *m, uint64_t id)
{
	struct store_txn *txn = store_begin(m->store, STORE_READ);
	struct tree_member member;
	bool has = tree_member_get(txn, id, &member);

	store_abort(txn);
	return has;
}

/* From the entry by which it has joined the others keep what it lacks. */
static int
seed_again(struct moment *m, uint64_t member)
{
	uint64_t until_ns = clock_now_ns() + JOINED_NS;
	int err = moment_resume(m);

	while (err == 0 && !has_member(m, member) && clock_now_ns() < until_ns) {
		(void)poll(NULL, 0, POLL_MS);
		err = vault_get_head(m->vault, &m->head);
		if (err == 0)
			err = head_catalog(&m->head, &m->catalog);
		if (err == 0)
			err = moment_go_on(m, MOMENT_ANY, MOMENT_ANY, MOMENT_ANY);
	}
	return err;
}

/* Any tree will do: the rest comes as it does to all hosts that are behind. */
static int
seed_first(struct moment *m)
{
	int err = vault_check_current(m->vault);

	if (err == 0)
		err = moment_look(m);
	if (err == 0)
		err = moment_make(m, MOMENT_ANY, MOMENT_ANY);
	return err == -ERANGE && m->index != 0 ? 0 : err;
}

int
seed_main(const struct call *call)
{
	char dir[LIMIT_PATH], cluster[33];
	static struct moment m;
	uint64_t member = 0;
	struct vault v;
	int code = open_entered(&v, call);

	if (code != EXIT_OK)
		return code;
	snprintf(dir, sizeof(dir), "%s/" SEED_NAME, call->state);
	hex_print(v.cluster, sizeof(v.cluster), cluster);
	m = (struct moment){.vault = &v, .dir = dir, .passed = on_passed};
	if (call->member != NULL)
		(void)hex_parse_u64(call->member, &member);
	if (call->cluster != NULL && strcmp(call->cluster, cluster) != 0)
		code = gov_fail("%s: this archive belongs to another cluster; check the URL",
		    bucket_name(v.bucket));
	else if ((member != 0 ? seed_again(&m, member) : seed_first(&m)) != 0)
		code = gov_fail("%s", v.why);
	else
		gov_print_json(json_pack("{s:s, s:I, s:s}", "cluster", cluster, "rev",
		    (json_int_t)m.rev, "url", call->url));
	moment_fini(&m);
	if (code != EXIT_OK && member == 0)
		(void)store_remove_lmdb(dir);
	vault_close(&v);
	return code;
}
