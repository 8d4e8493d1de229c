/*
 * acl_text.c: see acl_text.h.
 */
#include "config.h"

#include "changes/acl_text.h"

#include <grp.h>
#include <pwd.h>

#include "base/posix_acl.h"
#include "changes/unified.h"

bool
acl_text_applies(struct slice xattr_name, struct slice value)
{
	return posix_acl_is_name(xattr_name) && posix_acl_valid(value);
}

static void
print_acl_entry(const struct posix_acl_entry *e, bool uses_names, FILE *f)
{
	const struct passwd *pw = uses_names && e->tag == ACL_USER ? getpwuid(e->id) : NULL;
	const struct group *gr = uses_names && e->tag == ACL_GROUP ? getgrgid(e->id) : NULL;

	if (e->tag == ACL_USER || e->tag == ACL_USER_OBJ)
		fputs("user:", f);
	else if (e->tag == ACL_GROUP || e->tag == ACL_GROUP_OBJ)
		fputs("group:", f);
	else
		fputs(e->tag == ACL_MASK ? "mask:" : "other:", f);
	if (pw != NULL || gr != NULL)
		path_print(pw != NULL ? pw->pw_name : gr->gr_name, f);
	else if (e->tag == ACL_USER || e->tag == ACL_GROUP)
		fprintf(f, "%u", e->id);
	fprintf(f, ":%c%c%c", e->bits & ACL_READ ? 'r' : '-', e->bits & ACL_WRITE ? 'w' : '-',
	    e->bits & ACL_EXECUTE ? 'x' : '-');
}

void
acl_text_print(struct slice acl, bool uses_names, FILE *f)
{
	struct posix_acl_entry e;

	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		fputs(i == 0 ? "" : ",", f);
		print_acl_entry(&e, uses_names, f);
	}
}
