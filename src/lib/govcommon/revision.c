/*
 * revision.c: what people call a revision.
 */
#include "config.h"

#include "govcommon/govcommon.h"

#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/when.h"
#include "govcommon/brief_status.h"

/*
 * govfsd does not tell its time to a token with allowed paths.
 * If cluster time is far ahead of the clocks, either may be wrong, and so "10m" has two meanings.
 */
static bool
parse_time(const struct gov_place *place, const char *text, uint64_t *ret_ns, bool *ret_ambiguous)
{
	uint64_t now = clock_wall_ns(), ahead_ns, by_clocks_ns = 0;
	json_t *st;

	if (!when_parse(text, now, ret_ns))
		return false;
	st = gov_call(place, gov_brief_status());
	if (gov_int(st, "time_ms") > 0)
		now = (uint64_t)gov_int(st, "time_ms") * NS_PER_MS;
	ahead_ns = (uint64_t)gov_int(st, "tree_ahead_ms") * NS_PER_MS;
	json_decref(st);
	if (!when_parse(text, now, ret_ns))
		return false;
	(void)when_parse(text, now - ahead_ns, &by_clocks_ns);
	*ret_ambiguous = ahead_ns > LIMIT_MISDATED_S * NS_PER_S && by_clocks_ns != *ret_ns;
	return true;
}

bool
gov_parse_time(const struct gov_place *place, const char *text, uint64_t *ret_ns)
{
	return parse_time(place, text, ret_ns, &(bool){false});
}

/* A time may have an @ before it, where there is a tag of that name. */
static json_t *
request_for(const struct gov_place *place, const char *text, bool *ret_ambiguous)
{
	json_t *request = json_pack("{s:s}", "request", "revision");
	uint64_t n;

	if (strcmp(text, "now") == 0) /* clocks of hosts may differ */
		json_object_set_new(request, "time_ns", json_integer(INT64_MAX));
	else if (*text != '@' && gov_parse_rev(text, &n))
		json_object_set_new(request, "rev", json_integer((json_int_t)n));
	else if (parse_time(place, text, &n, ret_ambiguous) ||
	    (*text == '@' && parse_time(place, text + 1, &n, ret_ambiguous)))
		json_object_set_new(request, "time_ns", json_integer((json_int_t)n));
	if (*text != '@')
		json_object_set_new(request, "name", json_string(text));
	return request;
}

static int
refuse_revision(const char *text, const json_t *request, const json_t *reply)
{
	long long oldest = gov_int(reply, "oldest"), rev = gov_int(request, "rev");

	if (oldest == 0)
		return gov_fail("history is not available until all hosts run a release that "
		    "supports it");
	if (json_object_get(reply, "text") != NULL) {
		gov_fail("%s", gov_str(reply, "text"));
		return EXIT_TRIMMED;
	}
	if (rev > gov_int(reply, "newest"))
		return gov_fail("%s: there is no such revision yet, the newest is %lld", text,
		    gov_int(reply, "newest"));
	if (rev == 0 && json_object_get(request, "time_ns") == NULL)
		return gov_fail("%s: not a revision, tag or time", text);
	gov_fail("%s: no longer retained, the oldest revision is %lld", text, oldest);
	return EXIT_TRIMMED;
}

int
gov_revision(const struct gov_place *place, const char *text, uint64_t *ret)
{
	return gov_revision_of(place, NULL, text, ret);
}

int
gov_revision_of(const struct gov_place *place, const char *rel, const char *text, uint64_t *ret)
{
	bool is_ambiguous = false;
	json_t *request = request_for(place, text, &is_ambiguous), *reply;
	int code = EXIT_FAILED;

	if (is_ambiguous) /* the text can still name a tag */
		json_object_del(request, "time_ns");
	if (rel != NULL)
		gov_json_set_path(request, rel);
	reply = gov_request(place, json_incref(request));
	if (reply != NULL && json_object_get(reply, "rev") != NULL) {
		*ret = (uint64_t)gov_int(reply, "rev");
		code = EXIT_OK;
	} else if (reply != NULL && is_ambiguous) {
		gov_fail("%s: ambiguous, because cluster time is ahead of the clocks; "
		    "give a date, or name a revision", text);
		code = EXIT_TRIMMED;
	} else if (reply != NULL) {
		code = refuse_revision(text, request, reply);
	}
	json_decref(reply);
	json_decref(request);
	return code;
}

bool
gov_is_revision(const struct gov_place *place, const char *text)
{
	json_t *request = request_for(place, text, &(bool){false}), *reply;
	bool ret = json_object_get(request, "rev") != NULL ||
	    json_object_get(request, "time_ns") != NULL;

	if (ret || strchr(text, '/') != NULL) {
		json_decref(request);
		return ret;
	}
	reply = gov_request(place, request);
	ret = json_object_get(reply, "rev") != NULL;
	json_decref(reply);
	return ret;
}
