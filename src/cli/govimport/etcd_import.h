/*
 * etcd_import.h: copies the keys of an etcd cluster, and optionally their changes, into /etcd.
 */
#ifndef GOVIMPORT_ETCD_IMPORT_H
#define GOVIMPORT_ETCD_IMPORT_H

#include <signal.h>

#include "govcommon/govcommon.h"
#include "govimport/etcd_source.h"

struct etcd_import_options {
	bool deletes; /* also remove the keys that the source does not have */
	bool is_dry_run;
	/* If not NULL, changes are copied until a signal handler sets this. */
	const volatile sig_atomic_t *follow_until;
};

/* Returns an exit code. */
int etcd_import(const struct gov_args *, struct etcd_source *, const struct etcd_import_options *);

#endif
