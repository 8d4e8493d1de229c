/*
 * heartbeat.h: a writer that waits keeps its TTL file alive (govfs-consistency(7) T6).
 *
 * A lagging host learns the outcome of a command only after it has caught up, and the writer sends
 * no further heartbeat until then.  So each place where writers wait presents their commands here
 * at every tick, for as long as those writers live.  This file alone decides about the refresh.
 *
 * A validator's verdict also comes only after the wait.  So that invalid heartbeats cannot keep a
 * file alive in turn, one rejection ends these refreshes until a heartbeat is accepted.
 */
#ifndef CHECKS_HEARTBEAT_H
#define CHECKS_HEARTBEAT_H

#include <stdbool.h>
#include <stdint.h>

struct checks;
struct command;
struct engine;
struct outcome;
struct session;

/* With that many rejected files, no heartbeat below a validator refreshes while it waits. */
enum { HEARTBEATS_REJECTED_MAX = 1024 };

struct heartbeats {
	struct engine *engine; /* both borrowed */
	struct session *session;
	unsigned n_rejected;
	uint64_t rejected[HEARTBEATS_REJECTED_MAX]; /* TTL files */
};

struct heartbeats *checks_heartbeats(struct checks *);

/* Does the command write or replace a TTL file, and has it waited long enough to matter? */
bool heartbeat_is_late(struct heartbeats *, const struct command *, uint64_t began_ns);
/* Refreshes that file, unless a refusal is foreseeable.  The stamp must have the credentials. */
void heartbeat_keep_alive(struct heartbeats *, const struct command *);
/* If the refusal is that of a freeze, a permitted writer's attempt counts as a touch (F9). */
void heartbeat_refused(struct heartbeats *, const struct command *, const struct outcome *);
/* The result of any command that a validator may have judged. */
void heartbeat_ended(struct heartbeats *, const struct command *, int err);

#endif
