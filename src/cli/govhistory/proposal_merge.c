/*
 * proposal_merge.c: what others have changed since comes into a proposal, by diff3(1).
 *
 * That makes another one, which nobody has approved.
 */
#include "config.h"

#include <sys/mman.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fullio.h"
#include "command/command.h"
#include "govhistory/proposal.h"

/* As diff3(1) ends; the three are files in memory, which it inherits. */
static int
merge_texts(struct slice mine, struct slice then, struct slice now, struct buf *ret)
{
	const struct slice texts[] = {mine, then, now, SLICE_EMPTY};
	char names[4][32];
	const char *const argv[] = {"sh", "-c", "diff3 -m -- \"$1\" \"$2\" \"$3\" > \"$4\"", "sh",
	    names[0], names[1], names[2], names[3], NULL};
	int fds[4], status = 0;

	for (int i = 0; i < 4; i++) {
		fds[i] = memfd_create("text", 0);
		snprintf(names[i], sizeof(names[i]), "/dev/fd/%d", fds[i]);
		if (full_pwrite(fds[i], texts[i].ptr, texts[i].len, 0) != 0)
			status = 2;
	}
	status = status != 0 ? status : gov_run(NULL, argv);
	if (status == 0 && gov_read(fds[3], ret) != 0)
		status = 2;
	for (int i = 0; i < 4; i++)
		close(fds[i]);
	return status;
}

/* False: somebody has to look at it, which has been said. */
static bool
merge_item(const struct proposal *p, struct apply_item i, uint64_t now, struct buf *changes)
{
	const struct tree_draft d = {.place = p->place};
	struct buf was, is, merged;
	struct stat a = {0}, b = {0};
	char path[LIMIT_PATH + 1] = "";
	int err, status = 0;

	(void)slice_copy(path, i.path);
	buf_init(&was, LIMIT_FILE_MAX);
	buf_init(&is, LIMIT_FILE_MAX);
	buf_init(&merged, LIMIT_FILE_MAX);
	err = draft_read(&d, (uint64_t)gov_int(p->facts, "base"), path, &a, &was);
	if (err != draft_read(&d, now, path, &b, &is) || (err != 0 && err != -ENOENT) ||
	    (a.st_mode & S_IFMT) != (b.st_mode & S_IFMT))
		status = 2;
	else if (i.what != APPLY_ATTR && !slice_eq(buf_slice(&was), buf_slice(&is)))
		status = i.what != APPLY_FILE ? 2 :
		    merge_texts(i.content, buf_slice(&was), buf_slice(&is), &merged);
	if (i.what == APPLY_FILE && !slice_eq(buf_slice(&was), buf_slice(&is)))
		i.content = buf_slice(&merged);
	if (status == 0)
		apply_add(changes, &i);
	else
		gov_fail("%s: %s", path, status == 1 ?
		    "merge conflict: both sides changed the same lines" :
		    "the two versions cannot be merged automatically");
	buf_fini(&was);
	buf_fini(&is);
	buf_fini(&merged);
	return status == 0;
}

static int
propose_anew(const struct gov_args *args, const struct proposal *p, struct slice changes,
    uint64_t now, const struct draft_end *end)
{
	struct submitted s;
	char path[LIMIT_PATH];
	int err = changes_submit(p->place.mount, changes, now, end, &s);

	snprintf(path, sizeof(path), "%s/%s", p->place.mount, gov_str(p->facts, "path"));
	if (err != 0 || (s.apply.err != 0 && *s.apply.why == '\0'))
		return gov_fail_errno(path, err != 0 ? err : s.apply.err);
	if (s.apply.err != 0)
		return gov_fail("proposal %" PRIu64 " was not updated: %s", p->id, s.apply.why);
	(void)proposal_tell_made(args, path, s.apply.rev);
	return EXIT_OK;
}

int
proposal_merge(const struct gov_args *args, const struct proposal *p)
{
	struct draft_end end = {.replaces = p->id};
	struct buf changes, merged;
	struct apply_item item;
	struct reader r;
	uint64_t now;
	int code = gov_say_unless(args, gov_str(p->facts, "message"));
	int err = gov_barrier(p->place.mount, &now);

	if (code != EXIT_OK || err != 0)
		return code != EXIT_OK ? code : gov_fail_barrier(p->place.mount, err);
	buf_init(&changes, LIMIT_FILE_MAX);
	buf_init(&merged, LIMIT_FILE_MAX);
	code = proposal_changes(p, &changes, &end);
	reader_init(&r, buf_slice(&changes));
	while (code != EXIT_FAILED && apply_next(&r, &item) > 0)
		code = merge_item(p, item, now, &merged) ? code : EXIT_CONFLICT;
	if (code == EXIT_CONFLICT)
		gov_fail("create a new proposal with 'gov edit', and close this one with 'gov "
		    "reject %" PRIu64 "'",
		    p->id);
	else if (code == EXIT_OK && buf_error(&merged) != 0)
		code = gov_fail("the merged change exceeds 4 MiB, the limit for one commit");
	else if (code == EXIT_OK)
		code = propose_anew(args, p, buf_slice(&merged), now, &end);
	buf_fini(&changes);
	buf_fini(&merged);
	return code;
}
