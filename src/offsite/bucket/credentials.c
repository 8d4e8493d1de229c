/*
 * credentials.c: who we are to S3, from where its other clients find that.
 *
 * The environment first, then the file that govfs.conf names, then the user's own.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <ini.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/text.h"

enum { FILE_BYTES = 32768 };

struct profile {
	struct credentials *keys;
	char process[LIMIT_PATH]; /* credential_process; "" */
};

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
	struct profile *profile = ctx;
	struct credentials *c = profile->keys;
	int len = (int)strcspn(value, " \t");

	if (*section != '\0' && strcmp(section, getenv_or("AWS_PROFILE", "default")) != 0)
		return 1;
	if (strcasecmp(name, "credential_process") == 0)
		snprintf(profile->process, sizeof(profile->process), "%s", value);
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

/* Anyone who can write the file could run a command as this user. */
static int
run_process_of(struct bucket *b, const char *path, const struct profile *profile)
{
	struct stat st;

	if (stat(path, &st) != 0 || (st.st_uid != 0 && st.st_uid != geteuid()) ||
	    (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
		return bucket_fail(b, -EACCES, "%s sets credential_process but is writable by "
		    "other users; correct its owner and run 'chmod go-w' on it", path);
	return credential_process_get(b, profile->process, profile->keys);
}

static int
read_credentials(struct bucket *b, const char *path, struct credentials *ret)
{
	char bytes[FILE_BYTES], text[FILE_BYTES];
	ssize_t n = full_load(AT_FDCWD, path, bytes, sizeof(bytes));
	struct profile profile = {.keys = ret};
	size_t len;

	if (n < 0)
		return bucket_fail(b, (int)n, "%s: %s", path, strerror((int)-n));
	ini_max_line = sizeof(ret->token) + 64;
	ini_allow_multiline = false;
	if (text_decode(slice_of(bytes, (size_t)n), text, sizeof(text), &len) == 0)
		(void)ini_parse_string(text, take_credential, &profile);
	if (ret->id[0] != '\0' && ret->secret[0] != '\0')
		return 0;
	if (profile.process[0] != '\0')
		return run_process_of(b, path, &profile);
	return bucket_fail(b, -EACCES, "%s has no credentials; set aws_access_key_id and "
	    "aws_secret_access_key, or credential_process", path);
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
	return err != -ENOENT ? err : bucket_fail(b, -EACCES, "no S3 credentials found; set "
	    "aws_access_key_id and aws_secret_access_key, or credential_process, in %s",
	    b->credentials);
}
