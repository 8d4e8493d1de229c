/*
 * draft_json.c: the result of a dry run as JSON, with the same keys as gov diff --json.
 */
#include "config.h"

#include <stdlib.h>

#include "base/limits.h"
#include "command/command.h"
#include "govhistory/difference.h"
#include "govhistory/draft.h"

/* Returns NULL if the diff is not UTF-8. */
static json_t *
diff_string(char *path, struct slice old, struct slice new)
{
	char *text = NULL;
	size_t len = 0;
	FILE *f = open_memstream(&text, &len);
	json_t *diff;

	if (f == NULL)
		exit(gov_fail("out of memory"));
	patch_print_texts(path, old, new, false, f);
	fclose(f);
	diff = json_stringn(text, len);
	free(text);
	return diff;
}

static void
print_item_json(const struct tree_draft *d, const struct apply_item *item)
{
	char path[LIMIT_PATH + 1] = "";
	json_t *o = json_object();
	struct stat st = {0};
	struct buf old;

	(void)slice_copy(path, item->path);
	buf_init(&old, LIMIT_FILE_MAX);
	(void)draft_read(d, d->since, path, &st, &old);
	gov_json_set_path(o, path);
	json_object_set_new(o, "what", json_string(item->what == APPLY_REMOVE ? "removed" :
	    st.st_mode == 0 ? "created" : "changed"));
	if (item->what != APPLY_ATTR && item->what != APPLY_DIR && !S_ISDIR(st.st_mode))
		json_object_set_new(o, "diff", diff_string(path, buf_slice(&old), item->content));
	gov_print_json(o);
	buf_fini(&old);
}

int
draft_print_json(const struct tree_draft *d)
{
	struct apply_item item;
	struct buf changes;
	struct reader r;
	bool compared;

	buf_init(&changes, LIMIT_FILE_MAX);
	compared = draft_compare(d, &changes);
	if (compared && changes.len == 0)
		gov_print_json(json_pack("{s:i}", "rev", 0));
	for (reader_init(&r, buf_slice(&changes)); compared && apply_next(&r, &item) > 0;)
		print_item_json(d, &item);
	buf_fini(&changes);
	return compared ? EXIT_OK : EXIT_FAILED;
}
