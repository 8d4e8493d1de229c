/*
 * build_version.h: the version of this build, for example "0.2.0+git1560.3f806d90".
 *
 * The suffix changes with every commit, so it is defined in one generated object.  PACKAGE_VERSION
 * is the same version without the suffix.
 */
#ifndef BASE_BUILD_VERSION_H
#define BASE_BUILD_VERSION_H

/* The size of a buffer for the version, a newline and a NUL. */
enum { BUILD_VERSION_BYTES = 64 };

extern const char build_version[];

#endif
