/*
 * steps.c: goes through an archive from moment to moment, as a restore goes to one.
 *
 *	steps URL STORE < lines of "REVISION PATH CONTENT", in order
 *
 * Prints those that aren't so.  To begin anew for each would take hours.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tree/tree.h"
#include "vault/moment.h"

int
main(int argc, char **argv)
{
	static struct conf conf;
	static struct vault v;
	static struct moment m = {.vault = &v};
	char line[512];
	int err;

	if (argc != 3)
		return 2;
	m.dir = argv[2];
	err = vault_open(&v, argv[1], &conf, 0) != 0 || vault_enter(&v) != 0 ||
	    moment_look(&m) != 0;
	while (err == 0 && fgets(line, sizeof(line), stdin) != NULL) {
		char *path, *content;
		uint64_t rev = strtoull(line, &path, 10);
		struct store_txn *txn;

		content = strchr(++path, ' ');
		if (m.rev != rev)
			err = m.store == NULL ? moment_make(&m, rev, MOMENT_ANY) :
			    moment_go_on(&m, MOMENT_ANY, rev, MOMENT_ANY);
		if (err != 0 || content == NULL)
			break;
		txn = store_begin(m.store, STORE_READ);
		if (m.rev != rev || !slice_eq(slice_str(content + 1), tree_content(txn,
		    tree_lookup_path(txn, slice_of(path, (size_t)(content - path))))))
			fputs(line, stdout);
		store_abort(txn);
	}
	if (err != 0)
		puts(v.why);
	moment_fini(&m);
	vault_close(&v);
	return err != 0;
}
