/*
 * outlets.c: one timer for all of them; and the page's server, which is kept running.
 */
#include "config.h"

#include "outlets.h"

#include <assert.h>
#include <stdlib.h>

#include "base/busy.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/log.h"
#include "hook.h"
#include "trace/trace.h"

#define TICK_MS 250
/* The page is started again after a second, and after twice as long each time up to that. */
#define PAGE_AGAIN_S 64

struct outlets {
	const struct this_host *host;
	struct engine *engine;
	struct monitor *monitor;
	struct trace *trace; /* NULL: off */
	struct hook hook;    /* without a command: off */
	uv_timer_t timer;
	struct child page;
	uint64_t page_ns;      /* when it is to be started, or was */
	unsigned page_pause_s; /* before that */
};

static void
on_page_ended(struct child *page)
{
	struct outlets *o = container_of(page, struct outlets, page);
	uint64_t now = clock_now_ns();

	if (o->page_pause_s == 0 || now - o->page_ns > PAGE_AGAIN_S * NS_PER_S)
		o->page_pause_s = 1;
	else if (o->page_pause_s < PAGE_AGAIN_S)
		o->page_pause_s *= 2;
	o->page_ns = now + o->page_pause_s * NS_PER_S;
	log_warn("govfsd: govfs-web %s: there is no page, trying again in %u s",
	    page->code == 127 ? "is not installed" : "has ended", o->page_pause_s);
}

/* A program of its own: what browsers send stays out of the one that carries the mount. */
static void
start_page(struct outlets *o)
{
	const struct this_host *h = o->host;
	char program[PATH_MAX];
	const char *const argv[] = {program, "--served", "--listen", h->conf.web, "--state",
	    h->state, "--certificate", h->conf.web_certificate, "--key", h->conf.web_key,
	    h->mountpoint, NULL};

	child_find("govfs-web", program, sizeof(program));
	o->page_ns = clock_now_ns();
	child_start(&o->page, o->timer.loop, &(const struct child_how){.argv = argv,
	    .ended = on_page_ended});
}

static void
on_outlets_tick(uv_timer_t *timer)
{
	struct outlets *o = container_of(timer, struct outlets, timer);

	busy("hook, page and traces");
	if (o->trace != NULL)
		trace_tick(o->trace);
	if (o->hook.command != NULL)
		hook_tick(&o->hook, monitor_alarms(o->monitor), o->engine);
	if (o->host->conf.web[0] != '\0' && !o->page.runs && clock_now_ns() >= o->page_ns)
		start_page(o);
}

struct outlets *
outlets_open(uv_loop_t *loop, const struct this_host *h, struct status_source *source,
    struct reports *reports)
{
	struct outlets *o = calloc(1, sizeof(*o));
	const struct conf *conf = &h->conf;

	assert(o != NULL);
	o->host = h;
	o->engine = source->engine;
	o->monitor = source->monitor = monitor_open(loop, source, reports, h->state);
	if (conf->trace_endpoint[0] != '\0')
		o->trace = trace_open(loop, o->engine, conf->trace_endpoint, conf->trace_one_in);
	if (conf->alarm_command[0] != '\0')
		hook_init(&o->hook, loop, conf->alarm_command, h->state);
	uv_timer_init(loop, &o->timer);
	uv_unref((uv_handle_t *)&o->timer);
	if (o->trace != NULL || o->hook.command != NULL || conf->web[0] != '\0')
		uv_timer_start(&o->timer, on_outlets_tick, 0, TICK_MS);
	return o;
}

void
outlets_stop(struct outlets *o)
{
	uv_close((uv_handle_t *)&o->timer, NULL);
	child_kill(&o->page);
	hook_fini(&o->hook);
	trace_stop(o->trace);
	monitor_stop(o->monitor);
}

void
outlets_free(struct outlets *o)
{
	trace_free(o->trace);
	monitor_free(o->monitor);
	free(o);
}
