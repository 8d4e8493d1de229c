/*
 * submit.c: changes go to the daemon, to be made, or proposed where that has to be.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/line.h"
#include "govhistory/proposal.h"
#include "rules/rules.h"

/* By his number, so that he is the same with sudo(8) and without. */
void
proposal_person(struct govfs_person *ret)
{
	const char *name = gov_person(), *sudo = getenv("SUDO_UID");
	const struct passwd *pw = getpwnam(name);

	*ret = (struct govfs_person){.uid = pw != NULL ? pw->pw_uid :
	    sudo != NULL ? (uint32_t)strtoul(sudo, NULL, 10) : getuid()};
	ret->name[line_clean(slice_str(name), ret->name, LIMIT_USER)] = '\0';
	if (ret->name[0] == '\0')
		ret->name[0] = '?';
}

static int
hand_over(int fd, struct slice changes, unsigned long request, struct govfs_proposal *p)
{
	struct govfs_piece piece = {0};

	gov_job_step("submitting the changes");
	for (size_t at = 0; at < changes.len; at += piece.len) {
		size_t left = changes.len - at;

		gov_job_count(at, changes.len);
		piece.at = (uint32_t)at;
		piece.len = (uint32_t)(left < sizeof(piece.bytes) ? left : sizeof(piece.bytes));
		memcpy(piece.bytes, (const uint8_t *)changes.ptr + at, piece.len);
		if (ioctl(fd, GOVFS_IOC_PIECE, &piece) == -1)
			return -errno;
	}
	gov_job_step("waiting for the commit");
	return ioctl(fd, request, p) == -1 ? -errno : 0;
}

int
changes_submit(const char *mount, struct slice changes, uint64_t since,
    const struct draft_end *end, struct submitted *ret)
{
	struct govfs_proposal p = {.trial = {{.since = since}, end->trial_s, end->temporary},
	    .replaces = end->replaces};
	const struct govfs_apply *a = &p.trial.apply;
	int fd = open(mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err = 0;

	if (fd == -1)
		return -errno;
	if (p.replaces == 0)
		err = hand_over(fd, changes, end->trial_s != 0 ? GOVFS_IOC_TRIAL : GOVFS_IOC_APPLY,
		    &p);
	ret->proposed = p.replaces != 0 ||
	    (err == 0 && a->err == -EACCES && strcmp(a->why, RULES_UNAPPROVED) == 0);
	if (ret->proposed) {
		proposal_person(&p.person);
		err = hand_over(fd, changes, GOVFS_IOC_PROPOSE, &p);
	}
	close(fd);
	ret->apply = *a;
	return err;
}

int
proposal_tell_made(const struct gov_args *args, const char *path, uint64_t id)
{
	if (args->json)
		gov_print_json(json_pack("{s:I}", "proposal", (json_int_t)id));
	gov_note("%s: not changed yet: proposal %" PRIu64 " needs approval; ask a reviewer to run: "
	    "gov approve %" PRIu64, path, id, id);
	return EXIT_PROPOSED;
}
