/*
 * retire.c: moving a cluster from one archive prefix to another.
 *
 * A prefix has one key for its whole life, and its objects are never rewritten.  Rotating the key
 * and purging a secret therefore both start a new prefix.  These commands finish the move.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <stdio.h>

#include "base/marks.h"
#include "vault/moment.h"

static json_t *
ask_own_daemon(const struct call *call, const char *request)
{
	char control[LIMIT_PATH];

	snprintf(control, sizeof(control), "%s/control", call->state);
	return gov_request(&(const struct gov_place){.control = control},
	    json_pack("{s:s}", "request", request));
}

int
disable_main(const struct call *call)
{
	json_t *reply = ask_own_daemon(call, "archive-disable");

	if (reply == NULL)
		return EXIT_FAILED;
	json_decref(reply);
	gov_print("archiving is disabled: this cluster no longer expects an archive");
	return EXIT_OK;
}

static int
open_for_this_cluster(struct vault *v, const struct call *call)
{
	struct identity id;

	if (identity_load(call->state, &id) != 0)
		return gov_fail("%s: cannot read this host's identity; run this command as root "
		    "on a host of the cluster", call->state);
	if (open_entered(v, call) != EXIT_OK)
		return EXIT_FAILED;
	return memcmp(v->cluster, id.cluster, sizeof(id.cluster)) == 0 ? EXIT_OK :
	    gov_fail("%s: this archive belongs to another cluster; check the URL",
		bucket_name(v->bucket));
}

int
refollow_main(const struct call *call)
{
	char before[LIMIT_PATH];
	struct vault v = {0};
	int err, code;

	if (!mark_get(call->state, MARK_FOLLOWS, before, sizeof(before)))
		return gov_fail("this host is not a mirror; to change a voter's archive, set url "
		    "under [archive] in govfs.conf and reload govfsd");
	code = open_for_this_cluster(&v, call);
	if (code == EXIT_OK && vault_check_current(&v) != 0)
		code = gov_fail("%s", v.why);
	vault_close(&v);
	if (code != EXIT_OK)
		return code;
	err = mark_put(call->state, MARK_FOLLOWS, call->url);
	if (err != 0)
		return gov_fail("%s/" MARK_FOLLOWS ": %s", call->state, strerror(-err));
	gov_print("this mirror will follow the archive %s after you run 'systemctl reload "
	    "govfs'", call->url);
	return EXIT_OK;
}

static int
check_members_moved(const struct call *call)
{
	json_t *status = ask_own_daemon(call, "status");
	const json_t *archive = json_object_get(status, "archive");
	bool moved = json_is_true(json_object_get(archive, "agreed")) &&
	    slice_eq(archive_location(gov_str(archive, "url")),
		archive_location(call->conf.archive_url));

	if (status == NULL)
		return EXIT_FAILED;
	json_decref(status);
	return moved ? EXIT_OK : gov_fail("not all voters and standbys use this host's [archive] "
	    "settings yet; upgrade and reload them all, then check 'gov health'");
}

/* The old archive is given up only after an actual restore of the new one. */
static int
check_successor(struct vault *current, struct vault *old)
{
	static struct moment m;
	static struct head head;
	int err = vault_get_head(old, &head);

	if (err != 0 && err != -EUCLEAN)
		return gov_fail("%s", old->why);
	m = (struct moment){.vault = current, .dir = scratch_store()};
	err = vault_check_current(current);
	if (err == 0)
		err = moment_look(&m);
	if (err == 0)
		err = moment_make(&m, MOMENT_ANY, MOMENT_ANY);
	if (err == 0 && m.index < head.last)
		err = vault_fail(current, -EAGAIN, "the new archive has not caught up with the old "
		    "archive; try again when 'gov status' shows no lag");
	if (m.store != NULL)
		store_pass_on(m.store);
	moment_fini(&m);
	return err == 0 ? EXIT_OK :
	    gov_fail("nothing was changed, because the new archive is not ready: %s", current->why);
}

/* Two URLs can name one place, for example through a symlink or a second endpoint. */
static int
mark_retired(struct vault *current, struct vault *old)
{
	int err = vault_put(old, VAULT_RETIRED, slice_str(bucket_name(current->bucket)));

	if (err != 0)
		return gov_fail("%s", old->why);
	err = vault_check_current(current);
	if (err == 0)
		return EXIT_OK;
	if (bucket_remove(old->bucket, VAULT_RETIRED) != 0)
		gov_note("%s; delete that object by hand", bucket_why(old->bucket));
	return err != -EREMCHG ? gov_fail("%s", current->why) :
	    gov_fail("%s: this is another name for the archive in use; give the URL of the old "
		"archive", bucket_name(old->bucket));
}

static int
retire_archive(const struct call *call, struct vault *old)
{
	static struct call own;
	struct vault current = {0};
	int code;

	if (call->is_own || call->conf.archive_url[0] == '\0')
		return gov_usage("give the URL of an archive that is no longer in use; first set a "
		    "new url in [archive] on all voters and standbys, see govfs-archive(8)");
	own = *call;
	own.url = call->conf.archive_url;
	own.key = NULL;
	code = check_members_moved(call);
	if (code == EXIT_OK)
		code = open_for_this_cluster(&current, &own);
	if (code == EXIT_OK)
		code = open_for_this_cluster(old, call);
	if (code == EXIT_OK)
		code = check_successor(&current, old);
	if (code == EXIT_OK)
		code = mark_retired(&current, old);
	vault_close(&current);
	return code;
}

int
retire_main(const struct call *call)
{
	struct vault old = {0};
	int code = retire_archive(call, &old);

	if (code == EXIT_OK)
		gov_print("%s: retired; its revisions can still be restored with --to",
		    bucket_name(old.bucket));
	vault_close(&old);
	return code;
}

/* Listings may lag, so the objects that the head names are deleted as well. */
static int
delete_contents(struct vault *v, size_t *ret_n)
{
	static struct head head;
	struct catalog c = {0};
	int err = vault_get_head(v, &head);

	if (err == 0 || err == -EUCLEAN)
		err = vault_list(v, &head, &c);
	for (size_t i = 0; err == 0 && i < c.n; i++)
		err = vault_remove(v, &c.all[i]);
	*ret_n = c.n;
	catalog_fini(&c);
	if (err == 0)
		err = vault_passed(v, bucket_remove(v->bucket, VAULT_HEAD));
	if (err == 0)
		err = vault_remove_heads(v, UINT64_MAX);
	if (err == 0)
		err = vault_passed(v, bucket_sweep(v->bucket, "tree", "tree/~"));
	return err != 0 ? err : vault_passed(v, bucket_sweep(v->bucket, "log", "log/~"));
}

int
purge_main(const struct call *call)
{
	struct vault old = {0};
	size_t n = 0;
	int code = call->yes ? retire_archive(call, &old) : gov_usage("purge permanently deletes "
	    "every checkpoint and log segment of the old archive; add --yes to confirm");

	if (code == EXIT_OK && delete_contents(&old, &n) != 0)
		code = gov_fail("%s; the purge is incomplete, run it again", old.why);
	if (code == EXIT_OK && bucket_is_versioned(old.bucket))
		code = gov_fail("%s: the bucket is versioned, so the deleted objects are still "
		    "readable; delete the noncurrent versions under this prefix with the "
		    "provider's tool", bucket_name(old.bucket));
	if (code == EXIT_OK)
		gov_print("%s: purged, %zu objects deleted", bucket_name(old.bucket), n);
	if (code == EXIT_OK && slice_begins(slice_str(bucket_name(old.bucket)), "s3:"))
		gov_note("purge cannot see copies that the store keeps by soft deletion, as Google "
		    "Cloud Storage does by default; check with the provider's tool");
	vault_close(&old);
	return code;
}
