/*
 * reload_private.c: tells govfs-reload-service(8) that this host has a private directory output.
 *
 * A service quotes its files to every reloader, also to one that renders another file, and reports
 * are replicated.  The output outlives its reloader and a reboot, so the sign is on the disk too: a
 * symbolic link to the store, which counts for as long as the store exists.
 */
#include "config.h"

#include "govservices/reload_dir.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"

/* Only root can write to the first. */
static const char *const registries[] = {"/var/lib", "/var/tmp"};

enum { N_REGISTRIES = sizeof(registries) / sizeof(*registries), REGISTRATION_BYTES = 80 };

static const char *
registration_path(const struct reload_dir *d, const char *registry, char ret[REGISTRATION_BYTES])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	char hex[2 * sizeof(hash) + 1];

	(void)crypto_generichash(hash, sizeof(hash), (const uint8_t *)d->store, strlen(d->store),
	    NULL, 0);
	hex_print(hash, sizeof(hash), hex);
	snprintf(ret, REGISTRATION_BYTES, "%s/govfs-private-output.%s", registry, hex);
	return ret;
}

bool
reload_dir_is_private(const struct reload_dir *d)
{
	return d != NULL && (d->mode & 0444) != 0444;
}

bool
reload_private_register(const struct reload_dir *d)
{
	char path[REGISTRATION_BYTES];
	struct stat st;

	for (unsigned i = 0; i < N_REGISTRIES; i++) {
		if (symlink(d->store, registration_path(d, registries[i], path)) == 0)
			return true;
		if (errno == EEXIST && lstat(path, &st) == 0 && st.st_uid == geteuid())
			return true;
	}
	return false;
}

void
reload_private_unregister(const struct reload_dir *d)
{
	char path[REGISTRATION_BYTES];

	for (unsigned i = 0; i < N_REGISTRIES; i++)
		(void)unlink(registration_path(d, registries[i], path));
}
