/*
 * acl_text.h: a POSIX ACL for people, in the short form that setfacl(1) accepts.
 */
#ifndef CHANGES_ACL_TEXT_H
#define CHANGES_ACL_TEXT_H

#include <stdio.h>

#include "base/slice.h"

bool acl_text_applies(struct slice xattr_name, struct slice value);
/* `uses_names' must be false by URL, where this machine's names may belong to other IDs. */
void acl_text_print(struct slice acl, bool uses_names, FILE *);

#endif
