/*
 * access.h: what the mode of a key's file tells a gateway.
 */
#ifndef COPY_ACCESS_H
#define COPY_ACCESS_H

#include "copy/copy.h"

/* For flat spaces. */
bool copy_is_regular_file(const struct copy_key *);

#endif
