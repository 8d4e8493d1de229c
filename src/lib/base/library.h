/*
 * library.h: shared libraries that are loaded on first use.
 *
 * libgit2 and libarchive depend on two dozen other libraries.  Linking them would slow down
 * every start of gov, although few commands need them.  libcurl and Cyrus SASL have other symbol
 * versions or file names on other distributions, so the binary archive could not link them.
 */
#ifndef BASE_LIBRARY_H
#define BASE_LIBRARY_H

#include <stdbool.h>

struct library_symbol {
	const char *name; /* NULL ends a list */
	void *pointer;	  /* the function pointer to set */
};

/* For a struct named `lib' that has one function pointer per symbol. */
#define LIBRARY_FIELD(name) __typeof__(name) *name; /* NOLINT(bugprone-macro-parentheses) */
#define LIBRARY_SYMBOL(name) {#name, &lib.name},

bool library_load(const char *soname, const struct library_symbol *);

#endif
