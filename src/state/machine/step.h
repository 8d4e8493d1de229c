/*
 * step.h: one command being applied; what the parts of the machine share.
 *
 * A handler first decides everything, then changes: it returns a negative errno
 * before its first put, or 0.  A handler that has changed nothing user-visible
 * leaves `changed` false: then there is no new revision.
 */
#ifndef MACHINE_STEP_H
#define MACHINE_STEP_H

#include "base/idmap.h"
#include "command/command.h"
#include "command/outcome.h"
#include "store/store.h"
#include "tree/tree.h"

struct machine_step {
	struct store_txn *txn;
	const struct command *c;
	struct outcome *out;
	struct tree_meta meta;	/* as it will be put */
	uint64_t rev;		/* of the change, if there is one */
	uint64_t now_ns;	/* its time: after every earlier one */
	uint64_t lived_ns;	/* by which what is kept and expires goes */
	uint64_t range;		/* base of the session's inode numbers */
	bool session_ended;	/* the command's own, by the command */
	bool changed;		/* replicated, user-visible state */
	bool aside;		/* what changes now was not asked for */
	bool meta_changed;	/* meta without a revision: session_open */
	char *message;		/* owned; for the record, instead of its author's */
	struct command *on_behalf; /* owned; history records its stamp as the author; NULL */
	/* rules.h */
	struct proposing *proposing; /* NULL: it is no proposal that is carried out */
	uint64_t glass;		/* a directory whose rule it has passed by breaking that; 0 */
	bool restores_link;	/* it has brought back a symbolic link; see unchecked.c */
	/* keys.c */
	unsigned n_followed;	/* of the outcome's changes */
	unsigned item;		/* of a deal, that is carried out; 0 */
	struct slice dealt;	/* the path of a key that the deal has told of itself */
	bool housekeeping;	/* a gateway's own files: no rule or quota applies */
	bool ephemeral;		/* the deal's item creates a small ephemeral key: a lock */
	bool has_ttl;		/* or a small key with a TTL: an instance */
	bool adopts;		/* a directory has come whose names are to be keys */
	bool restores_node; /* the node just created inherits no gov.acl */
	unsigned n_adopted;	/* names that were looked at for that */
	/* journal.c */
	struct idmap saved_files; /* by inode: files as they were before this step */
	unsigned n_guard_rows;	  /* journal rows that guards have read */
};

/* The handlers, one per command. */
int file_create(struct machine_step *);
int file_create_end(struct machine_step *);
int file_birth(struct machine_step *);
int file_write(struct machine_step *); /* and append */
int file_patch(struct machine_step *);
int file_truncate(struct machine_step *);
int dir_mkdir(struct machine_step *);
int dir_symlink(struct machine_step *);
int dir_link(struct machine_step *);
int dir_unlink(struct machine_step *);
int dir_rmdir(struct machine_step *);
int dir_rename(struct machine_step *);
int attr_set(struct machine_step *);
int attr_xattr_set(struct machine_step *);
int attr_xattr_remove(struct machine_step *);
int member_change(struct machine_step *);
int steer(struct machine_step *); /* freeze, thaw, lock_break, lock_revoke */
int deal_carry_out(struct machine_step *); /* its caller undoes what fails */

/* machine.c: one command of many, judged as if it had come alone. */
int step_carry_out(struct machine_step *, const struct command *);
int step_batch(struct machine_step *); /* all that the step's own comes to (batch/batch.h) */
/* Where change() fails nothing has happened: not to the store, nor to the step. */
int step_all_or_none(struct machine_step *, int (*change)(void *), void *arg);

/* session.c: exactly once. */
enum session_entry { SESSION_NEW, SESSION_ANSWERED, SESSION_REFUSED };
int session_begin(struct machine_step *); /* session_open */
int session_set_ttl(struct machine_step *);
int session_finish(struct machine_step *); /* session_close, session_expire */
int session_suspend(struct machine_step *); /* and resume */
bool session_of_host(struct machine_step *, uint64_t host); /* has it one? */
/* A lock command that waited is granted: what a retry of it is told. */
void session_granted(struct machine_step *, uint64_t session, uint64_t seq,
    uint64_t token);
/* Answers the session's command seq with EINTR before it has come: it will
 * never be applied.  False: it was, or was answered long ago. */
bool session_forestall(struct machine_step *, uint64_t seq);
enum session_entry session_enter(struct machine_step *);
/* Has that command of the same session succeeded, as far as it is remembered? */
bool session_has_done(struct machine_step *, uint64_t seq);
void session_leave(struct machine_step *);

/* host.c: nodes/, what the cluster knows of each host, as files. */
void host_begin(struct machine_step *, const struct tree_session *);
void host_retell(struct machine_step *, const struct tree_session *);
void host_state(struct machine_step *, const struct tree_session *,
    const char *state);
/* Deletes nodes/NAME if its host was removed or renamed, and returns whether it was. */
bool host_prune(struct machine_step *, const char *name);
/* The same for as many directories as one revision can hold. */
void host_prune_all(struct machine_step *);

/* Is that level of the vocabulary in use?  What older commands do by newer rules
 * depends on it: see command.h. */
static inline bool
step_level(const struct machine_step *s, uint32_t level)
{
	return s->meta.level >= level;
}

/* Directories in each other, at most. */
static inline unsigned
step_depth(const struct machine_step *s)
{
	return step_level(s, LEVEL_DEEP) ? LIMIT_DEPTH : LIMIT_DEPTH_ONCE;
}

/* Has the directory as many subdirectories as it may have? */
static inline bool
step_dir_is_full(const struct machine_step *s, const struct attr *dir)
{
	return dir->nlink >= (step_level(s, LEVEL_SUBDIRS) ? INT32_MAX : LIMIT_LINKS);
}

/* step.c: small decisions and changes that several handlers share. */
int step_refuse(struct machine_step *, int err, const char *reason);
/* A refusal by a rule, with its code.  reason NULL: the text in refusal.def. */
int step_refuse_as(struct machine_step *, enum refusal, const char *reason);
int step_answer(struct machine_step *, const struct attr *); /* ino, attr; returns 0 */
struct change *step_change(struct machine_step *, enum change_kind);
/* One name that a node has in the committed tree, for CONTENT and ATTR. */
void step_name_of(struct machine_step *, uint64_t ino, struct change *);
/* Who asks, as operators are told: his name if it is known, else his number. */
void step_person(const struct machine_step *, char ret[LIMIT_USER + 1]);
bool step_in_group(const struct stamp *, uint32_t gid);
bool step_owner(const struct stamp *, const struct attr *);
/* The directory, for a change of its names: ENOENT, ENOTDIR. */
int step_dir(struct machine_step *, uint64_t dir, struct attr *ret);
/* May the caller make names there, or take this one away? */
int step_may_make(struct machine_step *, const struct attr *dir);
int step_may_remove(struct machine_step *, const struct attr *dir,
    const struct attr *victim);
/* A directory's names have changed: its times and revisions. */
void step_touch_dir(struct machine_step *, struct attr *dir);
/* May there be one more node, with the command's number? */
int step_may_be_born(struct machine_step *);
int step_may_add_inode(struct machine_step *); /* the quotas alone */
/* The ctime for a change to that node: the one that its writer saw, if that is still newer. */
uint64_t step_ctime(struct machine_step *, const struct attr *old);
struct attr step_new_node(struct machine_step *, const struct attr *dir, uint32_t mode,
    uint64_t ino);
/* A node has one name less, or none (now->nlink 0): then it goes, with all that
 * is its. */
void step_lose_name(struct machine_step *, const struct attr *old,
    const struct attr *now);
/* A node's content is about to be replaced or removed: see machine_heir. */
void step_give_up(struct machine_step *, const struct attr *old);
/* What writes and chowns do to set-user-ID and set-group-ID. */
uint32_t step_drop_privileges(const struct machine_step *, const struct attr *);
bool step_is_gov(uint64_t dir, struct slice name);
/* Nodes below a directory, counted up to max. */
unsigned step_count_below(struct machine_step *, uint64_t dir, unsigned max);
/* More bytes than the quota leaves? */
int step_bytes(struct machine_step *, uint64_t old_size, uint64_t new_size);

/* If the node has gov.guard, it is one more or less. */
void step_count_guard(struct machine_step *, uint64_t ino, int n);
/* gov.lock_delay of a node; 0: none. */
uint32_t step_lock_delay_ms(struct machine_step *, uint64_t node);
/* "10s", "2m", "250ms"; a bare number counts seconds.  False: no duration. */
bool step_duration(const struct machine_step *, struct slice text, uint64_t *ret_ms);

/* dir.c: everything asked of a name that is about to be made.  With fresh, the
 * stale-name check: it hasn't changed since what the caller's kernel showed. */
int dir_may_name(struct machine_step *, uint64_t dir, struct slice name, bool fresh,
    struct attr *ret_dir);
/* Makes it; fills the change's dir, name, dir_old, dir_attr. */
void dir_make_name(struct machine_step *, struct attr *dir, struct slice name,
    const struct attr *node, struct change *);
/* Takes it from a node; fills and tells the change; now->nlink 0: it goes. */
void dir_take_name(struct machine_step *, struct attr *dir, struct slice name,
    const struct attr *old, struct attr *now, enum change_kind);
void dir_set_name(char to[LIMIT_NAME + 1], struct slice name);
/* A directory in `dir`, nobody having been asked; sets its nlink. */
void dir_make(struct machine_step *, struct attr *dir, struct slice name,
    struct attr *a);

/* file.c: the same for a file born with its content, and for new content. */
void file_make(struct machine_step *, struct attr *dir, struct slice name,
    struct attr *a, struct slice content);
void file_replace(struct machine_step *, const struct attr *old, struct slice content,
    bool only_grew, struct attr *ret);

/* attr.c: puts a node whose mode, owner or times differ from what it was. */
struct change *attr_commit(struct machine_step *, const struct attr *old, struct attr *now);
int attr_may_add_xattr(struct machine_step *, uint64_t ino);

#endif
