/*
 * checker.c: govfs-check, which runs the checks of one change for the daemon; or one, by hand.
 *
 * A program of its own: parsers of what users write stay out of the one that carries the mount.
 */
#include "config.h"

#include "checker/checker.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/line.h"
#include "rules/rules.h"

enum { PASSES, FAILS, MISUSED };

struct checking {
	struct sandbox sandbox;
	const char *keep; /* NULL: by hand */
	uid_t uid;
};

static int
usage(FILE *f, int code)
{
	fputs("usage: govfs-check [--programs DIR] CHECK FILE\n", f);
	return code;
}

/* Path and words are cut so that one line has room for where it is kept. */
static int
tell_failed(const struct checking *c, const struct demand *d, const char *said)
{
	size_t cut = d->path.len > 80 ? d->path.len - 80 : 0;
	char path[81], words[2048], kept[PATH_MAX];

	path[line_clean(slice_of((const char *)d->path.ptr + cut, d->path.len - cut), path,
	    sizeof(path) - 1)] = '\0';
	words[line_clean(slice_str(said), words, c->keep != NULL ? 220 : sizeof(words) - 1)] = '\0';
	printf("%s%s was rejected by validator %.*s: %s",
	    cut != 0 ? "..." : c->keep != NULL ? "/" : "", path,
	    (int)d->check.len, (const char *)d->check.ptr, words);
	if (c->keep != NULL && keep_refused(c->keep, c->uid, d, kept, sizeof(kept)) == 0)
		printf("; the rejected content is saved in %s", kept);
	putchar('\n');
	return FAILS;
}

static int
check_one(const struct checking *c, const struct demand *d)
{
	char said[2048];

	return sandbox_check(&c->sandbox, d, said, sizeof(said)) ? PASSES : tell_failed(c, d, said);
}

static int
check_all(const struct checking *c, struct slice list)
{
	uint64_t until_ns = clock_now_ns() + LIMIT_CHECKS_S * NS_PER_S;
	struct demand d;
	struct reader r;
	int more;

	for (reader_init(&r, list); (more = demand_next(&r, &d)) > 0;) {
		if (clock_now_ns() > until_ns) {
			printf("validation took more than %d s; split the change into smaller "
			    "parts\n",
			    LIMIT_CHECKS_S);
			return FAILS;
		}
		if (check_one(c, &d) != PASSES)
			return FAILS;
	}
	return more == 0 && list.len != 0 ? PASSES : MISUSED;
}

static int
read_all(int fd, struct buf *ret)
{
	char piece[65536];
	ssize_t n;

	if (fd < 0)
		return -errno;
	while (buf_error(ret) == 0 && (n = read(fd, piece, sizeof(piece))) != 0) {
		if (n < 0)
			return -errno;
		buf_raw(ret, piece, (size_t)n);
	}
	return buf_error(ret) == -EMSGSIZE ? -EFBIG : buf_error(ret);
}

static int
check_input(const struct checking *c, const char *check, const char *file)
{
	struct buf input;
	int err, code = MISUSED;

	buf_init(&input, file != NULL ? LIMIT_FILE_MAX : LIMIT_BATCH_BYTES);
	err = read_all(file != NULL ? open(file, O_RDONLY | O_CLOEXEC) : STDIN_FILENO, &input);
	if (err != 0)
		fprintf(stderr, "govfs-check: %s: %s\n", file != NULL ? file : "standard input",
		    strerror(-err));
	else if (file == NULL)
		code = check_all(c, buf_slice(&input));
	else
		code = check_one(c, &(const struct demand){slice_str(check), slice_str(file),
		    buf_slice(&input)});
	buf_fini(&input);
	return code;
}

int
main(int argc, char **argv)
{
	static const struct option longs[] = {
	    {"programs", required_argument, NULL, 'p'}, {"hide", required_argument, NULL, 'm'},
	    {"keep", required_argument, NULL, 'k'}, {"for", required_argument, NULL, 'u'},
	    {"help", no_argument, NULL, 'h'}, {0}};
	struct checking c = {.sandbox.programs = "/etc/govfs/checks"};
	int option;

	while ((option = getopt_long(argc, argv, "h", longs, NULL)) != -1) {
		if (option == 'p')
			c.sandbox.programs = optarg;
		else if (option == 'm')
			c.sandbox.hide = optarg;
		else if (option == 'k')
			c.keep = optarg;
		else if (option == 'u')
			c.uid = (uid_t)strtoul(optarg, NULL, 10);
		else
			return option == 'h' ? usage(stdout, PASSES) : usage(stderr, MISUSED);
	}
	if (c.keep != NULL && argc == optind)
		return check_input(&c, NULL, NULL);
	if (argc - optind != 2 || !rule_is_program(slice_str(argv[optind])))
		return usage(stderr, MISUSED);
	return check_input(&c, argv[optind], argv[optind + 1]);
}
