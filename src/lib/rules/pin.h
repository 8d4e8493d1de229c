/*
 * pin.h: resolves the name of a time zone or group once, on the host where a rule is set.
 *
 * Hosts may disagree about a name, but must agree about a rule.  The stored value therefore
 * includes the name's definition, and the state machine reads only that:
 *
 *	Sat, Sun Europe/Berlin[CET-1CEST,M3.5.0,M10.5.0/3]
 *	2 from sre[1005]
 */
#ifndef RULES_PIN_H
#define RULES_PIN_H

#include "base/buf.h"
#include "rules/rules.h"

/* Appends the definition if the value ends in a name, and removes line ends and a byte-order mark
 * from an invalid value.  NULL, or why the name cannot be used. */
const char *rule_pin(enum rule_kind, struct buf *value, uint64_t now_s);

#endif
