/*
 * departed.c: names the disposable hosts that were lost.
 */
#include "config.h"

#include "status/monitor_internal.h"
#include "tree/rollouts.h"

enum { NAMES_SHOWN = 10 };

void
monitor_note_departed(struct monitor *m, json_t *notices)
{
	struct store_txn *txn = store_begin(engine_store(m->engine), STORE_READ);
	struct tree_member host;
	struct buf text;
	unsigned n = 0;

	buf_init(&text, SIZE_MAX);
	buf_printf(&text, "disposable hosts were lost:");
	for (uint64_t id = 0; tree_member_next(txn, id, &id, &host);) {
		if (tree_member_has_departed(&host) && tree_host_is_lost(txn, host.name) &&
		    n++ < NAMES_SHOWN)
			buf_printf(&text, " %s", host.name);
	}
	store_abort(txn);
	if (n > NAMES_SHOWN)
		buf_printf(&text, " and %u more", n - NAMES_SHOWN);
	if (n > 0)
		json_array_append_new(notices, json_pack("{s:s, s:o, s:s}", "code",
		    "hosts-departed", "text", json_of_text(buf_slice(&text)), "remedy",
		    "if they should be running, check them and their network; otherwise, they are "
		    "removed after seven days"));
	buf_fini(&text);
}
