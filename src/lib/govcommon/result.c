/*
 * result.c: derives the text, exit status and HTTP status of a reply, and prints failures.
 */
#include "config.h"

#include "govcommon/result.h"

#include <assert.h>

#include "govcommon/govcommon.h"

enum { HTTP_ACCEPTED = 202 };

enum refusal
gov_refusal(const json_t *reply)
{
	if (!json_is_true(json_object_get(reply, "ok")))
		return refusal_parse(gov_str(reply, "refusal"));
	if (json_array_size(json_object_get(reply, "skipped")) != 0 &&
	    json_object_get(reply, "validated") == NULL) /* a dry run only announces them */
		return REFUSAL_incomplete;
	return REFUSAL_NONE;
}

struct gov_result
gov_result_of(const json_t *reply)
{
	const struct refusal_info *info = refusal_info(gov_refusal(reply));
	struct gov_result result = {.refusal = info->refusal, .exit_status = info->exit_status,
	    .http_status = info->http_status, .text = "",
	    .skipped = json_object_get(reply, "skipped")};

	if (result.refusal != REFUSAL_NONE) {
		result.text = *gov_str(reply, "text") != '\0' ? gov_str(reply, "text") : info->text;
		assert(result.exit_status != EXIT_OK);
	} else if (gov_int(reply, "proposal") != 0) {
		result.exit_status = EXIT_PROPOSED;
		result.http_status = HTTP_ACCEPTED;
	} else if (gov_int(reply, "rollout") != 0) {
		result.http_status = HTTP_ACCEPTED;
	}
	return result;
}

int
gov_fail_reply(const char *what, const json_t *reply)
{
	const struct gov_result result = gov_result_of(reply);
	const json_t *skip;
	size_t i, n_restored = 0;

	if (result.refusal == REFUSAL_NONE)
		return EXIT_OK;
	if (reply == NULL)
		return result.exit_status;
	gov_json_note_refusal(result.refusal);
	if (result.refusal == REFUSAL_incomplete)
		gov_json_note_details(reply);
	json_array_foreach(result.skipped, i, skip) {
		const bool has_content = json_is_true(json_object_get(skip, "only_access"));

		n_restored += has_content;
		gov_fail("/%s: %s%s", gov_str(skip, "path"), has_content ? "" : "skipped: ",
		    gov_str(skip, "text"));
	}
	/* In an incident, "made only in part" would suggest that content is missing. */
	if (result.refusal != REFUSAL_incomplete || n_restored == 0 ||
	    n_restored < json_array_size(result.skipped))
		gov_fail("%s%s%s", what, *what != '\0' ? ": " : "", result.text);
	return result.exit_status;
}
