/*
 * wording.c: stored sentences are translated for display, and users' text is not.
 */
#include "config.h"

#include "tests/tap.h"
#include "base/wording.h"

static const char *
shown(const char *stored)
{
	static char text[256];

	return wording_display(stored, text, sizeof(text));
}

int
main(void)
{
	const char *freeze = "uid 7 has frozen /a: root has broken the glass at /b: 100%s";
	char small[4];

	is_str(shown("is no host any more"), "was removed", "a whole sentence is translated");
	is_str(shown("root has broken the glass at /a: bob has taken back revision 3"),
	    "root used --break-glass to bypass the rules on /a: bob has taken back revision 3",
	    "only the first phrase is translated");
	is_str(shown(freeze), freeze, "a reason that quotes a phrase is unchanged");
	is_str(shown("observes more"), "observes more", "an unknown sentence is unchanged");
	is_str(shown(""), "", "an empty sentence stays empty");
	is_str(wording_display("observes", small, sizeof(small)), "was", "output is truncated");
	return done_testing();
}
