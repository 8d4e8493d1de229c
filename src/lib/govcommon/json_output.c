/*
 * json_output.c: standard output under --json.  A command that fails before it has printed a
 * result prints an error object, whether it returns or calls exit(3).
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "govcommon/govcommon.h"

static struct {
	bool enabled;
	bool printed;	   /* standard output already has a result */
	bool misused;	   /* the command line was invalid, whatever the exit code */
	enum refusal refusal; /* the last one from govfsd */
	json_t *details;      /* of a failure: what was done, or could be done; or NULL */
	char errors[4096]; /* the error messages so far, one per line; truncated if longer */
} output;

static const char *
error_name(int code)
{
	switch (code) {
	case EXIT_USAGE:
		return "usage";
	case EXIT_TRIMMED:
		return "unavailable";
	case EXIT_CONFLICT:
		return "conflict";
	case EXIT_UNKNOWN:
		return "unknown";
	default:
		return "failed";
	}
}

int
gov_json_finish(int code)
{
	json_t *error;

	if (!output.enabled || output.printed || code == EXIT_OK)
		return code;
	error = json_pack("{s:b, s:s, s:i}", "ok", false, "error",
	    error_name(output.misused ? EXIT_USAGE : code), "exit_code", code);
	json_set_text(error, "text", *output.errors != '\0' ? output.errors :
	    "the command failed; see standard error");
	if (output.refusal != REFUSAL_NONE)
		json_set_text(error, "refusal", refusal_info(output.refusal)->code);
	json_object_update(error, output.details);
	gov_print_json(error);
	fflush(stdout);
	return code;
}

static void
finish_at_exit(int code, void *unused)
{
	(void)gov_json_finish(code);
}

void
gov_json_enable(void)
{
	output.enabled = true;
	(void)on_exit(finish_at_exit, NULL);
}

bool
gov_json_enabled(void)
{
	return output.enabled;
}

void
gov_json_note_error(int code, const char *text)
{
	size_t len = strlen(output.errors);

	output.misused |= code == EXIT_HELP;
	if (code != EXIT_OK)
		snprintf(output.errors + len, sizeof(output.errors) - len, "%s%s",
		    len > 0 ? "\n" : "", text);
}

void
gov_json_note_refusal(enum refusal refusal)
{
	output.refusal = refusal;
}

void
gov_json_note_details(const json_t *reply)
{
	json_decref(output.details);
	output.details = json_pack("{s:O*, s:O*, s:O*}", "rev", json_object_get(reply, "rev"),
	    "skipped", json_object_get(reply, "skipped"),
	    "alternatives", json_object_get(reply, "alternatives"));
}

void
gov_json_note_printed(void)
{
	output.printed = true;
}

int
gov_json_done(int code)
{
	if (output.enabled && code == EXIT_OK)
		gov_print_json(json_pack("{s:b}", "ok", true));
	return code;
}

void
gov_print_json(json_t *obj)
{
	gov_job_hide();
	json_dumpf(obj, stdout, JSON_COMPACT | JSON_REAL_PRECISION(10));
	putchar('\n');
	json_decref(obj);
	output.printed = true;
}
