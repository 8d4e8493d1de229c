/*
 * archived.c: how far the archive is, of what govfs-archive says a few times a second.
 *
 * How late it is this host knows itself, so that a program that hangs, or is gone, shows.
 */
#include "config.h"

#include <stdio.h>

#include "base/clock.h"
#include "status/monitor_internal.h"

void
monitor_has_archive(struct monitor *m, const char *url)
{
	m->archive_url = url;
	m->archive_heard_ns = clock_now_ns();
}

void
monitor_archive_told(struct monitor *m, const struct archive_news *news)
{
	uint64_t now = clock_now_ns();
	struct engine_status e;

	if (m->archive.trouble[0] == '\0')
		m->archive_trouble_ns = now;
	m->archive = *news;
	m->archive_heard_ns = now;
	engine_status(m->engine, &e);
	if (e.apart && !e.removed)
		pace_note(&m->pace, news->rev, now);
}

/* Revisions that the archive lacks; on a mirror, that this host lacks of it. */
uint64_t
archive_behind_ns(const struct monitor *m, uint64_t *ret_revs)
{
	uint64_t here = engine_rev(m->engine), ns = 0;

	*ret_revs = 0;
	if (m->archive_url != NULL)
		pace_behind(&m->pace, here < m->archive.rev ? here : m->archive.rev, clock_now_ns(),
		    ret_revs, &ns);
	return ns;
}

const char *
archive_trouble(const struct monitor *m)
{
	uint64_t now = clock_now_ns();

	if (m->archive_url == NULL)
		return NULL;
	if (m->archive.trouble[0] != '\0' &&
	    now - m->archive_trouble_ns > LIMIT_ARCHIVE_LATE_S * NS_PER_S)
		return m->archive.trouble;
	return now - m->archive_heard_ns < LIMIT_ARCHIVER_SILENT_S * NS_PER_S ? NULL :
	    "govfs-archive is not responding: it is not running, or is blocked on the object store";
}

/* Where the store is may be nobody else's business. */
json_t *
monitor_archive(struct monitor *m)
{
	const struct archive_news *a = &m->archive;
	const char *trouble = archive_trouble(m);
	uint64_t revs, ns = archive_behind_ns(m, &revs);
	json_t *o;

	if (m->archive_url == NULL)
		return NULL;
	o = json_object();
	json_object_set_new(o, "url", json_of_text(slice_of(m->archive_url,
	    strcspn(m->archive_url, "?"))));
	json_set_number(o, "rev", a->rev);
	json_set_number(o, "lag", revs);
	json_set_number(o, "behind_ms", ns / NS_PER_MS);
	json_set_text(o, "by", a->by);
	if (trouble != NULL || a->trouble[0] != '\0')
		json_set_text(o, "trouble", trouble != NULL ? trouble : a->trouble);
	if (a->fence[0] != '\0')
		json_set_text(o, "fence", a->fence);
	return o;
}
