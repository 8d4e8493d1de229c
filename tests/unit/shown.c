/*
 * shown.c: what a process finds of a file, case by case (F2).
 */
#include "config.h"

#include <sys/stat.h>
#include <utlist.h>

#include "files/content/shown.h"
#include "files/content/version.h"
#include "tests/tap.h"

enum { MAX = 4 };

/* The file: "base" of user 5, set-user-ID, changed at 100. */
static const struct shown_base committed = {
	.attr = {.mode = S_IFREG | 04755, .uid = 5, .gid = 5, .size = 4, .mtime_ns = 100},
	.content = {"base", 4},
};
static const struct shown_base empty = {.attr = {.mode = S_IFREG | 0600, .mtime_ns = 100}};

/*
 * A draft a word: the number of its process, then what isn't as usual: * made the file,
 * ~ closed it, u no root, > asks by a handle of it, m0640 and t7 set mode and time; then
 * the content: = whole, + appended, [ what it lies on ], ( a commit under way that adds ).
 */
static struct draft *
drafts_of(const char *text, const struct draft **through)
{
	static struct draft all[MAX];
	static struct version versions[2 * MAX], *v = versions;
	static struct submission commits[MAX];
	struct draft *list = NULL, *d = all;
	size_t len;

	for (v = versions; *text != '\0'; text += strspn(text, " "), d++) {
		*d = (struct draft){.dirty = true, .n_open = 1};
		buf_init(&d->bytes, 100);
		d->process = (pid_t)strtol(text, (char **)&text, 10);
		for (; *text != '\0' && *text != ' '; text += len) {
			len = 1;
			d->made |= *text == '*';
			d->n_open -= *text == '~';
			d->cred.uid = *text == 'u' ? 5 : d->cred.uid;
			*through = *text == '>' ? d : *through;
			if (*text == 'm') {
				d->given = (struct given){.set = SETATTR_MODE,
				    .mode = (uint32_t)strtoul(text + 1, NULL, 8)};
				len = 5;
			} else if (*text == 't') {
				d->keep_times = true;
				d->mtime_ns = strtoul(text + 1, NULL, 10);
				len = 2;
			} else if (strchr("=+[(", *text) != NULL) {
				len = 1 + strcspn(text + 1, " +])");
			}
			if (*text == '=' || *text == '+')
				buf_raw(&d->bytes, text + 1, len - 1);
			d->whole |= *text == '=';
			d->parts.added |= *text == '+';
			if (*text != '[' && *text != '(')
				continue;
			*v = (struct version){.bytes = (uint8_t *)text + 1, .size = len - 1};
			if (*text == '[') {
				d->base = v++;
			} else {
				d->commit = (struct draft_commit){.state = COMMIT_SENT,
				    .submission = &commits[d - all], .adds = true};
				d->commit.submission->version = v++;
			}
			len++;
		}
		DL_APPEND(list, d);
	}
	return list;
}

/* 12 was run by 1. */
static bool
was_run_by(pid_t process, pid_t by)
{
	return process == 12 && by == 1;
}

static bool
in_group(const struct credentials *cred, uint32_t gid)
{
	return cred->gid == gid;
}

static const struct {
	const char *drafts;
	pid_t process;
	const char *finds, *what;
	const struct shown_base *view;
	uint32_t mode;	   /* 0: the file's */
	uint64_t mtime_ns; /* 0: the file's */
} cases[] = {
	{"", 1, "base", "without drafts what is committed", &committed, 0, 0},
	{"1=new", 1, "new", "a process finds what it has written", &committed, 0, 0},
	{"1=new", 2, "base", "others don't", &committed, 0, 0},
	{"1=new", 12, "base", "nor do those it runs", &committed, 0, 0},
	{"1=one 2=two", 2, "two", "each finds its own", &committed, 0, 0},
	{"1=", 1, "", "also where that is nothing", &committed, 0, 0},
	{"1~=new", 1, "base", "not what it has closed", &committed, 0, 0},
	{"1+more", 1, "basemore", "what is appended stands behind", &committed, 0, 0},
	{"1[old]+more", 1, "oldmore", "what was there then", &committed, 0, 0},
	{"1[old](er)+more", 1, "oldermore", "and what is under way", &committed, 0, 0},
	{"1(er)=whole", 1, "whole", "of which a whole content has its part", &committed, 0, 0},
	{"1=one 2>=two", 1, "two", "by a handle it got it finds what was written there",
	    &committed, 0, 0},
	{"1*=new", 12, "new", "a new file is found by those its maker runs", &empty, 0, 0},
	{"1=new", 12, "", "not by those of who hasn't made it", &empty, 0, 0},
	{"1*=new", 2, "", "nor by others", &empty, 0, 0},
	{"1*=new", 12, "base", "nor when it has a content", &committed, 0, 0},
	{"1*m0640", 1, "", "a mode is set of a new file", &empty, 0640, 0},
	{"1*m0640", 1, "base", "and hides no content", &committed, 0640, 0},
	{"1*m0640", 2, "", "others have the old one", &empty, 0600, 0},
	{"1t7=new", 1, "new", "a time that was set counts", &committed, 0, 7},
	{"1t7=new", 2, "base", "for who has set it", &committed, 0, 100},
	{"1u=new", 1, "new", "who isn't root writes no set-user-ID program", &committed, 0755, 0},
	{"1um4711=new", 1, "new", "unless he says so then", &committed, 04711, 0},
	{"1u=new", 2, "base", "what others may run is as it was", &committed, 04755, 0},
};

static void
test(unsigned i)
{
	struct asker who = {NULL, cases[i].process, was_run_by, in_group};
	const struct shown_base *v = cases[i].view;
	struct draft *all = drafts_of(cases[i].drafts, &who.through), *d;
	uint32_t mode = cases[i].mode != 0 ? cases[i].mode : v->attr.mode & 07777;
	uint64_t mtime_ns = cases[i].mtime_ns != 0 ? cases[i].mtime_ns : v->attr.mtime_ns;
	struct buf content;
	struct shown s;

	shown(v, all, &who, &s);
	buf_init(&content, 100);
	for (int n = 0; n < SHOWN_PARTS; n++)
		buf_raw(&content, s.parts[n].ptr, s.parts[n].len);
	ok(slice_eq(buf_slice(&content), slice_str(cases[i].finds)) &&
		s.attr.size == content.len && (s.attr.mode & 07777) == mode &&
		s.attr.mtime_ns == mtime_ns, "F2: %s: %s", cases[i].drafts, cases[i].what);
	buf_fini(&content);
	DL_FOREACH (all, d)
		buf_fini(&d->bytes);
}

int
main(void)
{
	for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++)
		test(i);
	return done_testing();
}
