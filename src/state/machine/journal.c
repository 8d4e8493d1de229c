/*
 * journal.c: see journal.h.
 */
#include "config.h"

#include "machine/journal.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <stdlib.h>

#include "command/audience.h"
#include "tree/key_journal.h"

enum {
	PRUNED_PER_ROW = 4, /* more than one, so that pruning overtakes writing */
	PRUNED_PER_COMPACTION = 4096,
	FULL_SHARE = 16,    /* a full journal loses one in so many of its rows */
	GUARD_ROWS = 16384, /* that the guards of one deal read */
};

/* A file as it was when the step began. */
struct journal_file {
	struct key_access access;
	struct slice content;
	uint8_t bytes[];
};

static bool
any_journal(struct machine_step *s)
{
	struct key_journal j;

	for (int i = 0; i < N_SPACES && step_level(s, LEVEL_FLAT); i++) {
		if (spaces[i].has_journal && tree_journal_get(s->txn, spaces[i].id, &j))
			return true;
	}
	return false;
}

void
journal_save_file(struct machine_step *s, const struct attr *a)
{
	struct journal_file *saved;
	struct key_access access;
	struct slice content;

	if (!S_ISREG(a->mode) || !any_journal(s) || idmap_find(&s->saved_files, a->ino) != NULL)
		return;
	tree_key_access(s->txn, a->ino, &access);
	content = tree_content(s->txn, a->ino);
	saved = malloc(sizeof(*saved) + content.len + access.acl.len);
	if (saved == NULL)
		abort(); /* an outcome that depends on memory would differ between hosts */
	saved->content = slice_copy(saved->bytes, content);
	saved->access = access;
	saved->access.acl = slice_copy(saved->bytes + content.len, access.acl);
	idmap_add(&s->saved_files, a->ino, saved);
}

void
journal_save_access(struct machine_step *s, const struct command *part)
{
	struct attr a;

	if (!command_changes_access(part) || !step_level(s, LEVEL_JOURNAL_ACCESS))
		return;
	if (tree_node_get(s->txn, part->node, &a) && a.rev != s->rev)
		journal_save_file(s, &a);
}

void
journal_free_saved(struct machine_step *s)
{
	void **all;

	if (s->saved_files.n == 0)
		return;
	all = idmap_list(&s->saved_files);
	for (size_t i = 0; all[i] != NULL; i++)
		free(all[i]);
	free((void *)all);
	idmap_fini(&s->saved_files);
}

static void
raise_floor(struct machine_step *s, struct key_journal *j, uint64_t floor)
{
	if (floor <= j->floor)
		return;
	j->floor = floor;
	key_emit(s, &(const struct key_event){.kind = KEY_COMPACTED, .floor = floor,
	    .path = slice_str(spaces[j->space].name)});
}

static uint64_t
size_limit(struct machine_step *s)
{
	if (!step_level(s, LEVEL_KEY_LIMITS))
		return LIMIT_JOURNAL_BYTES;
	return MAX(LIMIT_JOURNAL_BYTES, s->meta.settings.tree_bytes / LIMIT_JOURNAL_SHARE);
}

/* Prunes up to `n_rows', and as many more as the size limit requires. */
static void
prune_and_store(struct machine_step *s, struct key_journal *j, unsigned n_rows)
{
	struct key_undo row;

	while (n_rows > 0 && tree_journal_prune(s->txn, j))
		n_rows--;
	while (j->bytes > size_limit(s)) {
		if (tree_journal_prune(s->txn, j))
			continue;
		if (j->floor >= s->rev ||
		    !tree_journal_row(s->txn, j, j->first + (j->end - j->first) / FULL_SHARE, &row))
			break;
		raise_floor(s, j, MIN(row.rev + 1, s->rev));
	}
	tree_journal_put(s->txn, j);
}

static void
add_directory_access(struct machine_step *s, uint64_t dir, struct buf *list)
{
	struct key_access access;

	tree_key_access(s->txn, dir, &access);
	if (access.mode == 0)
		access.mode = S_IFDIR | 0700; /* unknown permissions admit only root */
	key_access_put(list, &access);
}

/*
 * A private directory must still protect old values after it has been removed or renamed.  The
 * tree has changed already, so only the key records still describe the old path.
 */
static void
add_path_access(struct machine_step *s, const struct key_place *p, uint64_t own_dir,
    struct buf *list)
{
	struct slice rest = slice_of(p->path, p->name_at > 0 ? p->name_at - 1 : 0);

	for (uint64_t dir = TREE_ROOT; rest.len != 0 && dir != 0;) {
		bool is_space = dir == TREE_ROOT;
		struct tree_key k;

		dir = tree_key_get(s->txn, dir, path_next(&rest), &k) ? k.dir : 0;
		if (!is_space || dir == 0)
			add_directory_access(s, dir, list);
	}
	if (own_dir != 0 && p->dir != TREE_ROOT)
		add_directory_access(s, own_dir, list);
}

static void
describe_old_key(struct machine_step *s, const struct key_place *p, const struct tree_key *old,
    struct buf *list, struct key_undo *undo)
{
	const struct journal_file *saved = idmap_find(&s->saved_files, old->facts.value);
	struct key_access access;

	if (saved != NULL)
		access = saved->access;
	else
		tree_key_access(s->txn, old->facts.value, &access);
	key_access_put(list, &access);
	if (key_access_is_shared(&access))
		add_path_access(s, p, old->dir, list);
	if (buf_error(list) != 0)
		abort(); /* an outcome that depends on memory would differ between hosts */
	undo->created = old->facts.created;
	undo->modified = old->facts.modified;
	undo->version = old->facts.version;
	undo->mark = old->facts.mark;
	undo->name = old->labels[LABEL_NAME];
	undo->value = saved != NULL ? saved->content : tree_content(s->txn, old->facts.value);
	undo->access = buf_slice(list);
}

void
journal_add(struct machine_step *s, const struct key_place *p, const struct tree_key *old)
{
	const struct space *space = place_flat_space(p);
	struct key_undo undo = {.rev = s->rev};
	struct key_journal j;
	struct buf list;

	if (space == NULL || !space->has_journal)
		return;
	undo.path = space_key_path(space, slice_of(p->path, p->len));
	/* Only the first change in a revision needs a row. */
	if (key_is_lease(undo.path) || (old->facts.value != 0 && old->facts.modified == s->rev))
		return;
	buf_init(&list, SIZE_MAX);
	if (old->facts.value != 0)
		describe_old_key(s, p, old, &list, &undo);
	(void)tree_journal_get(s->txn, space->id, &j);
	tree_journal_append(s->txn, &j, &undo, old->facts.value);
	prune_and_store(s, &j, PRUNED_PER_ROW);
	buf_fini(&list);
}

bool
journal_backdate(struct machine_step *s, const struct space *space)
{
	struct key_journal j;

	(void)tree_journal_get(s->txn, space->id, &j);
	if (!space->has_journal || j.has_replaced)
		return false;
	(void)journal_compact(s, space, s->rev);
	return true;
}

static bool
is_guarded(struct machine_step *s, const struct key_undo *row, const struct deal_item *guard)
{
	struct slice path = row->path;

	if ((guard->flags & DEAL_CREATED) && row->created != 0)
		return false;
	if (guard->flags & DEAL_PREFIX) {
		if (key_is_cut_in_prefix(path, guard->path) && step_level(s, LEVEL_CUT_PREFIX))
			return true;
		path.len = MIN(path.len, guard->path.len);
	}
	return key_is_within(path, guard->path);
}

bool
journal_has_changes(struct machine_step *s, const struct space *space,
    const struct deal_item *guard)
{
	const uint64_t rev = guard->modified;
	struct key_journal j;
	struct key_undo row;

	(void)tree_journal_get(s->txn, space->id, &j);
	if (rev < j.floor)
		return true;
	for (uint64_t n = j.end - 1; tree_journal_row(s->txn, &j, n, &row) && row.rev > rev; n--) {
		if (++s->n_guard_rows > GUARD_ROWS || is_guarded(s, &row, guard))
			return true;
	}
	return false;
}

bool
journal_compact(struct machine_step *s, const struct space *space, uint64_t rev)
{
	struct key_journal j;

	(void)tree_journal_get(s->txn, space->id, &j);
	if (rev <= j.floor)
		return false;
	raise_floor(s, &j, rev);
	prune_and_store(s, &j, PRUNED_PER_COMPACTION);
	return true;
}

void
journal_forget(struct machine_step *s, uint64_t file)
{
	for (int i = 0; i < N_SPACES; i++) {
		struct key_journal j;
		uint64_t rev;

		if (!tree_journal_get(s->txn, spaces[i].id, &j))
			continue;
		rev = tree_journal_erase(s->txn, &j, file);
		if (rev == 0)
			continue;
		raise_floor(s, &j, rev + 1);
		tree_journal_put(s->txn, &j);
		/* The floor must be a revision that exists. */
		s->changed = s->changed || j.floor == s->rev;
	}
}

void
journal_leap(struct machine_step *s)
{
	for (int i = 0; i < N_SPACES && step_level(s, LEVEL_FLAT); i++) {
		if (spaces[i].has_journal)
			(void)journal_compact(s, &spaces[i], s->rev);
	}
}
