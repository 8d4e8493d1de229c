/*
 * replace.c: see replace.h.
 */
#include "config.h"

#include "govhosts/replace.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/conf.h"
#include "base/durable.h"
#include "net/key.h"

#define RESERVED_KEY "key.next"
enum { KEY_PATH_BYTES = PATH_MAX + sizeof("/" RESERVED_KEY) };

static bool
conf_can_stay(const struct replacement *r)
{
	static struct conf conf;
	char why[512];
	const int err = conf_load(r->conf, &conf, why, sizeof(why));

	if (err != 0)
		return err == -ENOENT;
	if (conf.n_members > 0)
		return false;
	return !conf.has_cluster || (r->next_cluster != NULL &&
	    memcmp(conf.cluster, r->next_cluster, sizeof(conf.cluster)) == 0);
}

static bool
names_old_cluster(const char *section, const char *word)
{
	if (strcmp(section, "[members") == 0)
		return true;
	return strcmp(section, "[cluster") == 0 && strncmp(word, "id", 2) == 0 &&
	    strchr(" \t=", word[2]) != NULL;
}

static int
comment_out_cluster(const char *conf, FILE *to)
{
	FILE *from = fopen(conf, "re");
	char *line = NULL, section[32] = "";
	size_t size = 0;
	int err;

	if (from == NULL)
		return -errno;
	while (getline(&line, &size, from) > 0) {
		const char *word = line + strspn(line, " \t");

		if (*word == '[')
			snprintf(section, sizeof(section), "%.*s", (int)strcspn(word, "]"), word);
		fprintf(to, "%s%s", names_old_cluster(section, word) ? "# " : "", line);
	}
	err = ferror(from) ? -EIO : 0;
	free(line);
	fclose(from);
	return err;
}

static int
draft_conf(struct replacement *r)
{
	char *text = NULL;
	size_t len;
	FILE *f;
	int err;

	if (r->conf == NULL || conf_can_stay(r))
		return EXIT_OK;
	f = open_memstream(&text, &len);
	err = f == NULL ? -ENOMEM : comment_out_cluster(r->conf, f);
	if (f != NULL && fclose(f) != 0 && err == 0)
		err = -ENOMEM;
	if (err == 0)
		err = durable_draft(r->conf, text, r->conf_draft);
	free(text);
	if (err == 0)
		return EXIT_OK;
	r->conf_draft[0] = '\0';
	return gov_fail("cannot rewrite %s: %s; nothing was changed.  Remove [members] and the "
	    "cluster's id from that file, then run the command again", r->conf, strerror(-err));
}

/* Another command may have finished while this one waited for its confirmation or the lock. */
static int
check_same_host(const struct replacement *r, const json_t *status)
{
	json_t *now = gov_request(r->place, json_pack("{s:s}", "request", "status"));
	int code = now != NULL ? EXIT_OK : EXIT_FAILED;

	if (now != NULL && strcmp(gov_str(now, "id"), gov_str(status, "id")) != 0)
		code = gov_fail("another command has replaced this host's state, so nothing was "
		    "changed; run 'gov status'");
	json_decref(now);
	return code;
}

/* In another PID namespace, it has no number. */
static pid_t
find_daemon(const struct replacement *r)
{
	const pid_t pid = host_pid(r->place->control);

	if (pid <= 0)
		(void)gov_fail("the govfsd for %s runs outside this container; run the command "
		    "where govfsd runs", r->setup.state);
	return pid;
}

static int
stage_replacement(struct replacement *r)
{
	char name[NAME_MAX + 1];
	int err;

	if (find_daemon(r) <= 0)
		return EXIT_FAILED;
	if (!setup_can_replace(&r->setup, name))
		return gov_fail("%s/%s cannot be moved, because it is a mount point, immutable or "
		    "not writable; nothing was changed.  Correct that, then run the command again",
		    r->setup.state, name);
	err = setup_stage(&r->setup, r->stage);
	return err == 0 ? draft_conf(r) :
	    gov_fail("%s: %s; nothing was changed", r->setup.state, strerror(-err));
}

int
replace_begin(struct replacement *r, const char *state, const json_t *status)
{
	const int err = setup_lock(&r->setup, state);

	r->conf_draft[0] = '\0';
	if (err != 0)
		return gov_fail("%s: %s", state, setup_strerror(err));
	if (check_same_host(r, status) == EXIT_OK && stage_replacement(r) == EXIT_OK)
		return EXIT_OK;
	replace_abort(r);
	return EXIT_FAILED;
}

static const char *
key_path(const char *dir, const char *name, char ret[KEY_PATH_BYTES])
{
	snprintf(ret, KEY_PATH_BYTES, "%s/%s", dir, name);
	return ret;
}

static int
link_reserved_key(const struct replacement *r)
{
	char reserved[KEY_PATH_BYTES], staged[KEY_PATH_BYTES];

	return link(key_path(r->setup.state, RESERVED_KEY, reserved),
	    key_path(r->stage, "key", staged)) == 0 ? 0 : -errno;
}

static int
make_reserved_key(const struct replacement *r)
{
	char reserved[KEY_PATH_BYTES], staged[KEY_PATH_BYTES];
	struct host_key key;
	const int err = host_key_make(r->stage, &key);

	if (err != 0)
		return err;
	return link(key_path(r->stage, "key", staged),
	    key_path(r->setup.state, RESERVED_KEY, reserved)) == 0 ? 0 : -errno;
}

static int
fail_unchanged(const struct replacement *r, int err)
{
	return gov_fail("%s: %s; this host keeps its state.  Correct that, then run the command "
	    "again", r->setup.state, strerror(-err));
}

int
replace_reserve_key(const struct replacement *r)
{
	int err = link_reserved_key(r);

	if (err == -ENOENT)
		err = make_reserved_key(r);
	if (err == 0 && fsync(r->setup.dir_fd) != 0)
		err = -errno;
	return err == 0 ? EXIT_OK : fail_unchanged(r, err);
}

/* The old state has its own list of members, so it also runs with the rewritten configuration. */
static int
switch_state(struct replacement *r)
{
	const char *state = r->setup.state;
	int err = setup_prepare(&r->setup);
	pid_t pid;

	if (err != 0)
		return fail_unchanged(r, err);
	pid = find_daemon(r);
	if (pid <= 0 || host_end(state, pid) != EXIT_OK)
		return EXIT_FAILED;
	if (r->conf_draft[0] != '\0' && (err = durable_replace(r->conf_draft, r->conf)) != 0)
		return gov_fail("cannot rewrite %s: %s; correct that, start govfsd, and run the "
		    "command again", r->conf, strerror(-err));
	err = setup_commit(&r->setup, r->old);
	return err == 0 ? EXIT_OK : gov_fail("cannot replace %s: %s; correct that, and start "
	    "govfsd.  If it still has the old state, run the command again", state, strerror(-err));
}

int
replace_commit(struct replacement *r)
{
	const int code = switch_state(r);
	char reserved[KEY_PATH_BYTES];

	if (code == EXIT_OK) /* the old state needs no copy of the new one's key */
		(void)unlink(key_path(r->old, RESERVED_KEY, reserved));
	replace_abort(r);
	return code;
}

void
replace_abort(struct replacement *r)
{
	if (r->conf_draft[0] != '\0')
		(void)unlink(r->conf_draft);
	r->conf_draft[0] = '\0';
	setup_unlock(&r->setup);
}
