/*
 * heap.c: a preloaded library that counts a program's live heap by the address that called malloc.
 *
 * Resident memory includes holes and misses untouched pages, so it can neither show nor rule out
 * a slow leak.  Programs whose name starts with "gov" share their counters in $HEAP_DIR/PID, where
 * steady.py reads them at any time.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SITES = 1021, TABLE_BYTES = 64 << 10 /* a multiple of any page size */ };

struct site {
	_Atomic uint64_t caller, n_bytes;
};

/* It lies just before each block. */
struct header {
	uint64_t size;
	uint32_t site, offset; /* offset: from the start of glibc's block to ours */
};

void *glibc_memalign(size_t, size_t) __asm__("__libc_memalign");
void *glibc_calloc(size_t, size_t) __asm__("__libc_calloc");
void glibc_free(void *) __asm__("__libc_free");

static _Alignas(TABLE_BYTES) struct site sites[TABLE_BYTES / sizeof(struct site)];
static char path[PATH_MAX];

static uint32_t
site_of(uint64_t caller)
{
	for (uint32_t n = 0; n < SITES; n++) {
		const uint32_t i = (caller + n) % SITES;
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(&sites[i].caller, &found, caller) ||
		    found == caller)
			return i;
	}
	return 0; /* the table is full, but the sum stays right */
}

static void *
allocate(size_t size, size_t alignment, void *caller)
{
	const size_t offset = alignment > sizeof(struct header) ? alignment : sizeof(struct header);
	struct header *h;
	char *block;

	if (size > SIZE_MAX - offset) {
		errno = ENOMEM;
		return NULL;
	}
	block = alignment == 0 ? glibc_calloc(1, offset + size) :
	    glibc_memalign(offset, offset + size);
	if (block == NULL)
		return NULL;
	h = (struct header *)(block + offset) - 1;
	*h = (struct header){.size = size, .site = site_of((uintptr_t)caller), .offset = offset};
	sites[h->site].n_bytes += size;
	return h + 1;
}

void
free(void *p)
{
	const struct header *h = p;

	if (h-- == NULL)
		return;
	sites[h->site].n_bytes -= h->size;
	glibc_free((char *)p - h->offset);
}

size_t
malloc_usable_size(void *p)
{
	return p == NULL ? 0 : ((struct header *)p)[-1].size;
}

void *
malloc(size_t size)
{
	return allocate(size, 1, __builtin_return_address(0));
}

void *
calloc(size_t n, size_t size)
{
	if (__builtin_mul_overflow(n, size, &size))
		size = SIZE_MAX;
	return allocate(size, 0, __builtin_return_address(0));
}

void *
realloc(void *old, size_t size)
{
	const size_t old_size = malloc_usable_size(old);
	void *p = allocate(size, 1, __builtin_return_address(0));

	if (p != NULL && old != NULL) {
		memcpy(p, old, size < old_size ? size : old_size);
		free(old);
	}
	return p;
}

void *
aligned_alloc(size_t alignment, size_t size)
{
	return allocate(size, alignment, __builtin_return_address(0));
}

void *
memalign(size_t alignment, size_t size)
{
	return allocate(size, alignment, __builtin_return_address(0));
}

int
posix_memalign(void **ret, size_t alignment, size_t size)
{
	*ret = allocate(size, alignment, __builtin_return_address(0));
	return *ret == NULL ? ENOMEM : 0;
}

/* A forked child must not count in its parent's file. */
static void
unshare_sites(void)
{
	void *p = mmap(sites, sizeof(sites), PROT_READ | PROT_WRITE,
	    MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	assert(p == sites);
	path[0] = '\0';
}

__attribute__((constructor)) static void
share_sites(void)
{
	const char *dir = getenv("HEAP_DIR");
	int fd;

	if (dir == NULL || strncmp(program_invocation_short_name, "gov", 3) != 0)
		return;
	(void)snprintf(path, sizeof(path), "%s/%d", dir, getpid());
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	if (write(fd, sites, sizeof(sites)) == sizeof(sites))
		(void)mmap(sites, sizeof(sites), PROT_READ | PROT_WRITE, MAP_FIXED | MAP_SHARED, fd, 0);
	(void)close(fd);
	(void)pthread_atfork(NULL, NULL, unshare_sites);
}

__attribute__((destructor)) static void
remove_file(void)
{
	(void)unlink(path);
}
