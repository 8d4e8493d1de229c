/*
 * proposals.c: .gov/proposals, a file for each, with a line of JSON.
 *
 * One is for who may list the directory whose rule it waits for.
 */
#include "config.h"

#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/json.h"
#include "govdir/govdir_internal.h"
#include "tree/proposals.h"

static uint64_t
id_of(uint64_t ino)
{
	return ino & (GOV_PROPOSAL_BIT - 1);
}

uint64_t
gov_proposals_lookup(const char *name)
{
	char *end;
	uint64_t id = strtoull(name, &end, 10);

	return *name >= '1' && *name <= '9' && *end == '\0' && id == id_of(id) ?
	    GOV_PROPOSAL | id : 0;
}

bool
gov_proposals_attr(struct store_txn *t, uint64_t ino, struct stat *ret)
{
	struct tree_proposal p;
	struct attr dir;

	if (!tree_proposal_get(t, id_of(ino), &p))
		return false;
	if (!tree_node_get(t, p.dir, &dir))
		dir = (struct attr){.mode = 0400, .uid = p.person};
	ret->st_mode = S_IFREG | (dir.mode & 0444);
	ret->st_uid = dir.uid;
	ret->st_gid = dir.gid;
	ret->st_mtim.tv_sec = (time_t)(p.since_ns / NS_PER_S);
	return true;
}

static json_t *
notes_json(const struct tree_proposal *p, unsigned *ret_approvals)
{
	json_t *list = json_array();
	struct proposal_note note;
	struct reader r;

	for (reader_init(&r, p->notes); proposal_note_next(&r, &note);) {
		*ret_approvals += note.verdict == REVIEW_APPROVE;
		json_array_append_new(list, json_pack("{s:s, s:o, s:I, s:I, s:o}", "says",
		    note.verdict == REVIEW_APPROVE ? "yes" : note.verdict == REVIEW_REJECT ? "no" :
			"comment", "by", json_of_text(note.by), "uid", (json_int_t)note.person,
		    "at_s", (json_int_t)(note.at_ns / NS_PER_S), "text", json_of_text(note.text)));
	}
	return list;
}

static json_t *
proposal_json(struct store_txn *t, const struct tree_proposal *p)
{
	static const char *const states[] = {[PROPOSAL_OPEN] = "open",
	    [PROPOSAL_APPLIED] = "applied", [PROPOSAL_REJECTED] = "rejected",
	    [PROPOSAL_REPLACED] = "replaced"};
	json_t *o = json_object();
	struct slice path = SLICE_EMPTY;
	char bytes[LIMIT_PATH];
	unsigned approvals = 0;

	json_set_number(o, "id", p->id);
	json_set_text(o, "state", p->state == PROPOSAL_OPEN && tree_proposal_is_stale(t, p) ?
	    "stale" : states[p->state]);
	(void)tree_node_path(t, p->dir, bytes, sizeof(bytes), &path);
	json_set_path(o, "path", path);
	json_object_set_new(o, "by", json_of_text(p->by));
	json_set_number(o, "uid", p->person);
	json_object_set_new(o, "message", json_of_text(p->message));
	json_set_number(o, "since_s", p->since_ns / NS_PER_S);
	json_set_number(o, "base", p->base);
	if (p->became != 0)
		json_set_number(o, p->state == PROPOSAL_APPLIED ? "rev" : "replaced_by", p->became);
	json_object_set_new(o, "notes", notes_json(p, &approvals));
	json_set_number(o, "approvals", approvals);
	json_set_number(o, "needs", p->needs);
	return o;
}

void
gov_proposals_text(struct store_txn *t, uint64_t ino, struct buf *ret)
{
	struct tree_proposal p;
	json_t *o = tree_proposal_get(t, id_of(ino), &p) ? proposal_json(t, &p) : NULL;
	char *text = json_dumps(o, JSON_COMPACT);

	if (text != NULL) {
		buf_raw(ret, text, strlen(text));
		buf_u8(ret, '\n');
	}
	free(text);
	json_decref(o);
}

void
gov_proposals_walk(struct store_txn *t, gov_each_fn *each, void *arg)
{
	struct tree_proposal p = {0};
	char name[24];

	while (tree_proposal_next(t, p.id, &p)) {
		snprintf(name, sizeof(name), "%" PRIu64, p.id);
		each(arg, name, GOV_PROPOSAL | p.id, S_IFREG | 0444);
	}
}
