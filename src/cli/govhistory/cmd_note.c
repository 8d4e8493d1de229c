/*
 * cmd_note.c: why a change was made, said afterwards.
 */
#include "config.h"

#include "govhistory/govhistory.h"

static int	note_run(const struct gov_args *);

const struct cmd cmd_note = {
	.name = "note",
	.args = "REVISION TEXT",
	.help = "add a message to an earlier change",
	.example = "gov note 4711 'emergency fix for INC-8'",
	.min_args = 2,
	.max_args = 2,
	.run = note_run,
};

static int
note_run(const struct gov_args *args)
{
	struct gov_place place;
	json_t *request, *reply;
	uint64_t rev;
	int code;

	if (!gov_find_in_tree(args, "", &place))
		return EXIT_FAILED;
	code = gov_revision(&place, args->argv[0], &rev);
	if (code == EXIT_OK) {
		request = json_pack("{s:s, s:I, s:s}", "request", "note", "rev",
		    (json_int_t)rev, "text", args->argv[1]);
		reply = request != NULL ? gov_request(&place, request) : NULL;
		if (request == NULL)
			gov_fail("the note must be valid UTF-8");
		code = reply != NULL ? EXIT_OK : EXIT_FAILED;
		json_decref(reply);
	}
	gov_place_fini(&place);
	return gov_json_done(code);
}
