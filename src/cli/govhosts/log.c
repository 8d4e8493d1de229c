/*
 * log.c: who has changed the hosts of the cluster.
 */
#include "config.h"

#include "govhosts/govhosts.h"

#include <stdio.h>
#include <time.h>

#include "base/wording.h"

int
members_log(const struct gov_args *args)
{
	json_t *reply, *one;
	size_t i;

	reply = gov_ask(args, NULL, json_pack("{s:s}", "request", "history"));
	if (reply == NULL)
		return EXIT_FAILED;
	if (args->json) {
		gov_print_json(reply);
		return EXIT_OK;
	}
	json_array_foreach(json_object_get(reply, "history"), i, one) {
		time_t at = (time_t)gov_int(one, "time_s");
		char text[32], what[1024];

		strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", localtime(&at));
		printf("%s  %s%s%s (requested on %s)\n", text, gov_str(one, "host"),
		    *gov_str(one, "host") == '\0' ? "" : " ",
		    wording_display(gov_str(one, "what"), what, sizeof(what)), gov_str(one, "by"));
	}
	json_decref(reply);
	return EXIT_OK;
}
