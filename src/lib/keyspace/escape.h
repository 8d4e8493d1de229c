/*
 * escape.h: the mapping between one component of a client's key and a file name.
 *
 * Ordinary names are unchanged.  %XX replaces a percent sign, a slash, a control byte, and any
 * byte that would make the name look like an editor's temporary file (key_name_valid).  A name
 * that is too long becomes its beginning, "%+" and a hash, and the full name is stored in the
 * label LABEL_NAME.  Ten trailing digits are kept, so that the state machine can number files.
 * Names such as "%data" are never produced, so protocols can use them for their own files.
 */
#ifndef KEYSPACE_ESCAPE_H
#define KEYSPACE_ESCAPE_H

#include "base/buf.h"
#include "base/limits.h"

#define GATE_NAME_BYTES (LIMIT_NAME + 4)

/* Returns the length of the file name, which is not NUL-terminated, or 0 if `name' is empty or
 * too long.  ret_label points into `name', and is empty if no label is needed. */
size_t gate_escape(struct slice name, char ret[GATE_NAME_BYTES], struct slice *ret_label);
/* Appends the client's name to `ret'.  False if gate_escape() would not produce `file'. */
bool gate_unescape(struct slice file, struct slice label, struct buf *ret);

#endif
