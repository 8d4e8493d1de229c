/*
 * audience.c: the comparison of readers agrees with the kernel.  Random pairs of paths are made on
 * the local disk, and every user opens both with every combination of groups.
 */
#include "config.h"

#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <fcntl.h>
#include <grp.h>
#include <unistd.h>

#include "base/posix_acl.h"
#include "command/audience.h"
#include "tests/random.h"
#include "tests/tap.h"

/* No node names the last user, or anybody's primary group. */
enum { FIRST_USER = 4001, N_USERS = 4, FIRST_GROUP = 4101, N_GROUPS = 4, PRIMARY_GROUP = 4200 };
enum { DEPTH = 3, N_ROUNDS = 3000 };

struct acl {
	uint32_t version;
	struct acl_entry {
		uint16_t tag, bits;
		uint32_t id;
	} entries[LIMIT_XATTR_VALUE / 8 - 1];
};

struct path {
	const char *names[DEPTH];
	struct audience_node nodes[DEPTH];
	struct acl acls[DEPTH];
	struct audience audience;
};

/* One bit for each user, and for each group. */
struct members {
	unsigned users, groups;
	bool others;
};

static struct random rnd;
static struct path from = {{"a", "a/d", "a/d/f"}}, to = {{"b", "b/d", "b/d/f"}};

/* Mostly permitting, or few paths would have any reader. */
static uint16_t
random_bits(void)
{
	return (uint16_t)(random_below(&rnd, 3) == 0 ? random_below(&rnd, 8) : 5);
}

static struct slice
random_acl(uint32_t mode, struct acl *ret)
{
	struct acl_entry *e = ret->entries;

	ret->version = 2;
	*e++ = (struct acl_entry){ACL_USER_OBJ, mode >> 6 & 7, UINT32_MAX};
	for (unsigned u = 0; u + 1 < N_USERS; u++) {
		if (random_below(&rnd, 4) == 0)
			*e++ = (struct acl_entry){ACL_USER, random_bits(), FIRST_USER + u};
	}
	*e++ = (struct acl_entry){ACL_GROUP_OBJ, random_bits(), UINT32_MAX};
	for (unsigned g = 0; g < N_GROUPS; g++) {
		if (random_below(&rnd, 3) == 0)
			*e++ = (struct acl_entry){ACL_GROUP, random_bits(), FIRST_GROUP + g};
	}
	*e++ = (struct acl_entry){ACL_MASK, mode >> 3 & 7, UINT32_MAX};
	*e++ = (struct acl_entry){ACL_OTHER, mode & 7, UINT32_MAX};
	return slice_of(ret, (size_t)((char *)e - (char *)ret));
}

static void
randomize(struct path *p, unsigned i)
{
	struct audience_node *n = &p->nodes[i];
	const unsigned owner = random_below(&rnd, N_USERS);

	n->mode = i + 1 < DEPTH ? S_IFDIR : S_IFREG;
	n->mode |= (uint32_t)random_bits() << 6;
	n->mode |= (uint32_t)random_bits() << 3;
	n->mode |= random_below(&rnd, 2) == 0 ? 5 : 0;
	n->uid = owner + 1 < N_USERS ? FIRST_USER + owner : 0;
	n->gid = FIRST_GROUP + random_below(&rnd, N_GROUPS);
	n->acl = random_below(&rnd, 2) == 0 ? random_acl(n->mode, &p->acls[i]) : SLICE_EMPTY;
}

static bool
write_to_disk(const struct path *p)
{
	for (unsigned i = 0; i < DEPTH; i++) {
		const struct audience_node *n = &p->nodes[i];

		(void)removexattr(p->names[i], POSIX_ACL_ACCESS);
		if (chown(p->names[i], n->uid, n->gid) != 0 ||
		    chmod(p->names[i], n->mode & 0777) != 0)
			return false;
		if (n->acl.len != 0 &&
		    setxattr(p->names[i], POSIX_ACL_ACCESS, n->acl.ptr, n->acl.len, 0) != 0)
			return false;
	}
	return true;
}

static bool
can_open(const struct path *p)
{
	const int fd = open(p->names[DEPTH - 1], O_RDONLY | O_CLOEXEC);

	return fd >= 0 && close(fd) == 0;
}

static bool
gains_on_disk(unsigned user, unsigned groups)
{
	gid_t list[N_GROUPS];
	size_t n = 0;
	bool gains;

	for (unsigned g = 0; g < N_GROUPS; g++) {
		if (groups & 1U << g)
			list[n++] = FIRST_GROUP + g;
	}
	if (setgroups(n, list) != 0)
		bail_out("cannot set groups");
	setfsgid(PRIMARY_GROUP);
	setfsuid(FIRST_USER + user);
	gains = can_open(&to) && !can_open(&from);
	setfsuid(0);
	return gains;
}

static void
collect(void *arg, struct audience_member m)
{
	struct members *all = arg;

	all->others |= m.kind == AUDIENCE_OTHERS;
	all->users |= m.kind == AUDIENCE_USER ? 1U << (m.id - FIRST_USER) : 0;
	all->groups |= m.kind == AUDIENCE_GROUP ? 1U << (m.id - FIRST_GROUP) : 0;
}

static struct {
	unsigned wrong, unnamed, needless;   /* rounds with such a fault */
	unsigned none, users, groups, others; /* rounds with such a result */
} counts;

static void
compare_with_disk(void)
{
	struct members named = {0}, gaining = {0};
	const bool grows = audience_grows(&from.audience, &to.audience, collect, &named);
	bool is_unnamed = false;

	for (unsigned u = 0; u < N_USERS; u++) {
		for (unsigned groups = 0; groups < 1U << N_GROUPS; groups++) {
			if (!gains_on_disk(u, groups))
				continue;
			gaining.users |= 1U << u;
			gaining.groups |= groups;
			gaining.others |= u + 1 == N_USERS && groups == 0;
			is_unnamed |= !(named.users & 1U << u) && !(named.groups & groups);
		}
	}
	counts.wrong += grows != (gaining.users != 0) || named.others != gaining.others ||
	    grows != audience_grows(&from.audience, &to.audience, NULL, NULL);
	counts.unnamed += is_unnamed && !named.others;
	counts.needless += (named.users & ~gaining.users) || (named.groups & ~gaining.groups);
	counts.none += !grows;
	counts.users += named.users != 0;
	counts.groups += named.groups != 0;
	counts.others += named.others;
}

static void
test_against_kernel(void)
{
	for (unsigned round = 0; round < N_ROUNDS; round++) {
		for (unsigned i = 0; i < DEPTH; i++) {
			randomize(&from, i);
			to.nodes[i] = from.nodes[i];
			if (random_below(&rnd, 2) == 0)
				randomize(&to, i);
		}
		if (!write_to_disk(&from) || !write_to_disk(&to)) {
			skip(4, "TMPDIR has no ACLs, or these IDs are not mapped");
			return;
		}
		compare_with_disk();
	}
	is_int(counts.wrong, 0, "an audience grows exactly if the kernel admits a new reader");
	is_int(counts.unnamed, 0, "each new reader is named, by ID or by a group");
	is_int(counts.needless, 0, "each named user and group has a new reader");
	ok(counts.none > 100 && counts.users > 100 && counts.groups > 100 && counts.others > 20,
	    "all kinds of result occur: none %u, users %u, groups %u, others %u", counts.none,
	    counts.users, counts.groups, counts.others);
}

static void
test_on_disk(void)
{
	const char *tmp = getenv("TMPDIR");
	char dir[LIMIT_PATH];

	snprintf(dir, sizeof(dir), "%s/audience.XXXXXX", tmp != NULL ? tmp : "/tmp");
	if (mkdtemp(dir) == NULL || chmod(dir, 0755) != 0 || chdir(dir) != 0)
		bail_out("cannot make %s", dir);
	for (struct path *p = &from; p != NULL; p = p == &from ? &to : NULL) {
		p->audience = (struct audience){p->nodes, DEPTH};
		mkdir(p->names[0], 0700);
		mkdir(p->names[1], 0700);
		mknod(p->names[2], S_IFREG | 0600, 0);
	}
	test_against_kernel();
	for (unsigned i = DEPTH; i-- > 0;) {
		remove(from.names[i]);
		remove(to.names[i]);
	}
	rmdir(dir);
}

/* A directory that admits hundreds of users and groups. */
static struct audience_node
crowded_node(struct acl *acl, uint32_t more_bits)
{
	const size_t n = sizeof(acl->entries) / sizeof(*acl->entries);

	acl->version = 2;
	for (uint32_t i = 0; i < n; i++)
		acl->entries[i] = (struct acl_entry){i < n / 2 ? ACL_USER : ACL_GROUP, 5, 5000 + i};
	return (struct audience_node){0, S_IFDIR | 0750 | more_bits, 0, 0,
	    slice_of(acl, 4 + 8 * n)};
}

static void
note_others(void *found, struct audience_member m)
{
	*(bool *)found |= m.kind == AUDIENCE_OTHERS;
}

static void
test_limit(void)
{
	struct audience deep = {0}, changed = {0};
	bool has_others = false;

	for (unsigned i = 0; i < LIMIT_DEPTH; i++) {
		audience_add(&deep, crowded_node(&from.acls[0], 0));
		audience_add(&changed, crowded_node(&to.acls[0], S_ISVTX));
	}
	ok(!audience_grows(&deep, &deep, NULL, NULL), "equal access needs no comparison");
	(void)audience_grows(&deep, &changed, note_others, &has_others);
	ok(has_others, "a comparison that exceeds its limit names everybody");
	audience_fini(&deep);
	audience_fini(&changed);
}

int
main(void)
{
	diag("seed %llu", (unsigned long long)default_seed());
	random_init(&rnd, default_seed());
	if (geteuid() == 0)
		test_on_disk();
	else
		skip(4, "only root can act as other users");
	test_limit();
	return done_testing();
}
