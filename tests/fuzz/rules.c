/*
 * rules.c: fuzzes the values of rules, time zones, host selectors, label links and rollout rings.
 *
 * The state machine reads these texts, so a crash would stop every host at once.
 */
#include "config.h"

#include "command/rollout_plan.h"
#include "rules/labels.h"
#include "rules/pin.h"
#include "rules/rules.h"
#include "rules/validators.h"
#include "rules/zone.h"
#include "tests/fuzz/input.h"

enum { NOW_S = 1800000000 };

static void
read_rules(struct slice value)
{
	struct rule_patterns patterns = {.rest = value};
	struct slice rest = value, found;
	uint32_t gid;

	for (enum rule_kind kind = 0; kind < N_RULES; kind++)
		(void)rule_is_extended(kind, value);
	if (rule_mistake(RULE_FREEZE, value) == NULL)
		assert(rule_frozen_for(value, NOW_S) >= 0);
	(void)rule_basic_frozen_for(value, NOW_S);
	if (rule_mistake(RULE_APPROVE, value) == NULL)
		assert(rule_approvals(value) > 0);
	(void)rule_approver_group(value, &gid);
	if (rule_mistake(RULE_CHECK, value) != NULL)
		return;
	/* A validator's name becomes a file name. */
	while (rule_next_check(&rest, slice_str("app.conf"), &found))
		assert(found.len > 0 && memchr(found.ptr, '/', found.len) == NULL);
	while (rule_next_main_file(&patterns))
		assert(patterns.pattern.len > 0);
	(void)validator_find_odd_pattern(value, &found);
}

static void
pin_zone(struct slice value)
{
	struct buf pinned;

	buf_init(&pinned, LIMIT_XATTR_VALUE);
	buf_raw(&pinned, value.ptr, value.len);
	(void)rule_pin(RULE_FREEZE, &pinned, NOW_S);
	buf_fini(&pinned);
}

static void
read_zone(struct slice text)
{
	struct zone zone;
	int64_t until_s;

	if (!zone_parse(text, &zone))
		return;
	(void)zone_offset(&zone, NOW_S, &until_s);
	assert(until_s > NOW_S);
}

static void
resolve_link(struct slice target)
{
	const struct labelled host = {slice_str("h1"), slice_str("web\nzone=a\n")};
	char resolved[LIMIT_SYMLINK + 1];

	(void)labels_select(&host, target);
	if (target.len > LIMIT_SYMLINK || !labels_in_target(target))
		return;
	assert(labels_resolve(&host, target, resolved) <= LIMIT_SYMLINK);
	(void)labels_can_resolve(target, slice_str("a/b.conf"));
	(void)labels_only_descend(target);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	struct rollout_plan plan;

	read_rules(input);
	pin_zone(input);
	read_zone(input);
	resolve_link(input);
	(void)rollout_rings_valid(input);
	assert(rollout_ring_percent(input) <= 100);
	if (rollout_plan_decode(input, &plan))
		assert(rollout_ring(&plan, 0).len > 0);
	return 0;
}
