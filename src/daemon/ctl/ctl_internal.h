/*
 * ctl_internal.h: what places.c (who may come), ctl.c (bytes), answer.c (meaning), backup.c
 * and feed.c (long answers) share.
 */
#ifndef CTL_CTL_INTERNAL_H
#define CTL_CTL_INTERNAL_H

#include <sys/socket.h>
#include <sys/types.h>

#include <jansson.h>

#include "base/chores.h"
#include "base/limits.h"
#include "base/slice.h"
#include "ctl/ctl.h"
#include "ctl/sight.h"

/* What comes behind an answer, until the end of its connection. */
struct stream {
	void (*next)(struct stream *); /* the answer was sent */
	bool (*tick)(struct stream *); /* each second; true: cut it off, which is in the log */
	void (*end)(struct stream *);  /* its client goes */
};

struct ctl_client {
	uv_pipe_t pipe;		 /* data: this client */
	uv_write_t write;	 /* of reply, one at a time */
	struct ctl *ctl;	 /* owner */
	struct ctl_client *next; /* in ctl->clients */
	uid_t uid;		 /* peer's, when it connected */
	gid_t gid;
	bool privileged;	 /* root or our own user */
	bool busy;		 /* an answer is being made or written */
	unsigned n_idle;	 /* ticks since it asked or was answered */
	bool stays;		 /* it is told of each change */
	bool closing;
	bool barrier_pending;	 /* barrier is with the engine */
	struct engine_barrier barrier;
	struct stream *stream;	 /* what comes behind the answer; NULL: nothing */
	bool checkpoint_pending; /* and that, likewise */
	struct engine_checkpoint checkpoint;
	struct digesting *digesting; /* a thread is at it; or NULL */
	struct asking *asking; /* under way; or NULL */
	struct query *query;     /* likewise */
	char *reply;		 /* owned while it is written */
	size_t len;		 /* bytes in line */
	char line[LIMIT_CTL_LINE];
};

/* The newest backup that somebody made here and kept; zeros: none. */
struct ctl_backup {
	uint64_t rev, time_s; /* of the tree in it; since the epoch */
};

/* Those who are told of each change. */
struct feeds {
	struct feed *first;
	unsigned n;
	struct engine_subscriber subscriber;
};

struct ctl {
	uv_poll_t door; /* of listens; data: this ctl */
	int listens;	/* the socket */
	uv_timer_t timer; /* a tick a second; data: this ctl */
	struct status_source source;
	struct engine *engine; /* the same */
	struct ctl_client *clients;
	unsigned n_backups;	/* of them take one */
	uint64_t opened_ns;	/* by which they tell this daemon from the next */
	struct chores chores;	/* what they ask for and takes a while */
	struct feeds feeds;
	bool rests;		/* the next govfsd answers */
	struct ctl_backup backup;
	unsigned n_open;	/* handles and threads that a stop, or a rest, waits for */
	void (*stopped)(void *);
	void *stopped_arg;
	char *path; /* owned */
};

/* places.c.  0, or -errno.  taken: the socket, if there is one; else -1. */
int door_open(struct ctl *, uv_loop_t *, int taken);
void door_watch(struct ctl *); /* once more, after it had to wait */
/* Is there one more for that user, among those who stay or those who don't?  Somebody
 * else may have lost his for it. */
bool place_for(struct ctl *, uid_t, bool privileged, bool stays);
void client_begin(struct ctl *, int fd /* takes */, const struct ucred *, bool privileged);

/* Answers one line: calls ctl_reply() now or later, exactly once. */
void ctl_answer(struct ctl_client *, const char *line, size_t len);
void ctl_reply(struct ctl_client *, json_t * /* takes */);
/* The reply's line, with bytes behind it; NULL: no memory.  Any thread. */
char *ctl_text(const json_t *, struct slice bytes, size_t *ret_len);
void ctl_send(struct ctl_client *, char * /* takes; NULL is fine */, size_t len);
json_t *ctl_error(int err, const char *text); /* NULL: the errno's */
/* The answer is that; text NULL: as it says already, or the errno's. */
void ctl_set_error(json_t *reply, int err, const char *text);
/* A sentence for who asks, before that; returns err. */
int ctl_refuse(json_t *reply, int err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void ctl_close(struct ctl_client *); /* again is harmless */
void ctl_closed(struct ctl *); /* one of n_open */

/* Text of which nobody knows whether it is UTF-8. */
void set_text(json_t *, const char *key, const char *bytes, size_t);
void set_int(json_t *, const char *key, json_int_t);

/* query.c: what a thread looks up in the store. */
struct query {
	struct chore chore;
	struct ctl *ctl;
	struct ctl_client *client; /* NULL: it has gone */
	/* 0, or -errno; bytes that come behind the reply are borrowed from the transaction. */
	int (*answer)(struct query *, struct slice *ret_bytes);
	/* The thread's alone until it is done. */
	struct store_txn *txn;
	struct sight sight; /* of who asks */
	uint64_t now_ns;    /* when he did, by the cluster's time */
	json_t *request, *reply;
	char *text; /* the reply's, of that length */
	size_t len;
};
typedef int query_fn(struct query *, struct slice *ret_bytes);
int query_begin(struct ctl_client *, query_fn *, json_t *request, json_t *reply); /* 1, or -errno */

/* why.c: walks to the last name of path, which need not exist.  0: *ret_dir and *ret_name
 * are set, *ret_node is 0 if absent.  The name points into path. */
int walk_to_name(const struct sight *, struct store_txn *, const char *path, uint64_t *ret_dir,
    struct slice *ret_name, uint64_t *ret_node);
int answer_why(struct ctl_client *, json_t *request, json_t *reply);

/* digest.c */
int answer_digest(struct ctl_client *, json_t *request, json_t *reply);
void digest_leave(struct digesting *); /* its client goes */

/* watching.c */
int answer_archive_disable(struct ctl_client *, json_t *request, json_t *reply);
int answer_archive(struct ctl_client *, json_t *request, json_t *reply);
int answer_health(struct ctl_client *, json_t *request, json_t *reply);
int answer_hour(struct ctl_client *, json_t *request, json_t *reply);
int answer_progress(struct ctl_client *, json_t *request, json_t *reply);
int answer_snapshot(struct ctl_client *, json_t *request, json_t *reply);
/* majority_remedy(), as a key, unless something is to be mended on this host first. */
void set_remedy(json_t *, const struct engine_status *);
/* What is said there, as a line (base/line.h); "" if nothing. */
void get_line(const json_t *request, const char *key, char *ret, size_t size);

/* quota.c */
int answer_quota(struct ctl_client *, json_t *request, json_t *reply);
query_fn query_usage;

/* steer.c */
int answer_break(struct ctl_client *, json_t *request, json_t *reply);
int answer_confirm(struct ctl_client *, json_t *request, json_t *reply);
int answer_freeze(struct ctl_client *, json_t *request, json_t *reply);
int answer_thaw(struct ctl_client *, json_t *request, json_t *reply);

/* member.c */
int answer_accept(struct ctl_client *, json_t *request, json_t *reply);
int answer_move(struct ctl_client *, json_t *request, json_t *reply);
int answer_invite(struct ctl_client *, json_t *request, json_t *reply);
int answer_remove(struct ctl_client *, json_t *request, json_t *reply);
int answer_allow(struct ctl_client *, json_t *request, json_t *reply);
int answer_part(struct ctl_client *, json_t *request, json_t *reply);
int answer_voters(struct ctl_client *, json_t *request, json_t *reply);
/* A command of this client, copied: its outcome is the answer.  1, or -errno. */
int ctl_submit(struct ctl_client *, const struct command *);
void asking_leave(struct asking *); /* its client goes */
void status_keys(struct ctl *, const struct status *, json_t *reply);

/* history_change.c */
int answer_forget(struct ctl_client *, json_t *request, json_t *reply);
int answer_leap(struct ctl_client *, json_t *request, json_t *reply);
int answer_note(struct ctl_client *, json_t *request, json_t *reply);
int answer_tag(struct ctl_client *, json_t *request, json_t *reply);
query_fn query_tags;

/* history_compare.c */
query_fn query_compare;

/* history.c */
query_fn query_log, query_content, query_revision;

/* hosts.c */
int answer_history(struct ctl_client *, json_t *request, json_t *reply);
int answer_hosts(struct ctl_client *, json_t *request, json_t *reply);
/* The file of that name in nodes/HOST, as a key; its lines are shown as words. */
void set_told(json_t *, struct store_txn *, const char *host, const char *file);
/* Those that have no part in the group: a list, as members are. */
json_t *observers(struct ctl *, const struct status *);

/* backup.c */
int answer_backup(struct ctl_client *, json_t *request, json_t *reply);
int answer_backed_up(struct ctl_client *, json_t *request, json_t *reply);
void backup_load(struct ctl *);

/* feed.c */
int answer_feed(struct ctl_client *, json_t *request, json_t *reply);
void feeds_open(struct ctl *);
void feeds_close(struct ctl *);

#endif
