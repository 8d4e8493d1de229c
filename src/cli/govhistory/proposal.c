/*
 * proposal.c: one is read, and shown as a patch.
 */
#include "config.h"

#include "govhistory/proposal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "base/line.h"
#include "base/when.h"
#include "command/command.h"
#include "govhistory/difference.h"
#include "govhistory/govhistory.h"

int
proposal_read(struct proposal *p)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/.gov/proposals/%" PRIu64, p->place.mount, p->id);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return -errno;
	json_decref(p->facts);
	p->facts = gov_read_json(fd);
	close(fd);
	return p->facts != NULL ? 0 : -ENOENT;
}

int
proposal_open(const struct gov_args *args, const char *id, struct proposal *ret)
{
	uint64_t shown;
	int err = 0;

	*ret = (struct proposal){0};
	if (id != NULL && (!gov_parse_rev(id, &ret->id) || ret->id == 0))
		return gov_usage("%s: not a proposal number", id);
	if (!gov_find_mount(args, &ret->place))
		return EXIT_FAILED;
	(void)gov_barrier(ret->place.mount, &shown);
	if (id == NULL || (err = proposal_read(ret)) == 0)
		return EXIT_OK;
	proposal_close(ret);
	return err == -ENOENT ? gov_fail("there is no proposal %s; run 'gov proposals' to list "
	    "them", id) :
	    gov_fail("proposal %s: %s", id, strerror(-err));
}

void
proposal_close(struct proposal *p)
{
	json_decref(p->facts);
	gov_place_fini(&p->place);
}

int
proposal_changes(const struct proposal *p, struct buf *ret, struct draft_end *ret_end)
{
	int fd = open(p->place.mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err = 0;
	struct govfs_proposed told = {.id = p->id};

	do {
		told.piece.at = (uint32_t)ret->len;
		if (fd == -1 || ioctl(fd, GOVFS_IOC_PROPOSED, &told) == -1)
			err = errno;
		else
			buf_raw(ret, told.piece.bytes, told.piece.len);
	} while (err == 0 && told.piece.len != 0 && buf_error(ret) == 0);
	if (fd != -1)
		close(fd);
	ret_end->trial_s = told.seconds;
	ret_end->temporary = told.temporary != 0;
	if (err == 0 && buf_error(ret) == 0)
		return EXIT_OK;
	return gov_fail("proposal %" PRIu64 ": %s", p->id,
	    err == ENOENT ? "no longer open" :
	    err == EACCES ? "only users who may approve the proposal can view its changes" :
	    strerror(err != 0 ? err : ENOMEM));
}

void
proposal_who(const json_t *o, char *ret, size_t size)
{
	const struct passwd *pw = getpwuid((uid_t)gov_int(o, "uid"));

	if (pw != NULL && strcmp(pw->pw_name, gov_str(o, "by")) == 0)
		snprintf(ret, size, "%s", pw->pw_name);
	else
		snprintf(ret, size, "%s (%lld)", gov_str(o, "by"), gov_int(o, "uid"));
}

static void
print_said(const json_t *o, const char *when_key, const char *what, const char *text)
{
	char who[64], when[WHEN_BYTES];

	proposal_who(o, who, sizeof(who));
	when_print((uint64_t)gov_int(o, when_key), when);
	gov_print("%s  %s %s%s%s", when, who, what, *text != '\0' ? ": " : "", text);
}

static void
print_facts(const json_t *facts)
{
	const char *state = gov_str(facts, "state");
	const json_t *note;
	size_t i;

	gov_print("proposal %lld, at /%s: %s, with %lld of %lld approvals", gov_int(facts, "id"),
	    gov_str(facts, "path"), state, gov_int(facts, "approvals"), gov_int(facts, "needs"));
	print_said(facts, "since_s", "proposes", gov_str(facts, "message"));
	json_array_foreach(json_object_get(facts, "notes"), i, note) {
		const char *says = gov_str(note, "says");

		print_said(note, "at_s", strcmp(says, "yes") == 0 ? "approves" :
		    strcmp(says, "no") == 0 ? "rejects" : "comments", gov_str(note, "text"));
	}
	if (strcmp(state, "stale") == 0)
		gov_print("A file has changed since this was proposed; the author can run: gov "
		    "proposals --merge %lld", gov_int(facts, "id"));
	if (gov_int(facts, "rev") != 0)
		gov_print("Run 'gov show %lld' to see the applied change", gov_int(facts, "rev"));
	if (gov_int(facts, "replaced_by") != 0)
		gov_print("Replaced by proposal %lld", gov_int(facts, "replaced_by"));
}

/* What no line of a patch says; who approves has to see a mode as well. */
static void
print_beside(const struct apply_item *i, const char *path, bool there)
{
	char target[LIMIT_SYMLINK + 1] = "";

	if (i->what == APPLY_FILE && there)
		return;
	fputs("# ", stdout);
	path_print(path, stdout);
	if (i->what == APPLY_REMOVE)
		fputs(" is removed", stdout);
	else if (i->what == APPLY_FILE || i->what == APPLY_DIR)
		printf(" is created with mode %04o", i->mode & 07777);
	if (i->what == APPLY_LINK) {
		(void)line_show(i->content, target, sizeof(target) - 1);
		printf(" is a link to %s", target);
	}
	if (i->what == APPLY_ATTR && (i->flags & SETATTR_MODE))
		printf(" gets mode %04o", i->mode & 07777);
	if (i->what == APPLY_ATTR && (i->flags & (SETATTR_UID | SETATTR_GID)))
		printf(" gets owner %u:%u", i->uid, i->gid);
	putchar('\n');
}

/* Against what it was made for; where that isn't kept, against what is there now. */
static void
print_item(const struct proposal *p, const struct apply_item *i, uint64_t now)
{
	const struct tree_draft d = {.place = p->place};
	char path[LIMIT_PATH + 1] = "";
	struct stat st = {0};
	struct buf old;
	int err;

	(void)slice_copy(path, i->path);
	buf_init(&old, LIMIT_FILE_MAX);
	err = draft_read(&d, (uint64_t)gov_int(p->facts, "base"), path, &st, &old);
	if (err != 0 && err != -EACCES && strcmp(gov_str(p->facts, "state"), "open") == 0)
		err = draft_read(&d, now, path, &st, &old);
	print_beside(i, path, st.st_mode != 0);
	if (err != 0 && st.st_mode != 0)
		puts("# the current content is not retained, or you lack permission to read it");
	if (i->what == APPLY_FILE || (i->what == APPLY_REMOVE && S_ISREG(st.st_mode)))
		patch_print_texts(path, S_ISREG(st.st_mode) ? buf_slice(&old) : SLICE_EMPTY,
		    i->content, pager_colours(), stdout);
	buf_fini(&old);
}

static int
print_changes(const struct proposal *p)
{
	struct draft_end end = {0};
	struct apply_item item;
	struct buf changes;
	struct reader r;
	uint64_t now = 0;
	int code;

	buf_init(&changes, LIMIT_FILE_MAX);
	code = proposal_changes(p, &changes, &end);
	(void)gov_barrier(p->place.mount, &now);
	if (code == EXIT_OK && end.trial_s != 0)
		gov_print("The change is rolled back after %" PRIu32 " s%s", end.trial_s,
		    end.temporary ? "" : ", unless its author confirms it");
	putchar('\n');
	for (reader_init(&r, buf_slice(&changes)); code == EXIT_OK && apply_next(&r, &item) > 0;)
		print_item(p, &item, now);
	buf_fini(&changes);
	return code;
}

int
proposal_show(const struct gov_args *args, const char *id)
{
	struct proposal p;
	const char *state;
	int code = proposal_open(args, id, &p);

	if (code != EXIT_OK)
		return code;
	state = gov_str(p.facts, "state");
	if (args->json) {
		gov_print_json(json_incref(p.facts));
	} else {
		pager_begin();
		print_facts(p.facts);
		if (strcmp(state, "open") == 0 || strcmp(state, "stale") == 0)
			code = print_changes(&p);
	}
	proposal_close(&p);
	return code;
}
