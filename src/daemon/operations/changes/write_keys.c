/*
 * write_keys.c: the keys that each writing request accepts.
 *
 * Handlers read a missing or mistyped key as its default, so a misspelled "undo" would confirm a
 * change, and a misspelled "read_only" would create a token that can write.
 */
#include "config.h"

#include <string.h>

#include "operations/changes/change.h"

#define KEYS(...) ((const struct change_key[]){__VA_ARGS__, {0}})
#define STRING(name) {name, KEY_STRING, 0}
#define FLAG(name) {name, KEY_FLAG, 0}
#define NUMBER(name) {name, KEY_NUMBER, 0}
#define LIST(name) {name, KEY_LIST, 0}
#define PATH STRING("path"), STRING("path_hex")

/* A request that is not listed accepts only the keys of every request. */
static const struct {
	const char *request;
	const struct change_key *keys; /* NULL: not checked here */
} writes[] = {
	{"accept", KEYS(STRING("host"), STRING("key"))},
	{"account-delete", KEYS(STRING("account"))},
	{"account-put", KEYS(STRING("account"), FLAG("create"), STRING("password_hash"),
	    NUMBER("uid"), NUMBER("gid"), LIST("groups"), FLAG("read_only"), FLAG("operator"),
	    LIST("paths"))},
	{"allow", KEYS(STRING("host"), LIST("allow"))},
	{"break", KEYS(PATH, STRING("why"), NUMBER("fencing_token"))},
	{"confirm", KEYS(NUMBER("rev"), FLAG("undo"))},
	{"credential-import", KEYS(STRING("record"))},
	{"forget", KEYS(STRING("node"))},
	{"freeze", KEYS(PATH, STRING("why"), NUMBER("until_ns"))},
	{"instance", KEYS(PATH, FLAG("disabled"), FLAG("force"))},
	{"invite", KEYS(NUMBER("uses"), NUMBER("expires_s"), STRING("address"), LIST("allow"),
	    FLAG("observes"))},
	{"leap", KEYS(NUMBER("rev"))},
	{"move", KEYS(STRING("host"), STRING("address"))},
	{"note", KEYS(NUMBER("rev"), STRING("text"))},
	{"part", KEYS(STRING("host"), STRING("part"))},
	{"password", KEYS(STRING("account"), STRING("password"), STRING("new_password"),
	    STRING("source"))},
	{"quota", KEYS(PATH, NUMBER("bytes"), NUMBER("files"), NUMBER("max_file"),
	    NUMBER("history"))},
	{"remove", KEYS(STRING("host"))},
	{"tag", KEYS(STRING("name"), STRING("name_hex"), NUMBER("rev"))},
	{"thaw", KEYS(PATH, STRING("why"))}, /* gov sends an empty "why" */
	{"token-create", KEYS(STRING("name"), STRING("account"), FLAG("read_only"), FLAG("proxy"),
	    LIST("paths"), NUMBER("expires_in_s"))},
	{"token-revoke", KEYS(STRING("id"))},
	{"voters", KEYS(NUMBER("voters"))},

	/* These handlers call change_check_request() with their own tables. */
	{"apply", NULL}, {"delete", NULL}, {"propose", NULL}, {"put", NULL}, {"restore", NULL},
	{"undelete", NULL}, {"review", NULL}, {"rollout-abort", NULL}, {"rollout-check", NULL},
	{"rollout-promote", NULL},

	/* Status reports, to which a newer program may add keys, and fault injection. */
	{"archive", NULL}, {"backed-up", NULL}, {"progress", NULL}, {"fault", NULL},
};

/* Release 4b547d32 ignored unknown keys, and programs written for it send no request_id. */
static bool
is_released_form(const char *name, const json_t *request)
{
	static const char *const released[] = {"accept", "allow", "break", "checkpoint", "confirm",
	    "forget", "freeze", "invite", "move", "note", "part", "remove", "tag", "thaw",
	    "voters"};

	for (size_t i = 0; i < sizeof(released) / sizeof(*released); i++) {
		if (strcmp(released[i], name) == 0)
			return json_object_get(request, "request_id") == NULL;
	}
	return false;
}

int
change_check_write(const char *name, json_t *request, json_t *reply)
{
	static const struct change_key no_keys[] = {{0}};
	const struct change_key *keys = no_keys;

	if (is_released_form(name, request))
		return 0;
	for (size_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
		if (strcmp(writes[i].request, name) == 0)
			keys = writes[i].keys;
	}
	return keys != NULL ? change_check_request(request, keys, NULL, reply) : 0;
}
