/*
 * import.c: fuzzes a member of a tar file or of an Apollo export, after libarchive has read it.
 * The input is the member's name, a newline, and its content.
 */
#include "config.h"

#include "govimport/export_apollo.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/fuzz/input.h"

/* No name leads out of the target directory. */
static void
join_name(const char *name)
{
	char path[LIMIT_PATH];

	if (changeset_join("config", name, path) != EXIT_OK)
		return;
	assert(strcmp(path, "config") == 0 || slice_begins(slice_str(path), "config/"));
	for (struct slice rest = slice_str(path); rest.len > 0;)
		assert(!slice_eq(input_field(&rest, '/'), slice_str("..")));
}

/* The Apollo gateway must be able to parse the properties that an import has written. */
static void
convert(const struct apollo_export *apollo, const char *name, struct slice content)
{
	struct properties_error error;
	struct buf text;

	buf_init(&text, LIMIT_FILE_MAX);
	if (convert_namespace(apollo, name, content, &text) == EXIT_OK && apollo->has_metadata &&
	    matches("*.properties", name)) {
		json_t *values = properties_parse(buf_slice(&text), &error);

		assert(values != NULL);
		json_decref(values);
	}
	buf_fini(&text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice content = slice_of(data, size);
	char *name = input_text(input_field(&content, '\n'));
	struct apollo_export apollo = {.export = &(struct export){.file = "input"},
	    .environments = json_object(), .publics = json_object()};

	join_name(name);
	convert(&apollo, name, content);
	apollo.has_metadata = true;
	convert(&apollo, name, content);
	(void)survey_member(&apollo, name, content);
	json_decref(apollo.environments);
	json_decref(apollo.publics);
	free(name);
	return 0;
}
