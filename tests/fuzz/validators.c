/*
 * validators.c: fuzzes the built-in validators, and the search for a location in a validator's
 * output.  The first byte selects one of them.
 */
#include "config.h"

#include "checker/checker.h"
#include "tests/fuzz/input.h"

static void
locate(struct slice output)
{
	const struct validation v = {.demand = {slice_str("nginx"), slice_str("config/a.conf")}};
	char *text = input_text(output), path[PATH_MAX];
	struct demand_location location;

	locate_error(&v, text, path, &location);
	assert(slice_eq(location.path, v.demand.path));
	free(text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const names[] = {"ini", "json", "nonempty", "java-properties", "xml",
	    "yaml"};
	const size_t n_names = sizeof(names) / sizeof(*names);

	if (size == 0 || data[0] > n_names)
		return -1;
	if (data[0] == n_names)
		locate(slice_of(data + 1, size - 1));
	else
		(void)format_find(slice_str(names[data[0]]))(slice_of(data + 1, size - 1));
	return 0;
}
