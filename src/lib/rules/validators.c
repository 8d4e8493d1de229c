/*
 * validators.c: see validators.h.
 */
#include "config.h"

#include "rules/validators.h"

#include <stdio.h>
#include <unistd.h>

#include "rules/rules.h"

static bool
is_odd_pattern(struct slice pattern)
{
	static const char *const extensions[] = {".conf", ".ini", ".json", ".properties", ".toml",
	    ".xml", ".yaml", ".yml"};
	/* The last three: a no-break space, general punctuation such as curly quotes, and a BOM. */
	static const char *const marks[] = {"|", "{", "}", "/", ";", "\xc2\xa0", "\xe2\x80",
	    "\xef\xbb\xbf"};

	for (size_t i = 0; i < sizeof(extensions) / sizeof(*extensions); i++) {
		if (slice_eq(pattern, slice_str(extensions[i])))
			return true;
	}
	for (size_t i = 0; i < sizeof(marks) / sizeof(*marks) && pattern.len != 0; i++) {
		if (memmem(pattern.ptr, pattern.len, marks[i], strlen(marks[i])) != NULL)
			return true;
	}
	return false;
}

bool
validator_find_odd_pattern(struct slice rule, struct slice *ret_pattern)
{
	struct rule_patterns p = {.rest = rule};

	while (rule_next_pattern(&p)) {
		if (is_odd_pattern(p.pattern)) {
			*ret_pattern = p.pattern;
			return true;
		}
	}
	return false;
}

static bool
is_installed_in(const char *base, const char *below, struct slice name, char ret_dir[PATH_MAX])
{
	char path[PATH_MAX];

	return snprintf(ret_dir, PATH_MAX, "%s%s", base, below) < PATH_MAX &&
	    snprintf(path, sizeof(path), "%s/%.*s", ret_dir, (int)name.len,
	    (const char *)name.ptr) < PATH_MAX && access(path, X_OK) == 0;
}

/* Shipped validators are found relative to the running program, installed or freshly built. */
bool
validator_find(const char *local, struct slice name, char ret_dir[PATH_MAX])
{
	char self[PATH_MAX] = "", *slash;

	if (is_installed_in(local, "", name, ret_dir))
		return true;
	if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
		return false;
	slash = strrchr(self, '/');
	if (slash != NULL)
		*slash = '\0';
	return is_installed_in(self, "/../share/govfs/validators", name, ret_dir) ||
	    is_installed_in(self, "/validators", name, ret_dir);
}

bool
validator_find_unknown(const char *local, struct slice rule, struct slice *ret_name)
{
	struct rule_patterns p = {.rest = rule};
	char dir[PATH_MAX];

	while (rule_next_pattern(&p)) {
		if (validator_kind(p.check) == VALIDATOR_PROGRAM &&
		    !validator_find(local, p.check, dir)) {
			*ret_name = p.check;
			return true;
		}
	}
	return false;
}
