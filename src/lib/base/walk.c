/*
 * walk.c: names that were told of.
 */
#include "config.h"

#include "base/walk.h"

#include <assert.h>
#include <search.h>
#include <stdlib.h>

static int
compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

bool
walk_tell(struct walk *w)
{
	char *name = strdup(w->last), **told;

	assert(name != NULL);
	told = tsearch(name, &w->told, compare_names);
	assert(told != NULL);
	if (*told == name)
		return true;
	free(name);
	return false;
}

void
walk_end(struct walk *w)
{
	tdestroy(w->told, free);
}
