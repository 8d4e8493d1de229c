/*
 * credentials.c: who we are to S3, from where its other clients find that.
 *
 * The environment first, then the file that govfs.conf names, then the user's own.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <ini.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/fullio.h"
#include "base/text.h"

enum { FILE_BYTES = 32768 };

static const char *
getenv_or(const char *name, const char *otherwise)
{
	const char *value = getenv(name);

	return value != NULL && *value != '\0' ? value : otherwise;
}

/* Without a section too, so that a file for a shell does.  No value has a blank. */
static int
take_credential(void *ctx, const char *section, const char *name, const char *value)
{
	struct credentials *c = ctx;
	int len = (int)strcspn(value, " \t");

	if (*section != '\0' && strcmp(section, getenv_or("AWS_PROFILE", "default")) != 0)
		return 1;
	if (len >= 2 && (*value == '"' || *value == '\'') && value[len - 1] == *value) {
		value++;
		len -= 2;
	}
	if (strncmp(name, "export ", 7) == 0)
		name += 7;
	if (strcasecmp(name, "aws_access_key_id") == 0)
		snprintf(c->id, sizeof(c->id), "%.*s", len, value);
	else if (strcasecmp(name, "aws_secret_access_key") == 0)
		snprintf(c->secret, sizeof(c->secret), "%.*s", len, value);
	else if (strcasecmp(name, "aws_session_token") == 0)
		snprintf(c->token, sizeof(c->token), "%.*s", len, value);
	return 1;
}

static int
read_credentials(struct bucket *b, const char *path, struct credentials *ret)
{
	char bytes[FILE_BYTES], text[FILE_BYTES];
	ssize_t n = full_load(AT_FDCWD, path, bytes, sizeof(bytes));
	size_t len;

	if (n < 0)
		return bucket_fail(b, (int)n, "%s: %s", path, strerror((int)-n));
	ini_max_line = sizeof(ret->token) + 64;
	ini_allow_multiline = false;
	if (text_decode(slice_of(bytes, (size_t)n), text, sizeof(text), &len) == 0)
		(void)ini_parse_string(text, take_credential, ret);
	if (ret->id[0] == '\0' || ret->secret[0] == '\0')
		return bucket_fail(b, -EACCES, "%s needs the lines aws_access_key_id = ... and "
		    "aws_secret_access_key = ...", path);
	return 0;
}

int
credentials_find(struct bucket *b, struct credentials *ret)
{
	char own[LIMIT_PATH];
	int err;

	snprintf(ret->id, sizeof(ret->id), "%s", getenv_or("AWS_ACCESS_KEY_ID", ""));
	snprintf(ret->secret, sizeof(ret->secret), "%s", getenv_or("AWS_SECRET_ACCESS_KEY", ""));
	snprintf(ret->token, sizeof(ret->token), "%s", getenv_or("AWS_SESSION_TOKEN", ""));
	if (ret->id[0] != '\0' && ret->secret[0] != '\0')
		return 0;
	*ret = (struct credentials){0};
	snprintf(own, sizeof(own), "%s/.aws/credentials", getenv_or("HOME", "/root"));
	err = read_credentials(b, b->credentials, ret);
	if (err == -ENOENT)
		err = read_credentials(b, getenv_or("AWS_SHARED_CREDENTIALS_FILE", own), ret);
	return err != -ENOENT ? err : bucket_fail(b, -EACCES, "there are no credentials for it: "
	    "put the lines aws_access_key_id = ... and aws_secret_access_key = ... into %s",
	    b->credentials);
}
