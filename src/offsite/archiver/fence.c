/*
 * fence.c: a cluster's place is taken by another.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/marks.h"

/* Hosts that live have seen the fence in that time, and shipped what they had left: one
 * look, a restart, and taking over from another. */
#define STILL_NS ((3 * LIMIT_SHIP_MS + LIMIT_TAKE_OVER_MS) * NS_PER_MS)
/* One that goes on for so long has hosts without [archive], and won't stop. */
#define GOES_ON_NS (30 * NS_PER_S)
#define POLL_MS 250

/* Before the daemon takes changes; where the store says nothing, it does. */
int
look_main(const struct call *call)
{
	struct identity id;
	struct vault v;
	struct fence f;
	int code = EXIT_OK;

	if (identity_load(call->state, &id) != 0 || vault_open(&v, call->url, &call->conf, 0) != 0)
		return EXIT_FAILED;
	memcpy(v.cluster, id.cluster, sizeof(v.cluster));
	if (vault_get_fence(&v, &f) == 0 && mark_fenced(call->state, f.name, f.time_s) != 0)
		code = EXIT_FAILED;
	vault_close(&v);
	return code;
}

static int
print_state(struct vault *v, const struct head *h, bool goes_on)
{
	json_t *o = json_pack("{s:b, s:b}", "goes_on", goes_on, "confirmed", h->fenced), *fence;
	char cluster[33];
	struct fence f;
	int err = vault_get_fence(v, &f);

	if (err != 0 && err != -ENOENT && err != -EUCLEAN)
		return gov_fail("%s", v->why);
	json_set_number(o, "index", h->last);
	json_set_number(o, "rev", h->rev);
	json_set_number(o, "seconds", h->time_ms / 1000);
	json_set_text(o, "by", h->name);
	if (err == 0) {
		hex_print(f.cluster, sizeof(f.cluster), cluster);
		fence = json_pack("{s:s, s:s, s:s}", "name", f.name, "cluster", cluster, "code",
		    f.code);
		json_set_id(fence, "host", f.host);
		json_object_set_new(o, "fence", fence);
	}
	gov_print_json(o);
	return EXIT_OK;
}

int
tell_main(const struct call *call)
{
	static struct head head;
	struct vault v;
	int code = open_entered(&v, call);

	if (code == EXIT_OK && (vault_check_current(&v) != 0 || vault_get_head(&v, &head) != 0))
		code = gov_fail("%s", v.why);
	if (code == EXIT_OK)
		code = print_state(&v, &head, false);
	vault_close(&v);
	return code;
}

/* Until nothing more comes; 1: it doesn't end. */
static int
await_stillness(struct vault *v, struct head *h)
{
	uint64_t began_ns = clock_now_ns(), moved_ns = began_ns, last = 0, listed = 0;

	for (;;) {
		int err = vault_get_head(v, h);
		uint64_t now = clock_now_ns();
		bool overdue = now - began_ns > GOES_ON_NS;

		/* Segments keep arriving when only the writes of the head fail. */
		if (err == 0 && (now - moved_ns > STILL_NS || overdue))
			err = vault_newest_listed(v, &listed);
		if (err != 0)
			return err;
		if (h->last > last || listed > last) {
			last = h->last > listed ? h->last : listed;
			moved_ns = now;
		}
		h->last = last;
		if (now - moved_ns > STILL_NS || overdue)
			return now - moved_ns <= STILL_NS;
		(void)poll(NULL, 0, POLL_MS);
	}
}

/* The code is a secret: so it is in no command line.  The fence is read last, when another
 * who was promoted at the same time would have written his. */
int
fence_main(const struct call *call)
{
	const char *code = getenv("GOV_FENCE");
	struct fence f = {.time_s = clock_wall_ns() / NS_PER_S};
	static struct head head;
	struct identity id;
	struct vault v;
	int err;

	if (code == NULL || call->cluster == NULL || identity_load(call->state, &id) != 0 ||
	    hex_parse(call->cluster, f.cluster, sizeof(f.cluster)) != 0)
		return gov_usage("fence is an internal command; run 'gov promote'");
	f.host = id.member;
	memcpy(f.name, call->conf.name, sizeof(f.name));
	snprintf(f.code, sizeof(f.code), "%s", code);
	if (open_entered(&v, call) != EXIT_OK)
		return EXIT_FAILED;
	err = memcmp(v.cluster, id.cluster, sizeof(id.cluster)) != 0 ?
	    vault_fail(&v, -EEXIST, "this archive now belongs to another cluster; check the "
	    "archive URL") :
	    vault_put_fence(&v, &f);
	if (err == 0)
		err = await_stillness(&v, &head);
	err = err < 0 ? gov_fail("%s", v.why) : print_state(&v, &head, err == 1);
	vault_close(&v);
	return err;
}
