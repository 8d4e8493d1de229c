/*
 * cmd_invite.c: creates, lists and revokes the tokens with which hosts join this cluster.
 */
#include "config.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"
#include "base/when.h"
#include "govcommon/brief_status.h"
#include "govhosts/govhosts.h"
#include "govhosts/health.h"
#include "invite/invite.h"

#define ROW_FORMAT "%-16s  %-10s  %4s  %12s  %s"

static int	invite_run(const struct gov_args *);

enum { KEYS_MS = 3000, NAP_MS = 50 };
enum { OPT_USES, OPT_EXPIRES, OPT_ADDRESS, OPT_ROLE, OPT_ALLOW, OPT_DISPOSABLE, OPT_LIST,
    OPT_REVOKE, N_OPTIONS };

const struct cmd cmd_invite = {
	.name = "invite",
	.args = "",
	.help = "create, list or revoke join tokens for adding hosts to the cluster",
	.example = "gov invite --role observer --uses 10 --expires 1d",
	.max_args = 0,
	.options = {
		[OPT_USES] = { 0, "uses", "N",
		    "number of hosts that can join with the token, up to 1000 (default: 1)" },
		[OPT_EXPIRES] = { 0, "expires", "DURATION",
		    "lifetime of the token (default: 1h)" },
		[OPT_ADDRESS] = { 0, "address", "ADDR:PORT",
		    "address that the new host contacts to join (default: the addresses of this "
		    "host and of up to two voters)" },
		[OPT_ROLE] = { 0, "role", "voter|observer",
		    "role of the new host; an observer never votes (default: voter)" },
		[OPT_ALLOW] = { 0, "allow", "PATH,...",
		    "restrict the new host's writes to these paths (default: unrestricted)" },
		[OPT_DISPOSABLE] = { 0, "disposable", NULL,
		    "the new observer replaces an offline disposable observer with the same name, "
		    "and is removed after 7 days offline" },
		[OPT_LIST] = { 0, "list", NULL,
		    "list the join tokens that still work, without their secrets" },
		[OPT_REVOKE] = { 0, "revoke", "ID|TOKEN",
		    "revoke a join token; hosts that have joined with it stay" },
	},
	.run = invite_run,
};

static json_t *
places_list(const char *text)
{
	json_t *list = json_array();

	for (; *text != '\0'; text += strspn(text, ",")) {
		json_array_append_new(list, json_stringn(text, strcspn(text, ",")));
		text += strcspn(text, ",");
	}
	return list;
}

/* A moment after the first start of a host nobody can be invited yet. */
static void
wait_for_keys(const struct gov_place *place)
{
	bool sealed = false;

	for (int ms = 0; ms < KEYS_MS && !sealed; ms += NAP_MS) {
		json_t *st = NULL;
		int fd = gov_open(place, gov_brief_status(), &st);

		sealed = fd < 0 || json_is_true(json_object_get(st, "sealed"));
		json_decref(st);
		if (fd >= 0)
			close(fd);
		if (!sealed)
			(void)poll(NULL, 0, NAP_MS);
	}
}

static int
create_token(const struct gov_args *args)
{
	const char *uses = args->value[OPT_USES], *address = args->value[OPT_ADDRESS];
	const char *expires = args->value[OPT_EXPIRES];
	struct gov_place place;
	json_t *request, *reply;
	const char *role = args->value[OPT_ROLE];
	const bool disposable = args->value[OPT_DISPOSABLE] != NULL;
	uint64_t n = 1, expires_s = 3600;

	if (uses != NULL && (!gov_parse_rev(uses, &n) || n == 0 || n > 1000))
		return gov_usage("--uses %s: expected a number from 1 to 1000", uses);
	if (expires != NULL && !when_parse_span(expires, UINT32_MAX, &expires_s))
		return gov_usage("--expires %s: expected a duration, for example 30m, 2h or 7d",
		    expires);
	if (role != NULL && strcmp(role, "voter") != 0 && strcmp(role, "observer") != 0)
		return gov_usage("--role %s: expected voter or observer", role);
	if (disposable && (role == NULL || strcmp(role, "observer") != 0))
		return gov_usage("--disposable needs --role observer");
	request = json_pack("{s:s, s:I, s:I}", "request", "invite", "uses",
	    (json_int_t)n, "expires_s", (json_int_t)expires_s);
	if (role != NULL && strcmp(role, "observer") == 0)
		json_object_set_new(request, "observes", json_true());
	if (disposable)
		json_object_set_new(request, "disposable", json_true());
	if (args->value[OPT_ALLOW] != NULL)
		json_object_set_new(request, "allow", places_list(args->value[OPT_ALLOW]));
	if (address != NULL)
		json_object_set_new(request, "address", json_string(address));
	if (!gov_find(args, NULL, &place)) {
		json_decref(request);
		return EXIT_FAILED;
	}
	wait_for_keys(&place);
	reply = gov_request(&place, request);
	if (reply != NULL) /* a single host tries to listen only now */
		health_warn_of_alarm(&place, "not-listening");
	gov_place_fini(&place);
	if (reply == NULL)
		return EXIT_FAILED;
	if (address == NULL && strncmp(gov_str(reply, "code"), "127.", 4) == 0)
		fprintf(stderr, "gov: this host listens on loopback only, so other machines cannot "
		    "join; set listen in govfs.conf(5)\n");
	if (args->json)
		gov_print_json(reply);
	else {
		puts(gov_str(reply, "code"));
		json_decref(reply);
	}
	return EXIT_OK;
}

static void
print_token(const json_t *token)
{
	const json_t *allow = json_object_get(token, "allow"), *path;
	const long long left_s = gov_int(token, "expires_in_s");
	const bool is_disposable = json_is_true(json_object_get(token, "disposable"));
	char uses[24], left[48], paths[LIMIT_ALLOWED + 1] = "(all)";
	size_t i, len = 0;

	snprintf(uses, sizeof(uses), "%lld", gov_int(token, "uses"));
	snprintf(left, sizeof(left), "%lldh%02lldm%02llds", left_s / 3600, left_s / 60 % 60,
	    left_s % 60);
	json_array_foreach(allow, i, path) {
		if (len < sizeof(paths) && json_is_string(path))
			len += (size_t)snprintf(paths + len, sizeof(paths) - len, "%s%s",
			    i > 0 ? "," : "", json_string_value(path));
	}
	gov_print(ROW_FORMAT, gov_str(token, "id"),
	    is_disposable ? "disposable" : gov_str(token, "role"), uses, left, paths);
}

static int
list_tokens(const struct gov_args *args)
{
	json_t *reply = gov_ask(args, NULL, json_pack("{s:s}", "request", "join-tokens")), *token;
	size_t i;

	if (reply == NULL)
		return EXIT_FAILED;
	if (args->json) {
		gov_print_json(reply);
		return EXIT_OK;
	}
	gov_print(ROW_FORMAT, "ID", "ROLE", "USES", "EXPIRES-IN", "ALLOW");
	json_array_foreach(json_object_get(reply, "tokens"), i, token)
		print_token(token);
	json_decref(reply);
	return EXIT_OK;
}

/* No message repeats the argument, which may be a mistyped secret. */
static int
revoke_token(const struct gov_args *args)
{
	const char *given = args->value[OPT_REVOKE];
	uint8_t secret[NOISE_KEY];
	struct invite invite;
	json_t *reply;
	uint64_t id;

	if (invite_parse(given, &invite) == 0)
		invite_derive(&invite, &id, secret);
	else if (hex_parse_u64(given, &id) != 0)
		return gov_usage("--revoke: expected a whole join token, or an ID from "
		    "'gov invite --list'");
	reply = gov_ask(args, NULL, json_pack("{s:s, s:o}", "request", "join-token-revoke", "id",
	    json_sprintf("%016" PRIx64, id)));
	if (reply == NULL)
		return EXIT_FAILED;
	json_decref(reply);
	return gov_json_done(EXIT_OK);
}

static int
invite_run(const struct gov_args *args)
{
	const int action = args->value[OPT_LIST] != NULL ? OPT_LIST : OPT_REVOKE;

	if (args->value[action] == NULL)
		return create_token(args);
	for (int i = 0; i < N_OPTIONS; i++) {
		if (i != action && args->value[i] != NULL)
			return gov_usage("--%s cannot be combined with --%s",
			    cmd_invite.options[action].name, cmd_invite.options[i].name);
	}
	return action == OPT_LIST ? list_tokens(args) : revoke_token(args);
}
