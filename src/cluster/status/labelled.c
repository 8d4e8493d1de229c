/*
 * labelled.c: the metrics that have labels, in Prometheus' text.
 */
#include "config.h"

#include "base/clock.h"
#include "status/monitor_internal.h"

static void
print_family(struct buf *b, const char *name, const char *help)
{
	buf_printf(b, "# HELP govfs_%s %s\n# TYPE govfs_%s gauge\n", name, help, name);
}

/* Names come from other hosts. */
static void
print_label(struct buf *b, const char *before, const char *value)
{
	buf_printf(b, "%s=\"", before);
	for (; *value != '\0'; value++) {
		if (*value == '"' || *value == '\\')
			buf_u8(b, '\\');
		buf_u8(b, (uint8_t)*value);
	}
	buf_u8(b, '"');
}

static void
print_alarm_series(const struct alarms *all, struct buf *b)
{
	print_family(b, "alarm", "set to 1 for each alarm that is active on this host");
	for (const struct alarm *a = all->list; a < all->list + all->n; a++) {
		print_label(b, "govfs_alarm{code", a->code);
		print_label(b, ",host", a->host);
		print_label(b, ",level", a->critical ? "critical" : "warning");
		buf_printf(b, "} 1\n");
	}
}

/* An observer tells of itself alone: or n hosts would be n times n series. */
static bool
is_told_of(const struct survey *s, const struct host_row *h)
{
	const struct host_row *self = survey_host(s, s->st.id);

	return h == self || (self != NULL && self->member != NULL);
}

void
labelled_print(const struct survey *s, struct buf *b)
{
	const struct host_row *end = s->hosts + s->n_hosts;

	print_alarm_series(s->monitor->standing, b);
	print_family(b, "host_up", "1 if the labeled host is up, as seen from this host");
	for (const struct host_row *h = s->hosts; h < end; h++) {
		if (!is_told_of(s, h))
			continue;
		print_label(b, "govfs_host_up{host", h->name);
		print_label(b, ",role", h->role);
		print_label(b, ",feeder", h->feeder != NULL ? h->feeder->name : "");
		buf_printf(b, "} %d\n", h->up);
	}
	print_family(b, "host_behind_seconds",
	    "age of the oldest change that is not yet visible on the labeled host");
	for (const struct host_row *h = s->hosts; h < end; h++) {
		if (!is_told_of(s, h) || !h->up || !h->known)
			continue;
		print_label(b, "govfs_host_behind_seconds{host", h->name);
		buf_printf(b, "} %.3f\n", (double)h->behind_ns / NS_PER_S);
	}
}
