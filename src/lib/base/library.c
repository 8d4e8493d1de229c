/*
 * library.c: see library.h.
 */
#include "config.h"

#include "base/library.h"

#include <dlfcn.h>
#include <string.h>

bool
library_load(const char *soname, const struct library_symbol *symbol)
{
	void *handle = dlopen(soname, RTLD_LAZY | RTLD_LOCAL);

	for (; handle != NULL && symbol->name != NULL; symbol++) {
		void *address = dlsym(handle, symbol->name);

		if (address == NULL)
			return false;
		memcpy(symbol->pointer, &address, sizeof(address));
	}
	return handle != NULL;
}
