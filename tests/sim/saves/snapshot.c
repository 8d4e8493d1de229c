/*
 * snapshot.c: returns this process's memory, except the stack, to an earlier state.
 *
 * A fork for each script would do the same, but its page faults cost much more than the script.
 * Here each page faults once, when it is first written, and is copied back after every script.
 */
#include "config.h"

#include "saves.h"

#include <sys/mman.h>
#include <sys/param.h>

#include <assert.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	MAX_REGIONS = 256,
	MAX_PAGES = 1 << 12,
	HEAP_BYTES = 64 << 20,
	TLS_BYTES = 8 << 10, /* on either side of the thread pointer */
	BLOCK_BYTES = 1024,
};

/* The sanitizers have their own allocator, and gcov's counters must not be restored. */
void __sanitizer_print_stack_trace(void) __attribute__((weak)); /* NOLINT: the name is theirs */
void __gcov_dump(void) __attribute__((weak));			/* NOLINT: the same */

/* In a shared mapping, which is not restored. */
static struct {
	struct region {
		char *begin, *end;
	} regions[MAX_REGIONS];
	unsigned n_regions, n_pages;
	size_t page_bytes;
	void *heap_end;
	char *pages[MAX_PAGES];		   /* that have been written */
	unsigned n_copies[SNAPSHOT_LEVELS]; /* the later pages were still as at level 0 */
	char copies[];			   /* MAX_PAGES for each level */
} *snapshot;

/* NOLINTBEGIN: the names are the linker's */
void *__wrap_calloc(size_t, size_t);
void *__real_calloc(size_t, size_t);
/* NOLINTEND */

/* A reload allocates megabytes that it never uses, so this leaves zeros unwritten. */
void *
__wrap_calloc(size_t n, size_t size)
{
	static const char zeros[BLOCK_BYTES];
	char *bytes;

	if (snapshot == NULL || n * size < 16 * BLOCK_BYTES)
		return __real_calloc(n, size);
	bytes = reallocarray(NULL, n, size);
	for (size_t at = 0; bytes != NULL && at < n * size; at += BLOCK_BYTES) {
		const size_t len = MIN(BLOCK_BYTES, n * size - at);

		if (memcmp(bytes + at, zeros, len) != 0)
			memset(bytes + at, 0, len);
	}
	return bytes;
}

/* The heap must be one region that does not move. */
void
snapshot_prepare(void)
{
	mallopt(M_MMAP_MAX, 0);
	mallopt(M_TOP_PAD, HEAP_BYTES);
	mallopt(M_TRIM_THRESHOLD, 4 * HEAP_BYTES);
}

static char *
copy_of(unsigned level, unsigned page)
{
	return snapshot->copies + ((size_t)level * MAX_PAGES + page) * snapshot->page_bytes;
}

static void
save_page(char *page)
{
	const size_t size = snapshot->page_bytes;

	if (snapshot->n_pages == MAX_PAGES || mprotect(page, size, PROT_READ | PROT_WRITE) != 0)
		abort();
	memcpy(copy_of(0, snapshot->n_pages), page, size);
	snapshot->pages[snapshot->n_pages++] = page;
}

static void
on_fault(int number, siginfo_t *info, void *context)
{
	char *address = info->si_addr;

	for (unsigned i = 0; i < snapshot->n_regions; i++) {
		if (address >= snapshot->regions[i].begin && address < snapshot->regions[i].end) {
			save_page(address - (uintptr_t)address % snapshot->page_bytes);
			return;
		}
	}
	signal(SIGSEGV, SIG_DFL); /* a real crash */
}

static void
find_regions(void)
{
	FILE *maps = fopen("/proc/self/maps", "re");
	char line[PATH_MAX + 128], access[5];
	struct region r;

	assert(maps != NULL);
	while (fgets(line, sizeof(line), maps) != NULL) {
		if (sscanf(line, "%p-%p %4s", (void **)&r.begin, (void **)&r.end, access) != 3 ||
		    strcmp(access, "rw-p") != 0 || strstr(line, "[stack]") != NULL)
			continue;
		assert(snapshot->n_regions < MAX_REGIONS);
		snapshot->regions[snapshot->n_regions++] = r;
	}
	fclose(maps);
}

/* The kernel writes to the thread's own variables, for rseq(2), and cannot wait for on_fault(). */
static void
protect(struct region r)
{
	const uintptr_t tls = (uintptr_t)__builtin_thread_pointer();

	if (tls + TLS_BYTES < (uintptr_t)r.begin || tls - TLS_BYTES >= (uintptr_t)r.end) {
		if (mprotect(r.begin, (size_t)(r.end - r.begin), PROT_READ) != 0)
			abort();
		return;
	}
	for (char *page = r.begin; page < r.end; page += snapshot->page_bytes) {
		if ((uintptr_t)page + TLS_BYTES >= tls && (uintptr_t)page < tls + TLS_BYTES)
			save_page(page);
		else if (mprotect(page, snapshot->page_bytes, PROT_READ) != 0)
			abort();
	}
}

bool
snapshot_is_possible(void)
{
	return __sanitizer_print_stack_trace == NULL && __gcov_dump == NULL;
}

static void
begin_tracking(void)
{
	const struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO};
	const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);

	snapshot = mmap(NULL, sizeof(*snapshot) + page_bytes * SNAPSHOT_LEVELS * MAX_PAGES,
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (snapshot == MAP_FAILED || sigaction(SIGSEGV, &action, NULL) != 0)
		abort();
	snapshot->page_bytes = page_bytes;
	find_regions();
	snapshot->heap_end = sbrk(0);
	for (unsigned i = 0; i < snapshot->n_regions; i++)
		protect(snapshot->regions[i]);
}

void
snapshot_take(unsigned level)
{
	assert(level < SNAPSHOT_LEVELS && (level == 0) == (snapshot == NULL));
	if (level == 0) {
		begin_tracking();
		return;
	}
	for (unsigned i = 0; i < snapshot->n_pages; i++)
		memcpy(copy_of(level, i), snapshot->pages[i], snapshot->page_bytes);
	snapshot->n_copies[level] = snapshot->n_pages;
}

void
snapshot_restore(unsigned level)
{
	assert(sbrk(0) == snapshot->heap_end);
	for (unsigned i = 0; i < snapshot->n_pages; i++)
		memcpy(snapshot->pages[i], copy_of(i < snapshot->n_copies[level] ? level : 0, i),
		    snapshot->page_bytes);
}
