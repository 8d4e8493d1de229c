/* A host that gets a checkpoint is answered twice: by an old one, and by the newest. */
#include "config.h"

#include "catchup/catchup.h"

#include <stdlib.h>
#include <unistd.h>

#include "tests/tap.h"

/* No piece is a whole block, which would be looked at. */
enum { SIZE = 1 << 20, PIECE = 1, MANY = 1000 };

/* Two that the other host has; what it is asked for, in order. */
static const uint64_t older = 7, newest = 9;
static struct catchup_ask asked[MANY];
static unsigned n_asked;

static int
on_ask(void *ctx, uint64_t host, const struct catchup_ask *a)
{
	if (n_asked == MANY)
		return -1;
	asked[n_asked++] = *a;
	return 0;
}

static const char *
on_name(void *ctx, uint64_t host)
{
	return "h2";
}

static void
answer(struct catchup *c, uint64_t index, uint64_t offset)
{
	static const uint8_t zeros[PIECE];
	struct reader r;
	struct buf b;

	buf_init(&b, 1024);
	buf_u64(&b, index);
	buf_u64(&b, SIZE);
	buf_u64(&b, offset);
	buf_raw(&b, zeros, sizeof(zeros));
	reader_init(&r, buf_slice(&b));
	while (c->busy) /* with the one before */
		uv_run(c->loop, UV_RUN_ONCE);
	catchup_piece(c, 2, &r);
	buf_fini(&b);
}

static void
closed(void *arg)
{
	*(bool *)arg = true;
}

int
main(void)
{
	static const struct catchup_ops ops = {.ask = on_ask, .name = on_name};
	struct catchup c = {.loop = uv_default_loop(), .ops = &ops, .fd = -1};
	char path[sizeof(c.dir) + 16];
	unsigned n_before;
	bool ended = false;

	snprintf(c.dir, sizeof(c.dir), "%s/catchup.XXXXXX", getenv("TMPDIR") != NULL ?
	    getenv("TMPDIR") : "/tmp");
	if (mkdtemp(c.dir) == NULL)
		bail_out("mkdtemp");
	catchup_begin(&c, 2, 1);
	answer(&c, older, 0); /* it was asked again in the meantime */
	answer(&c, newest, 0);
	n_before = n_asked;
	for (unsigned i = 0; i < 40 && i < n_asked; i++)
		answer(&c, asked[i].index == 0 ? newest : asked[i].index, asked[i].offset);
	while (n_before < n_asked && asked[n_before].index == newest)
		n_before++;
	ok(n_asked > 2 && n_before == n_asked, "it doesn't go back to the old one");
	ok(c.index == newest, "and gets the newest");
	answer(&c, newest, c.come);
	catchup_begin(&c, 0, 1);
	catchup_begin(&c, 3, 1);
	ok(c.index == newest && c.come > 0, "what has come stays while nobody can be asked");
	catchup_close(&c, closed, &ended);
	uv_run(uv_default_loop(), UV_RUN_DEFAULT);
	ok(ended, "it ends");
	catchup_remove(&c);
	snprintf(path, sizeof(path), "%s/checkpoints", c.dir);
	ok(rmdir(path) == 0 && rmdir(c.dir) == 0, "and leaves nothing");
	return done_testing();
}
