/*
 * conf.c: fuzzes govfs.conf, and the settings and the member list that a joining host receives.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>

#include "base/conf.h"
#include "base/log.h"
#include "net/roster.h"
#include "tests/fuzz/input.h"

static bool
load(struct slice text)
{
	static struct conf conf;
	const int fd = input_file(text);
	char path[32], why[512] = "";
	int err;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	err = conf_load(path, &conf, why, sizeof(why));
	assert(err == 0 || why[0] != '\0');
	close(fd);
	return err == 0;
}

/* Nothing that another host sends may produce a configuration that is refused. */
static void
take_shared_settings(const char *lines)
{
	char taken[CONF_SHARED_BYTES], file[CONF_SHARED_BYTES + 16];

	conf_shared_take(lines, taken);
	(void)snprintf(file, sizeof(file), "[cluster]\n%s", taken);
	assert(load(slice_str(file)));
}

static void
parse_members(struct slice text)
{
	static struct roster first, second;
	struct buf file;

	buf_init(&file, SIZE_MAX);
	buf_raw(&file, text.ptr, text.len);
	buf_printf(&file, "%016" PRIx64 "\n", (uint64_t)XXH3_64bits(text.ptr, text.len));
	if (roster_parse(buf_slice(&file), &first) == 0) {
		buf_reset(&file);
		roster_print(&first, &file);
		assert(roster_parse(buf_slice(&file), &second) == 0);
		assert(first.n == second.n && first.sealed == second.sealed);
	}
	buf_fini(&file);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	char *text = input_text(input), host[64];
	uint16_t port;

	log_set_level(LOG_LEVEL_ERROR);
	(void)load(input);
	if (size < CONF_SHARED_BYTES)
		take_shared_settings(text);
	(void)conf_split_address(text, host, sizeof(host), &port);
	parse_members(input);
	free(text);
	return 0;
}
