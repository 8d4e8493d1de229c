/*
 * editor_file.h: recognizes the files that editors keep next to a file while it is open.
 */
#ifndef BASE_EDITOR_FILE_H
#define BASE_EDITOR_FILE_H

#include "base/slice.h"

/* Swap files and locks: .f.swp, .#f and #f#.  A backup, f~, is not one of them: only a save
 * creates it, and it can stay, where a service that includes the whole directory reads it. */
static inline bool
is_editor_file(struct slice name)
{
	const char *p = name.ptr;

	if (name.len > 5 && *p == '.' && memmem(p + name.len - 5, 5, ".sw", 3) != NULL)
		return true;
	return name.len > 2 && ((p[0] == '.' && p[1] == '#') ||
	    (p[0] == '#' && p[name.len - 1] == '#'));
}

#endif
