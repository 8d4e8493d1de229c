/*
 * patchfile.c: the parser.  Text between the diffs, such as a commit message, is ignored.
 */
#include "config.h"

#include "changes/patchfile.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>
#include <utlist.h>

#include "base/limits.h"

struct patch_parser {
	struct patchfile *patch;
	struct lines lines;
	size_t at;	    /* the current line */
	struct slice title; /* the rest of the last "diff --git" or "Index:" line */
	unsigned n_files;
	bool in_message; /* between the first line of a commit and its first diff */
};

static void *
patch_alloc(size_t n, size_t size)
{
	void *p = calloc(n, size);

	if (p == NULL)
		abort();
	return p;
}

static struct slice
skip_bytes(struct slice s, size_t n)
{
	return n < s.len ? slice_of((const char *)s.ptr + n, s.len - n) : slice_str("");
}

static char
first_byte(struct slice s)
{
	return *(s.len != 0 ? (const char *)s.ptr : "");
}

static struct slice
peek_line(const struct patch_parser *p, size_t ahead)
{
	return p->at + ahead < p->lines.n ? p->lines.at[p->at + ahead] : slice_str("");
}

static bool
take_prefix(struct slice *s, const char *prefix)
{
	if (!slice_begins(*s, prefix))
		return false;
	*s = skip_bytes(*s, strlen(prefix));
	return true;
}

static bool
take_suffix(struct slice *s, const char *suffix)
{
	size_t len = strlen(suffix);

	if (s->len < len || !slice_eq(skip_bytes(*s, s->len - len), slice_str(suffix)))
		return false;
	s->len -= len;
	return true;
}

static struct slice
chomp(struct slice line)
{
	(void)take_suffix(&line, "\n");
	(void)take_suffix(&line, "\r");
	return line;
}

static bool
take_number(struct slice *s, int base, size_t max_digits, size_t *ret)
{
	size_t n = 0;

	for (*ret = 0; n < max_digits && first_byte(*s) >= '0' && first_byte(*s) < '0' + base;
	    n++) {
		*ret = *ret * (size_t)base + (size_t)(first_byte(*s) - '0');
		*s = skip_bytes(*s, 1);
	}
	return n > 0;
}

/* "N" or "N,M".  Without M, ret[1] keeps its value. */
static bool
take_range(struct slice *s, size_t ret[2])
{
	return take_number(s, 10, 9, &ret[0]) &&
	    (!take_prefix(s, ",") || take_number(s, 10, 9, &ret[1]));
}

/* ---- headers ---- */

static char
take_escape(struct slice *s)
{
	static const char letters[] = "abtnvfr";
	char c = first_byte(*s);
	const char *letter = memchr(letters, c, sizeof(letters) - 1);
	size_t code;

	if (take_number(s, 8, 3, &code))
		return (char)code;
	*s = skip_bytes(*s, 1);
	return (char)(letter != NULL ? '\a' + (letter - letters) : c);
}

/* Replaces *name, undoing the C-style quoting of git and diff(1). */
static void
set_patch_name(char **name, struct slice s)
{
	char *text = patch_alloc(s.len + 1, 1);
	bool quoted = take_prefix(&s, "\"");
	size_t n = 0;

	while (strchr(quoted ? "\"" : "\t\r\n", first_byte(s)) == NULL) {
		char c = first_byte(s);

		s = skip_bytes(s, 1);
		if (quoted && c == '\\')
			c = take_escape(&s);
		if (c != '/' || n == 0 || text[n - 1] != '/') /* patch(1) counts "//" once */
			text[n++] = c;
	}
	if (strcmp(text, "/dev/null") == 0)
		*text = '\0';
	free(*name);
	*name = text;
}

/* diff -N dates an absent file to the epoch, in local time. */
static bool
is_dated_epoch(struct slice line)
{
	char text[64] = "";
	struct tm tm = {0};

	while (line.len != 0 && !take_prefix(&line, "\t"))
		line = skip_bytes(line, 1);
	if (line.len < sizeof(text))
		(void)slice_copy(text, line);
	return (strptime(text, "%Y-%m-%d %T", &tm) != NULL ||
	    strptime(text, "%a %b %d %T %Y", &tm) != NULL) && llabs(timegm(&tm)) < 86400;
}

static struct patch_file *
add_patch_file(struct patch_parser *p)
{
	struct patch_file *f = patch_alloc(1, sizeof(*f));

	DL_APPEND(p->patch->files, f);
	p->n_files++;
	f->begins_commit = p->in_message;
	p->in_message = false;
	return f;
}

/* Renames, mode changes and empty files have no names except in "diff --git OLD NEW". */
static void
parse_git_names(struct patch_file *f, struct slice names)
{
	const char *start = names.ptr, *blank = memmem(start, names.len, " \"", 2);

	if (blank == NULL)
		blank = memmem(start, names.len, " b/", 3);
	if (blank == NULL && first_byte(skip_bytes(names, names.len / 2)) == ' ')
		blank = start + names.len / 2;
	if (blank == NULL)
		blank = memchr(start, ' ', names.len);
	if (blank == NULL)
		blank = start;
	set_patch_name(&f->old, slice_of(start, (size_t)(blank - start)));
	set_patch_name(&f->now, skip_bytes(names, (size_t)(blank - start) + 1));
}

static bool
parse_git_header(struct patch_file *f, struct slice line)
{
	bool is_symlink = take_suffix(&(struct slice){line.ptr, line.len}, " 120000");
	size_t mode;

	f->creates |= slice_begins(line, "new file mode ");
	if (take_prefix(&line, "new file mode ") || take_prefix(&line, "new mode "))
		f->mode = take_number(&line, 8, 6, &mode) ? (uint32_t)mode & 0777 : 0;
	else if (take_prefix(&line, "old mode "))
		f->old_mode = take_number(&line, 8, 6, &mode) ? (uint32_t)mode & 0777 : 0;
	else if (slice_begins(line, "deleted file mode "))
		f->deletes = true;
	else if (slice_begins(line, "rename "))
		return f->renames = true;
	else if (slice_begins(line, "copy "))
		return f->copies = true;
	else if (!slice_begins(line, "index "))
		return slice_begins(line, "similarity ") || slice_begins(line, "dissimilarity ");
	f->is_symlink |= is_symlink;
	return true;
}

/* ---- hunks ---- */

static struct patch_hunk *
add_patch_hunk(struct patch_file *f)
{
	struct patch_hunk *h = patch_alloc(1, sizeof(*h));

	DL_APPEND(f->hunks, h);
	return h;
}

/* Returns the line's mark, or 0 if the patch is truncated.  Mail programs strip the mark of an
 * empty context line. */
static char
take_hunk_line(struct patch_parser *p, size_t mark_len, struct slice *ret)
{
	struct slice line = peek_line(p, 0), bare = line;

	if (!take_suffix(&bare, "\n"))
		return '\0';
	*ret = skip_bytes(line, bare.len < mark_len ? bare.len : mark_len);
	p->at++;
	if (slice_begins(peek_line(p, 0), "\\")) { /* "\ No newline at end of file" */
		ret->len--;
		p->at++;
	}
	return (char)(bare.len == 0 ? ' ' : first_byte(line));
}

static bool
parse_unified_hunk(struct patch_parser *p, struct patch_hunk *h)
{
	struct slice line = peek_line(p, 0);
	size_t old[2] = {0, 1}, now[2] = {0, 1};

	if (!take_prefix(&line, "@@ -") || !take_range(&line, old) || !take_prefix(&line, " +") ||
	    !take_range(&line, now) || old[1] > p->lines.n || now[1] > p->lines.n)
		return false;
	p->at++;
	h->at = old[0] - (old[0] != 0 && old[1] != 0);
	h->old.at = patch_alloc(old[1] + 1, sizeof(line));
	h->now.at = patch_alloc(now[1] + 1, sizeof(line));
	while (h->old.n < old[1] || h->now.n < now[1]) {
		char mark = take_hunk_line(p, 1, &line);

		h->after = mark == ' ' ? h->after + 1 : 0;
		h->before += mark == ' ' && h->before == h->old.n && h->before == h->now.n;
		if (mark != '+')
			h->old.at[h->old.n++] = line;
		if (mark != '-')
			h->now.at[h->now.n++] = line;
		if ((mark != ' ' && mark != '+' && mark != '-') || h->old.n > old[1] ||
		    h->now.n > now[1])
			return false;
	}
	/* The counts are too low if another added line follows. */
	return !slice_begins(peek_line(p, 0), "+");
}

static bool
is_context_line(struct slice line)
{
	return line.len > 2 && strchr(" +-!", first_byte(line)) != NULL &&
	    first_byte(skip_bytes(line, 1)) == ' ';
}

/* One half of a hunk in a context diff.  A half without changes has no lines. */
struct context_half {
	size_t first, count;
	size_t before, after; /* context lines at each end */
	struct lines all, context;
	bool has_counterpart; /* lines marked '!' need lines in the other half */
};

static bool
parse_context_half(struct patch_parser *p, const char *prefix, struct context_half *half)
{
	struct slice line = peek_line(p, 0);
	size_t range[2] = {0, 0};

	if (!take_prefix(&line, prefix) || !take_range(&line, range))
		return false;
	half->first = range[0];
	half->count = range[1] > range[0] ? range[1] - range[0] + 1 : 1;
	if (half->count > p->lines.n)
		return false;
	half->all.at = patch_alloc(half->count, sizeof(line));
	half->context.at = patch_alloc(half->count, sizeof(line));
	for (p->at++; half->all.n < half->count && is_context_line(peek_line(p, 0));) {
		char mark = take_hunk_line(p, 2, &line);

		if (mark == '\0')
			return false;
		half->has_counterpart |= mark == '!';
		half->after = mark == ' ' ? half->after + 1 : 0;
		half->before += mark == ' ' && half->before == half->all.n;
		half->all.at[half->all.n++] = line;
		if (mark == ' ')
			half->context.at[half->context.n++] = line;
	}
	if (half->all.n == 0)
		half->before = half->after = p->lines.n;
	return true;
}

static bool
take_context_half(struct context_half *half, struct context_half *other, struct lines *ret)
{
	struct lines *lines = half->all.n != 0 ? &half->all : &other->context;

	*ret = *lines;
	*lines = (struct lines){0};
	return ret->n == half->count || (ret->n == 0 && half->count == 1);
}

static bool
parse_context_hunk(struct patch_parser *p, struct patch_hunk *h)
{
	struct context_half old = {0}, now = {0};
	bool good;

	p->at++;
	good = parse_context_half(p, "*** ", &old) && parse_context_half(p, "--- ", &now) &&
	    old.has_counterpart == now.has_counterpart &&
	    take_context_half(&old, &now, &h->old) && take_context_half(&now, &old, &h->now);
	h->at = old.first - (old.first != 0 && h->old.n != 0);
	h->before = old.before < now.before ? old.before : now.before;
	h->after = old.after < now.after ? old.after : now.after;
	lines_fini(&old.all);
	lines_fini(&old.context);
	lines_fini(&now.all);
	lines_fini(&now.context);
	return good;
}

/* ---- files ---- */

static bool
at_file_names(const struct patch_parser *p)
{
	return (slice_begins(peek_line(p, 0), "--- ") && slice_begins(peek_line(p, 1), "+++ ")) ||
	    (slice_begins(peek_line(p, 0), "*** ") && slice_begins(peek_line(p, 1), "--- "));
}

static int
parse_names_and_hunks(struct patch_parser *p, struct patch_file *f)
{
	struct slice old = peek_line(p, 0), now = peek_line(p, 1);
	bool unified = first_byte(old) == '-';

	set_patch_name(&f->old, skip_bytes(old, 4));
	set_patch_name(&f->now, skip_bytes(now, 4));
	for (p->at += 2; slice_begins(peek_line(p, 0), unified ? "@@" : "********");) {
		struct patch_hunk *h = add_patch_hunk(f);

		if (!(unified ? parse_unified_hunk(p, h) : parse_context_hunk(p, h)) ||
		    h->before + h->after > h->old.n || h->before + h->after > h->now.n)
			return -EBADMSG;
	}
	if (f->hunks == NULL)
		return -EBADMSG;
	f->creates |= *f->old == '\0' || (f->hunks->old.n == 0 && is_dated_epoch(old));
	f->deletes |= *f->now == '\0' || (f->hunks->now.n == 0 && is_dated_epoch(now));
	return 0;
}

/* diff(1), git and svn replace some changes with a one-line notice. */
static bool
is_omission(struct patch_parser *p, struct slice line)
{
	static const char *const notices[][2] = {{"Binary files ", " differ"},
	    {"Binary file ", " has changed"}, {"Symbolic links ", " differ"}, {"Only in ", ""},
	    {"GIT binary patch", ""}, {"Cannot display: file marked as a binary type.", ""}};

	for (size_t i = 0; i < sizeof(notices) / sizeof(*notices); i++) {
		struct slice name = line;

		if (take_prefix(&name, notices[i][0]) && take_suffix(&name, notices[i][1])) {
			p->patch->omitted = name.len != 0 ? name : p->title;
			return true;
		}
	}
	return false;
}

static int
parse_patch_section(struct patch_parser *p)
{
	struct slice line = chomp(peek_line(p, 0));
	struct patch_file *f;

	if (at_file_names(p))
		return parse_names_and_hunks(p, add_patch_file(p));
	if (slice_begins(line, "From ") && take_suffix(&line, " Mon Sep 17 00:00:00 2001"))
		p->in_message = true;
	if (!p->in_message && is_omission(p, line))
		return -ENODATA;
	if (!p->in_message && slice_begins(line, "@@ -"))
		return -EBADMSG;
	p->at++;
	if (take_prefix(&line, "Index: "))
		p->title = line;
	if (!take_prefix(&line, "diff --git "))
		return 0;
	p->title = line;
	f = add_patch_file(p);
	parse_git_names(f, line);
	while (parse_git_header(f, chomp(peek_line(p, 0))))
		p->at++;
	if (at_file_names(p))
		return parse_names_and_hunks(p, f);
	if (is_omission(p, chomp(peek_line(p, 0))))
		return -ENODATA;
	return f->creates || f->deletes || f->renames || f->copies || f->mode != 0 ? 0 : -EBADMSG;
}

bool
patchfile_strip_cr(struct slice text, struct buf *ret)
{
	struct lines lines;
	size_t n_crlf = 0, n_lf = 0;

	lines_of(text, &lines);
	for (size_t i = 0; i < lines.n; i++) {
		struct slice line = lines.at[i];

		if (take_suffix(&line, "\r\n"))
			n_crlf++;
		else if (take_suffix(&line, "\n"))
			n_lf++;
		buf_raw(ret, line.ptr, line.len);
		if (line.len != lines.at[i].len)
			buf_u8(ret, '\n');
	}
	lines_fini(&lines);
	return n_crlf != 0 && n_lf == 0 && buf_error(ret) == 0;
}

int
patchfile_parse(struct slice text, struct patchfile *ret)
{
	struct patch_parser p = {.patch = ret, .title = slice_str("a file")};
	int err = 0;

	*ret = (struct patchfile){0};
	(void)take_prefix(&text, "\xef\xbb\xbf"); /* a byte-order mark */
	buf_init(&ret->converted, SIZE_MAX);
	ret->is_crlf = patchfile_strip_cr(text, &ret->converted);
	lines_of(ret->is_crlf ? buf_slice(&ret->converted) : text, &p.lines);
	while (err == 0 && p.at < p.lines.n)
		err = p.n_files > LIMIT_BATCHED ? -E2BIG : parse_patch_section(&p);
	ret->line = p.at + 1;
	lines_fini(&p.lines);
	return err;
}

void
patchfile_fini(struct patchfile *patch)
{
	struct patch_file *f, *next_file;
	struct patch_hunk *h, *next_hunk;

	DL_FOREACH_SAFE (patch->files, f, next_file) {
		DL_FOREACH_SAFE (f->hunks, h, next_hunk) {
			lines_fini(&h->old);
			lines_fini(&h->now);
			free(h);
		}
		free(f->old);
		free(f->now);
		free(f);
	}
	patch->files = NULL;
	buf_fini(&patch->converted);
}
