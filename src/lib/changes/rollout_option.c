/*
 * rollout_option.c: see rollout_option.h.
 */
#include "config.h"

#include "changes/rollout_option.h"

#include "base/json.h"
#include "base/limits.h"
#include "base/line.h"

const char *
rollout_plan_from_json(const json_t *option, struct buf *ret)
{
	json_int_t wait_s = -1, timeout_s = LIMIT_ROLLOUT_CHECK_S;
	const char *rings = "", *check = "";
	struct rollout_plan p = {0};
	int manual = 0, structural = 0;

	/* Strict, because a misspelled "manual" would send the change to all hosts. */
	if (json_unpack((json_t *)(uintptr_t)option, "{s:s, s?I, s?b, s?s, s?I, s?b !}", "rings",
	    &rings, "wait_s", &wait_s, "manual", &manual, "check", &check, "check_timeout_s",
	    &timeout_s, "structural", &structural) != 0)
		return "rollout: expected an object with \"rings\" and any of \"wait_s\", "
		    "\"manual\", \"structural\", \"check\" and \"check_timeout_s\"";
	if (!rollout_rings_valid(slice_str(rings)))
		return "rollout: the rings must be a list of at most 512 bytes, for example "
		    "canary,10%,all";
	if (manual && json_object_get(option, "wait_s") == NULL)
		wait_s = 0;
	if (wait_s < 0 || wait_s > (json_int_t)LIMIT_TRIAL_S)
		return "rollout: give a soak time (\"wait_s\") of at most 366 days, or \"manual\"";
	if (timeout_s < 1 || timeout_s > (json_int_t)LIMIT_TRIAL_S)
		return "rollout: the health check timeout must be between 1 second and 366 days";
	(void)slice_copy(p.rings, slice_str(rings));
	p.check[line_clean(slice_str(check), p.check, LIMIT_ROLLOUT_CHECK)] = '\0';
	p.wait_s = (uint32_t)wait_s;
	p.check_timeout_s = (uint32_t)timeout_s;
	p.manual = manual != 0;
	p.structural = structural != 0;
	rollout_plan_encode(ret, &p);
	return NULL;
}

json_t *
rollout_plan_json(const struct rollout_plan *p)
{
	json_t *o = json_pack("{s:b}", "manual", p->manual);

	json_set_text(o, "rings", p->rings);
	json_set_number(o, "wait_s", p->wait_s);
	json_set_text(o, "check", p->check);
	json_set_number(o, "check_timeout_s", p->check_timeout_s);
	if (p->structural)
		json_object_set_new(o, "structural", json_true());
	return o;
}

json_t *
rollout_plan_to_json(struct slice bytes)
{
	struct rollout_plan p;

	return rollout_plan_decode(bytes, &p) ? rollout_plan_json(&p) : NULL;
}
