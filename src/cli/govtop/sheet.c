/*
 * sheet.c: a snapshot as so many lines of such a width.
 */
#include "config.h"

#include <libsmartcols.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/limits.h"
#include "base/line.h"
#include "govtop/govtop.h"

enum { CELL_BYTES = LIMIT_PATH };

static void *
or_exit(void *memory)
{
	if (memory == NULL)
		exit(gov_fail("out of memory"));
	return memory;
}

void
sheet_add(struct sheet *s, enum tone tone, const char *fmt, ...)
{
	char *text = NULL, *shown;
	size_t size;
	va_list ap;

	va_start(ap, fmt);
	size = 4 * (size_t)vasprintf(&text, fmt, ap);
	va_end(ap);
	shown = or_exit(malloc(strlen(or_exit(text)) * 4 + 1));
	shown[line_show(slice_str(text), shown, size)] = '\0';
	free(text);
	s->lines = or_exit(reallocarray(s->lines, s->n + 1, sizeof(*s->lines)));
	s->lines[s->n++] = (struct sheet_line){shown, tone};
}

void
sheet_fini(struct sheet *s)
{
	while (s->n > 0)
		free(s->lines[--s->n].text);
	free(s->lines);
}

/* ---- cells ---- */

static void
print_duration(double us, char *ret)
{
	static const struct { double us; const char *unit; } units[] = {
		{86400e6, "d"}, {3600e6, "h"}, {60e6, "min"}, {1e6, "s"}, {1e3, "ms"},
	};
	size_t i = 0;
	double n;

	while (i < 4 && us < (i < 3 ? 2 : 1) * units[i].us)
		i++;
	n = us / units[i].us;
	if (us == 0)
		snprintf(ret, CELL_BYTES, "0");
	else
		snprintf(ret, CELL_BYTES, "%.*f %s", n < 10 && n != (long)n, n, units[i].unit);
}

/* What has a fraction is a rate, in whatever column. */
static void
print_cell(const json_t *row, const struct column *c, char ret[CELL_BYTES])
{
	static const double us[] = {[CELL_US] = 1, [CELL_MS] = 1e3, [CELL_S] = 1e6};
	const json_t *value = json_object_get(row, c->key);
	double n = json_number_value(value);

	if (json_is_real(value))
		snprintf(ret, CELL_BYTES, "%.*f", n > 0 && n < 10, n);
	else if (json_is_integer(value) && c->cell >= CELL_US)
		print_duration(n * us[c->cell], ret);
	else if (json_is_integer(value))
		snprintf(ret, CELL_BYTES, "%lld", gov_int(row, c->key));
	else
		ret[line_show(slice_str(gov_str(row, c->key)), ret, CELL_BYTES - 1)] = '\0';
	if (*ret == '\0')
		snprintf(ret, CELL_BYTES, "-");
}

/* ---- which rows ---- */

static bool
row_matches(const struct pane *p, const json_t *row, const char *filter)
{
	char text[CELL_BYTES];

	for (const struct column *c = p->columns; *filter != '\0' && c->key != NULL; c++) {
		print_cell(row, c, text);
		if (strcasestr(text, filter) != NULL)
			return true;
	}
	return *filter == '\0';
}

/* Names from the first, numbers from the largest. */
static int
row_cmp(const void *a, const void *b, void *key)
{
	const json_t *x = json_object_get(*(json_t *const *)a, key);
	const json_t *y = json_object_get(*(json_t *const *)b, key);

	if (json_is_string(x) && json_is_string(y))
		return strverscmp(json_string_value(x), json_string_value(y));
	if (x == NULL || y == NULL)
		return (x == NULL) - (y == NULL);
	return (json_number_value(x) < json_number_value(y)) -
	    (json_number_value(x) > json_number_value(y));
}

static json_t *
choose_rows(const struct pane *p, const json_t *snapshot, const struct view *v)
{
	json_t *all = p->rows(snapshot, v->pane >= 0), *rows = json_array(), *row;
	json_t **order = or_exit(calloc(json_array_size(all) + 1, sizeof(json_t *)));
	size_t i, n = 0;

	json_array_foreach(all, i, row) {
		if (row_matches(p, row, v->filter))
			order[n++] = row;
	}
	if (v->pane >= 0 && v->sort >= 0)
		qsort_r(order, n, sizeof(json_t *), row_cmp,
		    (void *)(uintptr_t)p->columns[v->sort].key);
	for (i = 0; i < n; i++)
		json_array_append(rows, order[v->inverted ? n - 1 - i : i]);
	free(order);
	json_decref(all);
	return rows;
}

/* ---- a table ---- */

static struct libscols_table *
new_table(const struct pane *p, const struct view *v)
{
	struct libscols_table *table = or_exit(scols_new_table());
	char title[32];

	scols_table_set_column_separator(table, "  ");
	scols_table_set_termforce(table, v->width > 0 ? SCOLS_TERMFORCE_ALWAYS :
	    SCOLS_TERMFORCE_NEVER);
	scols_table_set_termwidth(table, v->width);
	scols_table_enable_nowrap(table, true);
	for (const struct column *c = p->columns; c->key != NULL; c++) {
		snprintf(title, sizeof(title), "%s%s", c->title,
		    v->pane >= 0 && c - p->columns == v->sort ? "*" : "");
		or_exit(scols_table_new_column(table, title, 0, c->cell == CELL_LONG ?
		    SCOLS_FL_TRUNC : c->cell == CELL_TEXT ? 0 : SCOLS_FL_RIGHT));
	}
	return table;
}

/* Its head, and so many rows from the first on. */
static void
add_table(struct sheet *s, const struct pane *p, const struct view *v, const json_t *rows,
    size_t first, size_t n)
{
	struct libscols_table *table = new_table(p, v);
	char text[CELL_BYTES], *all = NULL, *rest, *line;

	for (size_t i = first; i < first + n; i++) {
		struct libscols_line *l = or_exit(scols_table_new_line(table, NULL));

		for (const struct column *c = p->columns; c->key != NULL; c++) {
			print_cell(json_array_get(rows, i), c, text);
			scols_line_set_data(l, (size_t)(c - p->columns), text);
		}
	}
	scols_print_table_to_string(table, &all);
	rest = or_exit(all);
	for (size_t i = 0; i <= n && (line = strsep(&rest, "\n")) != NULL; i++)
		sheet_add(s, i == 0 ? TONE_HEAD :
		    (enum tone)gov_int(json_array_get(rows, first + i - 1), "tone"), "%s", line);
	free(all);
	scols_unref_table(table);
}

/* In so many lines, of which the last says how many more there are. */
static void
add_pane(struct sheet *s, const struct pane *p, const struct view *v, const json_t *rows,
    size_t n_lines)
{
	size_t n = json_array_size(rows), first = v->pane >= 0 ? v->first : 0;
	size_t shown = n - first < n_lines ? n - first : n_lines > 2 ? n_lines - 2 : 1;

	if (n == 0) {
		sheet_add(s, TONE_HEAD, "%s: %s", p->name, *v->filter != '\0' ?
		    "no rows match the filter" :
		    v->pane < 0 ? p->none : "none");
		return;
	}
	add_table(s, p, v, rows, first, shown);
	if (first + shown < n && n_lines > 2)
		sheet_add(s, TONE_PLAIN, "... %zu more%s%c", n - first - shown,
		    v->pane < 0 ? ": press " : "", v->pane < 0 ? (int)('1' + (p - panes)) : ' ');
}

/* ---- all of it ---- */

/* Between words, where it is too long. */
static void
add_sentence(struct sheet *s, enum tone tone, const char *before, const char *text,
    unsigned width)
{
	size_t room = width > strlen(before) + 20 ? width - strlen(before) : SIZE_MAX;

	for (bool first = true; *text != '\0'; first = false) {
		size_t len = strlen(text);
		const char *blank = len > room ? memrchr(text, ' ', room + 1) : NULL;

		len = blank != NULL ? (size_t)(blank - text) : len;
		sheet_add(s, tone, "%-*s%.*s", (int)strlen(before), first ? before : "", (int)len,
		    text);
		text += len + (blank != NULL);
	}
}

static void
add_health(struct sheet *s, const json_t *snapshot, unsigned width)
{
	const char *level = gov_str(snapshot, "level"), *leader = gov_str(snapshot, "leader");
	enum tone tone = strcmp(level, "ok") == 0 ? TONE_GOOD :
	    strcmp(level, "warning") == 0	  ? TONE_WARNING : TONE_CRITICAL;
	time_t now = (time_t)(gov_int(snapshot, "time_ms") / 1000);
	char clock[16] = "";
	struct tm tm;

	if (localtime_r(&now, &tm) != NULL)
		strftime(clock, sizeof(clock), "%T", &tm);
	sheet_add(s, TONE_PLAIN, "%s at %s: revision %lld, %.0f changes/s, leader: %s",
	    gov_str(snapshot, "name"), clock, gov_int(snapshot, "rev"),
	    json_number_value(json_object_get(snapshot, "changes_per_s")),
	    *leader != '\0' ? leader : "none");
	add_sentence(s, tone, tone == TONE_GOOD ? "OK: " : tone == TONE_WARNING ? "WARNING: " :
	    "CRITICAL: ", gov_str(snapshot, "summary"), width);
	add_sentence(s, TONE_PLAIN, "To do: ", gov_str(snapshot, "what_to_do"), width);
}

/* A line for each in turn, as long as there are any; a table needs two to begin with. */
static void
share_lines(json_t *const rows[N_PANES], size_t left, size_t ret[N_PANES])
{
	for (bool gave = true; gave;) {
		gave = false;
		for (int i = 0; i < N_PANES; i++) {
			size_t n = json_array_size(rows[i]), more = ret[i] == 0 && n > 0 ? 2 : 1;

			if (ret[i] > n || left < more || (n == 0 && panes[i].none == NULL))
				continue;
			ret[i] += more;
			left -= more;
			gave = true;
		}
	}
}

static void
add_all_panes(struct sheet *s, const json_t *snapshot, const struct view *v, size_t left)
{
	json_t *rows[N_PANES];
	size_t n_lines[N_PANES] = {0};

	for (int i = 0; i < N_PANES; i++)
		rows[i] = choose_rows(&panes[i], snapshot, v);
	share_lines(rows, left, n_lines);
	for (int i = 0; i < N_PANES; i++) {
		if (n_lines[i] > 0 && v->height == 0)
			sheet_add(s, TONE_PLAIN, "%s", "");
		if (n_lines[i] > 0)
			add_pane(s, &panes[i], v, rows[i], n_lines[i]);
		json_decref(rows[i]);
	}
}

void
sheet_make(const json_t *snapshot, struct view *v, struct sheet *ret)
{
	size_t left, n;
	json_t *rows;

	*ret = (struct sheet){0};
	add_health(ret, snapshot, v->width);
	left = v->height == 0 ? SIZE_MAX : v->height > ret->n + 2 ? v->height - ret->n : 2;
	if (v->pane < 0) {
		add_all_panes(ret, snapshot, v, left);
		return;
	}
	rows = choose_rows(&panes[v->pane], snapshot, v);
	n = json_array_size(rows);
	if (v->first > n || n - v->first < left - 1)
		v->first = n < left ? 0 : n - (left - 1);
	add_pane(ret, &panes[v->pane], v, rows, left);
	json_decref(rows);
}
