/*
 * remote.c: finds the token, and makes this process act as the token's owner.
 */
#include "config.h"

#include "govcommon/remote.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/limits_remote.h"
#include "base/text.h"
#include "govcommon/delegate.h"
#include "govcommon/govcommon.h"
#include "govcommon/remote_http.h"

static struct gov_delegation owner; /* control NULL: no URL was given */
static json_t *whoami;		    /* owns the strings of `owner' */

/* The token becomes an HTTP header, so it must be one word. */
static bool
copy_token(struct slice text, char ret[LIMIT_REMOTE_TOKEN + 1])
{
	const unsigned char *bytes = text.ptr;

	while (text.len > 0 && isspace(bytes[text.len - 1]))
		text.len--;
	if (text.len == 0 || text.len > LIMIT_REMOTE_TOKEN)
		return false;
	for (size_t i = 0; i < text.len; i++) {
		if (bytes[i] <= ' ' || bytes[i] > '~')
			return false;
	}
	ret[slice_copy(ret, text).len] = '\0';
	return true;
}

static bool
read_token_file(const char *path, char ret[LIMIT_REMOTE_TOKEN + 1])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), err = fd < 0 ? -errno : 0;
	char decoded[2 * LIMIT_REMOTE_TOKEN + 1];
	struct buf text;
	size_t len;
	bool ok;

	buf_init(&text, 2 * sizeof(decoded)); /* UTF-16 */
	if (fd >= 0) {
		err = gov_read(fd, &text);
		close(fd);
	}
	ok = err == 0 && text_decode(buf_slice(&text), decoded, sizeof(decoded), &len) == 0 &&
	    copy_token(slice_of(decoded, len), ret);
	/* Someone may have given the token itself in place of the file's name. */
	if (!ok)
		gov_usage("the file of --api-token-file or GOV_API_TOKEN_FILE: %s",
		    err != 0 && err != -EMSGSIZE ? strerror(-err) :
		    "expected one line with a token from 'gov token create'");
	buf_fini(&text);
	return ok;
}

static bool
find_token(const char *path, char ret[LIMIT_REMOTE_TOKEN + 1])
{
	const char *variable = getenv("GOV_API_TOKEN");

	if (path != NULL)
		return read_token_file(path, ret);
	if (variable != NULL && copy_token(slice_str(variable), ret))
		return true;
	gov_usage("a URL requires a token from 'gov token create'; put it in GOV_API_TOKEN, or "
	    "name its file with --api-token-file");
	return false;
}

bool
gov_remote_begin(const struct gov_remote_options *options)
{
	char token[LIMIT_REMOTE_TOKEN + 1];

	assert(!gov_is_remote() && options->urls != NULL);
	if (!find_token(options->token_file, token) || !remote_http_init(options, token))
		return false;
	owner = (struct gov_delegation){.control = remote_url_name(0), .root = "", .person = "",
	    .keys = json_pack("{s:s}", "token", token)};
	gov_delegate(&owner);
	return true;
}

bool
gov_is_remote(void)
{
	return owner.control != NULL;
}

bool
gov_remote_identify(void)
{
	const struct gov_place place = {.control = (char *)(uintptr_t)owner.control};
	json_t *reply;

	assert(gov_is_remote());
	if (whoami != NULL)
		return true;
	reply = gov_call(&place, json_pack("{s:s}", "request", "whoami"));
	if (gov_fail_reply(owner.control, reply) != EXIT_OK) {
		json_decref(reply);
		return false;
	}
	whoami = reply;
	owner.root = *gov_str(reply, "root") == '/' ? gov_str(reply, "root") : GOV_MOUNT_DEFAULT;
	owner.person = gov_str(reply, "person");
	owner.uid = (uid_t)gov_int(reply, "uid");
	return true;
}

const char *
gov_remote_find_partition(const char *rel)
{
	const struct slice top = slice_of(rel, strcspn(rel, "/"));
	json_t *name;
	size_t i;

	assert(whoami != NULL);
	json_array_foreach(json_object_get(whoami, "partitions"), i, name) {
		if (json_is_string(name) && slice_eq(top, slice_str(json_string_value(name))))
			return json_string_value(name);
	}
	return NULL;
}
