/*
 * control.c: fuzzes control requests: the check of their arguments, and the change set compiler.
 */
#include "config.h"

#include <assert.h>

#include "machine/machine.h"
#include "operations/changes/change.h"
#include "protocol/operations.h"
#include "tests/fake/store_mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Of a new cluster with one host. */
static struct store *
make_tree(void)
{
	const struct command commands[] = {
	    {.kind = COMMAND_session_open, .node = 1, .name = slice_str("h"), .stamp.host = 1},
	    {.kind = COMMAND_level, .size = LEVEL_NEWEST},
	};
	struct store *store;
	struct store_txn *txn;
	struct outcome outcome;

	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
		machine_apply(txn, &commands[i], 1, &outcome);
		assert(outcome.err == 0);
		outcome_fini(&outcome);
	}
	assert(store_commit(txn) == 0);
	return store;
}

static void
compile(const json_t *changes)
{
	static const struct principal root = {.privileged = true};
	static struct store *store;
	struct compilation c = {.who = &root, .base = CHANGE_ANY_REV, .reply = json_object()};

	if (store == NULL)
		store = make_tree();
	c.txn = store_begin(store, STORE_READ);
	assert(tree_meta_get(c.txn, &c.meta));
	buf_init(&c.data, LIMIT_FILE_MAX);
	if (change_compile(&c, changes) == 0)
		json_decref(change_describe(c.txn, &root, 0, buf_slice(&c.data)));
	buf_fini(&c.data);
	json_decref(c.reply);
	store_abort(c.txn);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *request = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL);
	const char *name = json_string_value(json_object_get(request, "request"));
	const struct operation *op = name != NULL ? operation_find(name) : NULL;
	struct schema_error error = {""};

	if (op != NULL && !operation_check(op, request, &error))
		assert(error.text[0] != '\0');
	else if (op != NULL && strcmp(name, "apply") == 0)
		compile(json_object_get(request, "changes"));
	json_decref(request);
	return 0;
}
