/*
 * assets.c: the files of page/, as they are: a part of the program, so that it needs nothing
 * installed.
 */
#include "config.h"

#include "web/web.h"

#define SCRIPT "text/javascript; charset=utf-8"
#define ASSETS \
	ASSET(index, "index.html", "", "text/html; charset=utf-8") \
	ASSET(style, "page.css", "page.css", "text/css; charset=utf-8") \
	ASSET(icon, "icon.svg", "icon.svg", "image/svg+xml") \
	ASSET(api, "api.js", "api.js", SCRIPT) \
	ASSET(changes, "changes.js", "changes.js", SCRIPT) \
	ASSET(cluster, "cluster.js", "cluster.js", SCRIPT) \
	ASSET(dom, "dom.js", "dom.js", SCRIPT) \
	ASSET(files, "files.js", "files.js", SCRIPT) \
	ASSET(locks, "locks.js", "locks.js", SCRIPT) \
	ASSET(main, "main.js", "main.js", SCRIPT) \
	ASSET(metrics, "metrics.js", "metrics.js", SCRIPT) \
	ASSET(picture, "picture.js", "picture.js", SCRIPT) \
	ASSET(words, "words.js", "words.js", SCRIPT)

#define ASSET(name, file, url, type) \
	extern const char page_##name[], page_##name##_end[]; \
	__asm__(".pushsection .rodata\npage_" #name ":\n.incbin \"" PAGE_DIR "/" file "\"\n" \
	    "page_" #name "_end:\n.popsection");
ASSETS
#undef ASSET

static const struct asset assets[] = {
#define ASSET(name, file, url, type) {"/" url, type, page_##name, page_##name##_end},
	ASSETS
#undef ASSET
};

const struct asset *
asset_find(const char *url)
{
	for (size_t i = 0; i < sizeof(assets) / sizeof(*assets); i++) {
		if (strcmp(assets[i].url, url) == 0)
			return &assets[i];
	}
	return NULL;
}
