/*
 * govrules.h: gov's commands by which a change comes to the hosts under rules, and in steps.
 *
 * What a step has come to is plain files of the tree: any host goes on with it.
 */
#ifndef GOVRULES_GOVRULES_H
#define GOVRULES_GOVRULES_H

#include "govcommon/govcommon.h"

extern const struct cmd cmd_rollout, cmd_rules, cmd_step;

/* rollout_print.c: one line for each rollout in a reply's list. */
void rollouts_print(const json_t *list);

/* hosts.c: the names of those that haven't left and that are selected (rules/labels.h), in the
 * order of bytes.  A bare word is a ring's name, too. */
json_t *hosts_selected(const char *mount, const char *selector);
void hosts_selector(const char *word, size_t len, struct buf *ret); /* appends that */
/* The members that are disposable observers, by name, as in the reply to "hosts". */
json_t *hosts_disposable(const struct gov_place *);
/* Removes the departed hosts from a list of names, and returns their names. */
json_t *hosts_take_departed(json_t *names, const json_t *disposable);
void hosts_note_skipped(const char *subject, const json_t *names); /* unless there are none */
/* Of a list of texts. */
bool list_has(const json_t *, const char *text);
void list_print(const json_t *, char *ret, size_t size);

/* notes.c: small files in a directory that others may write: no link is followed.  0 or -errno. */
int note_read(int dir, const char *name, char *ret, size_t size); /* without its line's end */
int note_write(int dir, const char *name, const char *text);
/* All of it at once, unless there is one: -EEXIST. */
int note_create(int dir, const char *name, const char *text);
json_t *note_json(int dir, const char *name); /* or NULL */
int note_write_json(int dir, const char *name, const json_t *);

#endif
