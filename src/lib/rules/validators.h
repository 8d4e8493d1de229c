/*
 * validators.h: which validators exist, and where their programs are on this host.
 */
#ifndef RULES_VALIDATORS_H
#define RULES_VALIDATORS_H

#include <limits.h>

#include "base/slice.h"

/* Built-in validators get no directory view, so extending the list needs a feature level. */
enum builtin_validator {
	VALIDATOR_INI,
	VALIDATOR_JSON,
	VALIDATOR_NONEMPTY,
	VALIDATOR_PROPERTIES,
	VALIDATOR_XML,
	VALIDATOR_YAML,
	VALIDATOR_PROGRAM, /* not built in */
};
enum builtin_validator validator_kind(struct slice name);
/* The first pattern in a gov.check value that is valid, but hardly matches what was meant. */
bool validator_find_odd_pattern(struct slice rule, struct slice *ret_pattern);

/* The remaining functions look at the local file system: the state machine must not call them. */

/* The directory that has the program: `local', or else the one shipped with govfs. */
bool validator_find(const char *local, struct slice name, char ret_dir[PATH_MAX]);
/* The first validator in a gov.check value that is neither built in nor installed. */
bool validator_find_unknown(const char *local, struct slice rule, struct slice *ret_name);

#endif
