/*
 * exists.c: tells a script whether a URL holds an archive, without a key.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>

/* A container's first start waits so long for an unreachable store. */
#define PATIENCE_MS 5000

enum { EXIT_NO_ARCHIVE = 4 };

int
exists_main(const struct call *call)
{
	struct vault v;
	int err;

	if (call->url[0] == '\0')
		return gov_complain(EXIT_NO_ARCHIVE, "no archive is configured");
	if (vault_connect(&v, call->url, &call->conf, PATIENCE_MS) != 0)
		return gov_fail("%s", v.why);
	err = vault_enter(&v);
	vault_close(&v);
	/* An archive with another key, or of a newer release, is still an archive. */
	if (err == 0 || err == -EKEYREJECTED || err == -EMEDIUMTYPE)
		return EXIT_OK;
	/* ENXIO: the store has no such bucket.  A missing directory may be a late disk. */
	return gov_complain(err == -ENOENT || err == -ENXIO ? EXIT_NO_ARCHIVE : EXIT_FAILED, "%s",
	    v.why);
}
