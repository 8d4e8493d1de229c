/*
 * credential_process.c: temporary credentials from an external command, as the AWS SDKs get them.
 *
 * The provider's own tool handles instance roles, web identity and SSO, so govfs never contacts
 * a metadata service.  The command's output holds secrets and never appears in a message.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <sys/wait.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/when.h"

enum { OUTPUT_BYTES = 32768, POLL_MS = 10 };

/* In its own process group, so that a timeout also ends the shell's children. */
static int
spawn_shell(const char *command, int output, pid_t *ret)
{
	char shell[] = "/bin/sh", flag[] = "-c", line[LIMIT_PATH];
	char *const argv[] = {shell, flag, line, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attr;
	sigset_t none;
	int err;

	snprintf(line, sizeof(line), "%s", command);
	sigemptyset(&none);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	err = posix_spawn(ret, shell, &actions, &attr, argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attr);
	return -err;
}

/* Returns the exit status as a shell reports it, or -errno.  The child is reaped either way. */
static int
collect_output(pid_t pid, int fd, struct buf *out)
{
	uint64_t until_ns = clock_now_ns() + LIMIT_CREDENTIAL_PROCESS_S * NS_PER_S;
	char bytes[4096];
	int status = 0;
	ssize_t n;

	(void)fcntl(fd, F_SETFL, O_NONBLOCK);
	while (buf_error(out) == 0 && clock_now_ns() < until_ns) {
		bool ended = waitpid(pid, &status, WNOHANG) != 0;

		while (buf_error(out) == 0 && (n = read(fd, bytes, sizeof(bytes))) > 0)
			buf_raw(out, bytes, (size_t)n);
		if (ended)
			return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
		(void)poll(NULL, 0, POLL_MS);
	}
	(void)kill(-pid, SIGKILL);
	(void)waitpid(pid, NULL, 0);
	return -ETIMEDOUT;
}

static int
run_command(struct bucket *b, const char *command, struct buf *out)
{
	int fds[2], status = pipe2(fds, O_CLOEXEC) == 0 ? 0 : -EMFILE;
	pid_t pid;

	if (status == 0) {
		status = spawn_shell(command, fds[1], &pid);
		close(fds[1]);
		if (status == 0)
			status = collect_output(pid, fds[0], out);
		close(fds[0]);
	}
	if (buf_error(out) != 0)
		return bucket_fail(b, -EACCES, "credential_process printed more than %d bytes; it "
		    "must print one JSON object", OUTPUT_BYTES);
	if (status == -ETIMEDOUT)
		return bucket_fail(b, -EACCES, "credential_process did not finish within %d s; "
		    "run the command by hand to see why", LIMIT_CREDENTIAL_PROCESS_S);
	if (status < 0)
		return bucket_fail(b, -EACCES, "cannot start credential_process: %s",
		    strerror(-status));
	return status == 0 ? 0 : bucket_fail(b, -EACCES, "credential_process exited with status "
	    "%d; run the command by hand to see why", status);
}

/* The values go into HTTP headers, where a line break would start another header. */
static bool
copy_field(const json_t *o, const char *key, char *ret, size_t size)
{
	const char *value = json_string_value(json_object_get(o, key));

	for (const char *p = value; p != NULL && *p != '\0'; p++) {
		if (!isgraph((unsigned char)*p))
			return false;
	}
	return (size_t)snprintf(ret, size, "%s", value != NULL ? value : "") < size;
}

static bool
parse_output(struct slice text, uint64_t now_ns, struct credentials *ret, uint64_t *ret_expires_ns)
{
	json_t *o = json_loadb(text.ptr, text.len, 0, NULL);
	const char *expiration = json_string_value(json_object_get(o, "Expiration"));
	bool valid = json_integer_value(json_object_get(o, "Version")) == 1 &&
	    copy_field(o, "AccessKeyId", ret->id, sizeof(ret->id)) &&
	    copy_field(o, "SecretAccessKey", ret->secret, sizeof(ret->secret)) &&
	    copy_field(o, "SessionToken", ret->token, sizeof(ret->token)) &&
	    ret->id[0] != '\0' && ret->secret[0] != '\0' &&
	    (expiration == NULL || when_parse(expiration, now_ns, ret_expires_ns));

	json_decref(o);
	return valid;
}

static void
refresh_cache(struct bucket *b, struct credential_cache *cache)
{
	uint64_t expires_ns = UINT64_MAX;
	struct credentials fresh = {0};
	struct buf out;
	int err;

	buf_init(&out, OUTPUT_BYTES);
	err = run_command(b, cache->command, &out);
	if (err == 0 && !parse_output(buf_slice(&out), request_time_ns(b), &fresh, &expires_ns))
		err = bucket_fail(b, -EACCES, "credential_process printed invalid output; expected "
		    "JSON with \"Version\": 1, AccessKeyId, SecretAccessKey and optionally "
		    "SessionToken and Expiration (RFC 3339)");
	buf_fini(&out);
	cache->next_run_ns = clock_now_ns() + LIMIT_CREDENTIAL_RETRY_S * NS_PER_S;
	snprintf(cache->failure, sizeof(cache->failure), "%s", err != 0 ? b->why : "");
	if (err != 0)
		return;
	cache->credentials = fresh;
	cache->expires_ns = expires_ns;
}

/* After a failed refresh, the previous credentials are used until they expire. */
int
credential_process_get(struct bucket *b, const char *command, struct credentials *ret)
{
	struct credential_cache *cache = &b->cache;
	uint64_t now_ns = request_time_ns(b);

	if (strcmp(cache->command, command) != 0) {
		*cache = (struct credential_cache){0};
		snprintf(cache->command, sizeof(cache->command), "%s", command);
	}
	if (now_ns + LIMIT_CREDENTIAL_MARGIN_S * NS_PER_S > cache->expires_ns &&
	    clock_now_ns() >= cache->next_run_ns)
		refresh_cache(b, cache);
	if (cache->failure[0] != '\0' && now_ns > cache->expires_ns) {
		memcpy(b->why, cache->failure, sizeof(b->why));
		return -EACCES;
	}
	*ret = cache->credentials;
	return 0;
}
