/*
 * registry.h: the services and instances that one caller may see, at one moment.
 *
 * A registry merges the tree with the lost instances of instance_log.h.  Open it on the event
 * loop; after that, it may be used by any one thread.
 */
#ifndef STATUS_REGISTRY_H
#define STATUS_REGISTRY_H

#include "command/principal.h"
#include "registration/registration.h"
#include "status/instance_log.h"

struct monitor;
struct registry;

extern const char *const instance_state_names[N_INSTANCE_STATES];

struct service {
	const char *dir; /* borrowed */
	const struct service_root *root;
	uint64_t ino; /* 0: the directory is gone */
	bool is_leaf; /* no root, and without subdirectories: a service even if it is empty */
};

struct instance {
	char position[LIMIT_NAME + 1]; /* the file that registry_next() has reached */
	char name[LIMIT_NAME + 1];
	char path[LIMIT_SERVICE_PATH + LIMIT_NAME + 1];
	enum instance_state state;
	const char *cause;		  /* of a loss; static, or NULL */
	struct attr file, flag;		  /* ino 0: absent */
	const struct lost_instance *lost; /* or NULL */
};

/* Borrows the transaction and the caller. */
struct registry *registry_open(struct monitor *, struct store_txn *, const struct principal *);
/* The same without lost instances and registry_host(), so that any thread may open it. */
struct registry *registry_open_tree(struct monitor *, struct store_txn *, const struct principal *);
void registry_close(struct registry *);

/* Candidates for registry_service(), sorted by strcmp(3).  Owned by the registry; call it once. */
char *const *registry_dirs(struct registry *, size_t *ret_n);
/* 0, -EINVAL, -ENOENT or -EACCES. */
int registry_service(struct registry *, const char *dir, struct service *ret);
/* Advances to the next instance.  Start with an empty position. */
bool registry_next(struct registry *, const struct service *, struct instance *);
/* False: it is not registered, disabled or recently lost.  The position is left alone. */
bool registry_find(struct registry *, const struct service *, struct slice name, struct instance *);
/* False: the file is absent, or the caller may not read it. */
bool registry_read(struct registry *, const struct attr *, struct slice *ret);
bool registry_registration(struct registry *, const struct service *, const struct instance *,
    struct registration *ret);
/* The JSON in the instance's flag, or NULL.  Its directory's writers can put anything there. */
json_t *registry_flag_fields(struct registry *, const struct instance *);
/* May the caller create and delete files in the service's directory? */
bool registry_may_write(struct registry *, const struct service *);
/* The part of a registration that a listing has. */
struct slice instance_shown_content(struct slice content);
uint64_t registry_host(struct registry *, const struct instance *); /* 0: unknown */

#endif
