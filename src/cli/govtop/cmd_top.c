/*
 * cmd_top.c: the cluster on one screen, live or once.
 */
#include "config.h"

#include <sys/ioctl.h>

#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/when.h"
#include "govtop/govtop.h"

enum { OPT_ONCE, OPT_DELAY };

static int
print_once(const struct gov_args *args, const struct gov_place *place)
{
	json_t *snapshot = gov_request(place, json_pack("{s:s}", "request", "snapshot"));
	struct view view = {.pane = -1, .sort = -1};
	struct winsize size;
	struct sheet sheet;

	if (snapshot == NULL)
		return EXIT_FAILED;
	if (args->json) {
		gov_print_json(json_incref(snapshot));
	} else {
		if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
			view.width = size.ws_col;
		sheet_make(snapshot, &view, &sheet);
		for (size_t i = 0; i < sheet.n; i++)
			puts(sheet.lines[i].text);
		sheet_fini(&sheet);
	}
	json_decref(snapshot);
	return EXIT_OK;
}

static int
top_run(const struct gov_args *args)
{
	const char *delay = args->value[OPT_DELAY];
	struct gov_place place;
	uint64_t ns = NS_PER_S;
	int code;

	if (delay != NULL && (!when_parse_duration(delay, 3600, &ns) || ns < 100 * NS_PER_MS))
		return gov_usage("--delay %s: not a duration from 100ms to 1h", delay);
	if (!gov_find(args, args->argc > 0 ? args->argv[0] : NULL, &place))
		return EXIT_FAILED;
	setlocale(LC_CTYPE, "");
	if (args->value[OPT_ONCE] != NULL || args->json || !isatty(STDOUT_FILENO) ||
	    !isatty(STDIN_FILENO))
		code = print_once(args, &place);
	else
		code = screen_run(&place, (unsigned)(ns / NS_PER_MS));
	gov_place_fini(&place);
	return code;
}

const struct cmd cmd_top = {
	.name = "top",
	.args = "[PATH]",
	.help = "show a live view of health, hosts, writes and locks",
	.example = "gov top --delay 5s",
	.max_args = 1,
	.options = {
		[OPT_ONCE] = { '1', "once", NULL,
		    "print one report and exit (the default without a terminal)" },
		[OPT_DELAY] = { 'd', "delay", "DURATION",
		    "refresh interval, from 100ms to 1h (default: 1s)" },
	},
	.aliases = { { "interval", OPT_DELAY } },
	.run = top_run,
};
