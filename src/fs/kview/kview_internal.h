/*
 * kview_internal.h: what the files of this room share.
 */
#ifndef KVIEW_KVIEW_INTERNAL_H
#define KVIEW_KVIEW_INTERNAL_H

#include <uthash.h>

#include "base/idmap.h"
#include "kview/kview.h"

/* What is committed under a lagging name: lag.c. */
enum lag_turn {
	LAG_NEW,    /* a node that the view has nowhere */
	LAG_OTHER,  /* another node than is shown */
	LAG_ABSENT, /* nothing */
	N_LAG_TURNS,
};

/* A name that is not shown as committed, or may soon not be. */
struct kname {
	uint64_t ino;	  /* that is shown; 0: absent */
	unsigned pending; /* replays that concern it */
	bool lags;	  /* one of them is the reconciling to come */
	enum lag_turn turn; /* in which of lag_names it is */
	uint64_t lagged;    /* its number in the order of all that lagged */
	uint64_t crossed; /* a local change at that revision overtook them */
	struct knode *node;   /* of ino, or NULL; we are in its names */
	struct knode *parent; /* of dir; we are in its children */
	struct kname *prev, *next;	     /* node->names */
	struct kname *lag_prev, *lag_next;   /* of the lagging names */
	UT_hash_handle hh;
	unsigned key_len;
	struct kname_key {
		uint64_t dir;
		char name[LIMIT_NAME + 1];
	} key; /* hashed over dir and the name without its NUL */
};

/* Remembered while the replay lags, the newest; rev 0: unused. */
enum { OWN_NAMES = 256 };
struct own_names {
	struct own_name {
		uint64_t dir, rev;
		char name[LIMIT_NAME + 1];
	} at[OWN_NAMES];
	unsigned n; /* ever */
};

struct kview {
	struct kview_conf conf;
	struct idmap nodes;  /* struct knode */
	struct knode *newest; /* kview_newest() */
	uint64_t n_untouched; /* times that kview_untouch_all() was called */
	uint64_t touched;     /* as of the node that was touched last */
	struct kname *names; /* uthash */
	struct kname *lag_names[N_LAG_TURNS]; /* utlist DL, oldest first */
	struct knode *lag_nodes; /* utlist DL, oldest first */
	unsigned n_lagging;	 /* of both */
	uint64_t n_lagged;	 /* that ever did */
	/* Since nothing lagged: at most at a time, and brought up to date. */
	unsigned most_lagging, n_caught_up;
	struct own_names freed, made;
	uint64_t led_ns; /* when a directory or link lost a name; 0: never */
};

/*
 * What one change does to names: at most two of them, each from `was` to `is`.
 */
struct name_change {
	uint64_t dir;
	struct slice name;
	uint64_t was, is;
};
unsigned name_changes(const struct change *, struct name_change ret[2]);

/* node.c */
struct knode *node_find(const struct kview *, uint64_t ino); /* or NULL */
struct knode *node_get(struct kview *, uint64_t ino); /* made if unknown */
/* Frees it when nothing refers to it any more; call after dropping a count. */
void node_release(struct kview *, struct knode *);

/* freed.c */
struct carry;
void freed_carry(struct kview *, struct carry *);

/* kview.c: the overlay's names */
struct kname *name_find(struct kview *, uint64_t dir, struct slice name);
/* A name that the overlay doesn't have yet. */
struct kname *name_make(struct kview *, uint64_t dir, struct slice name,
    uint64_t ino);
void name_taken(struct kview *, struct store_txn *, uint64_t dir, uint64_t ino); /* from ino */
/* Drops what is kept of the name when that is shown as committed. */
void name_tidy(struct kview *, struct store_txn *, struct kname *);

/* change.c */
/* The view keeps the name, or the attributes, until the change is replayed. */
struct kname *name_expect(struct kview *, const struct name_change *);
void attr_expect(struct kview *, const struct attr *old);

#endif
