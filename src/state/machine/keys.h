/*
 * keys.h: between keys.c, which has the keys of a space follow its files, and deal.c, which
 * changes both.
 */
#ifndef MACHINE_KEYS_H
#define MACHINE_KEYS_H

#include "machine/step.h"
#include "tree/keys.h"

/* Where a key is, or would be. */
struct key_place {
	uint64_t dir;
	size_t name_at, len;
	char path[LIMIT_PATH]; /* from the tree's root */
};
struct slice place_name(const struct key_place *);
/* It becomes that of a name in the directory that it was.  False: the path is too long. */
bool place_enter(struct key_place *, uint64_t dir, struct slice name);

/* A key whose labels stay when the store changes. */
struct key_held {
	struct tree_key is;
	uint8_t bytes[KEY_LABELS][LIMIT_KEY_NAME];
};
bool key_hold(struct machine_step *, const struct key_place *, struct key_held *ret);

/* The changes that were made since the last call: what lives with a file that has gone goes,
 * too, and keys become what their files are. */
void keys_follow(struct machine_step *);
void keys_follow_part(struct machine_step *, const struct command *); /* of a batch */
/* A file was created in `dir' with CREATE_PENDING (tree/pending.h). */
void keys_note_pending(struct machine_step *, uint64_t dir, uint64_t ino);
/* -EXDEV: it is a key with more below it than one command can take away. */
int keys_may_move(struct machine_step *, const struct attr *node);

/* What has that name becomes a key, with these of its facts: mark, is_null.  NULL: no client
 * created it, and it continues earlier counters (key_continue). */
void key_begin(struct machine_step *, const struct key_place *, const struct attr *,
    const struct key_facts *);
/* The same for a directory in which there may be names already; keys_adopt() goes on. */
void key_begin_space(struct machine_step *, const struct key_place *, const struct attr *);
/* Some more of such names become keys. */
void keys_adopt(struct machine_step *);
/* The sequence of that directory goes on behind the number that a new name ends in, if that
 * is below `most'. */
void key_pass_number(struct machine_step *, uint64_t dir, struct slice name, uint64_t most);
void key_next_version(struct machine_step *, const struct key_place *, struct tree_key *,
    uint64_t value);
/* Of its file, if that was moved aside. */
void key_let_go(struct machine_step *, const struct key_place *, const struct tree_key *);
/* Keeps it, and tells of it. */
void key_store(struct machine_step *, const struct key_place *, const struct tree_key *,
    enum key_event_kind);
/* Tells gateways the owners, modes and ACLs of a znode that has not changed otherwise. */
void key_report_access(struct machine_step *, const struct key_place *, const struct tree_key *);
/* It is none any more, nor is what is below it; their files aren't touched. */
void key_drop(struct machine_step *, struct key_place *);
/* The key of a node's first name.  False: that name is not a key. */
bool key_of_node(struct machine_step *, uint64_t ino, struct key_place *ret_place,
    struct key_held *ret);

/* An empty record for a new name, counted in its parent.  `dir' is 0 for a file. */
void key_record_init(struct machine_step *, const struct key_place *, uint64_t dir,
    struct tree_key *ret);
/* Gives the key's labels, under those attribute names, and its lease to a replacement file. */
void key_inherit(struct machine_step *, const struct tree_key *, const struct attr *file,
    const char *const names[KEY_LABELS]);
void key_emit(struct machine_step *, const struct key_event *); /* makes no revision */

/* flat_keys.c */
const struct space *place_flat_space(const struct key_place *);
enum flat_cause { FLAT_TOUCHED, FLAT_WRITTEN, FLAT_SET };
/* The value is now in `file', or gone (0).  True: clients see a change.  The caller stores it. */
bool flat_update(struct machine_step *, const struct key_place *, struct key_held *,
    uint64_t file, enum flat_cause);
/* Clients have no umask: what a deal creates is as accessible as its directory. */
uint32_t flat_inherited_mode(struct machine_step *, const struct attr *dir, bool is_dir);
/* Removes a directory of a flat space if it is empty and has no settings of its own. */
void flat_prune(struct machine_step *, uint64_t dir);

/* key_raise.c.  After the first two, the caller stores the key. */
void key_raise(struct machine_step *, struct tree_key *, const struct key_counters *least);
/* A file operation created or changed the key: applies its seed and its path's tombstone. */
void key_continue(struct machine_step *, const struct key_place *, struct tree_key *);
void key_finish_adoption(struct machine_step *, uint64_t dir); /* all its names are keys now */
int key_set_counters(struct machine_step *, const struct attr *); /* KEY_COUNTERS_XATTR */

/* key_tombs.c */
void key_tomb_add(struct machine_step *, const struct key_place *, const struct tree_key *);
/*
 * The counters that the key created at that revision has to continue.  Zero unless this command
 * created the key, or restores a revision from before the key existed.
 */
struct key_counters key_tomb_counters(struct machine_step *, const struct key_place *,
    uint64_t created);
/* The ACL of a file that was last removed from this path; it is empty for an open znode. */
bool key_tomb_take_acl(struct machine_step *, const struct key_place *, struct slice *ret_acl,
    uint8_t ret[LIMIT_XATTR_VALUE]);

#endif
