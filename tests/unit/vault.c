/* What is sealed comes back as it was, or not at all. */
#include "config.h"

#include "vault/vault.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/fullio.h"
#include "tests/tap.h"

enum { MOST = LIMIT_BUCKET_PART + 2 * VAULT_CHUNK };

static char dir[256], url[300];
static struct conf conf;
static struct vault v;
static uint8_t *bytes;
static int dir_fd;

static int
comes_back(const char *name, size_t len)
{
	struct buf b;
	int err;

	buf_init(&b, MOST);
	err = vault_get(&v, name, &b);
	if (err == 0 && !slice_eq(buf_slice(&b), slice_of(bytes, len)))
		err = 1;
	buf_fini(&b);
	return err;
}

static void
test_sizes(void)
{
	static const size_t sizes[] = {1, VAULT_CHUNK, LIMIT_BUCKET_PART};
	unsigned n_wrong = 0;

	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
		for (size_t len = sizes[i] - 1; len <= sizes[i] + 1; len++) {
			int fd = openat(dir_fd, "plain", O_RDWR | O_CREAT | O_TRUNC, 0600);

			n_wrong += full_write(fd, bytes, len) != 0 ||
			    vault_put_file(&v, "a", fd) != 0 || comes_back("a", len) != 0;
			n_wrong += vault_put(&v, "a", slice_of(bytes, len)) != 0 ||
			    comes_back("a", len) != 0;
			close(fd);
		}
	}
	is_int(n_wrong, 0, "each size around a chunk's and a part's comes back");
}

static void
test_damage(void)
{
	const size_t len = 2 * VAULT_CHUNK + 100;
	unsigned n_missed = 0;
	struct stat st = {0};
	int fd;

	(void)vault_put(&v, "a", slice_of(bytes, len));
	fd = openat(dir_fd, "a", O_RDWR);
	(void)fstat(fd, &st);
	for (off_t at = 0; at < st.st_size; at += at < 64 || at > st.st_size - 200 ? 1 : 4099) {
		uint8_t was, other;

		(void)full_pread(fd, &was, 1, (uint64_t)at);
		other = was ^ 1;
		(void)full_pwrite(fd, &other, 1, (uint64_t)at);
		n_missed += comes_back("a", len) != -EUCLEAN;
		(void)full_pwrite(fd, &was, 1, (uint64_t)at);
	}
	is_int(n_missed, 0, "A3: any flipped bit is found");
	(void)linkat(dir_fd, "a", dir_fd, "b", 0);
	is_int(comes_back("b", len), -EUCLEAN, "A3: an object under another's name is refused");
	v.cluster[0] ^= 1;
	is_int(comes_back("a", len), -EUCLEAN, "A3: so is one of another cluster with that key");
	v.cluster[0] ^= 1;
	is_int(comes_back("a", len), 0, "... and what is untouched is not");
	for (off_t cut = st.st_size - 1; cut >= 0; cut -= st.st_size - cut < 200 || cut < 64 ? 1 :
	    cut > 9000 ? 8000 : cut - 63)
		n_missed += ftruncate(fd, cut) != 0 || comes_back("a", len) != -EUCLEAN;
	is_int(n_missed, 0, "A3: so is any end that is cut off, also behind a chunk");
	close(fd);
}

static void
test_owner(void)
{
	static const uint8_t ours[16] = {1}, theirs[16] = {2};
	static struct head head = {.epoch = 1};
	struct fence first = {.host = 1, .name = "a"}, second = {.host = 2, .name = "b"};

	is_int(vault_enter(&v), -ENOENT, "an empty directory is no archive");
	is_int(vault_claim(&v, ours), 0, "a cluster claims it");
	(void)vault_put_head(&v, &head);
	is_int(vault_claim(&v, theirs), -EEXIST, "A4: no other can");
	(void)unlinkat(dir_fd, "owner", 0);
	is_int(vault_claim(&v, theirs), -EEXIST, "A4: ... nor when the claim alone is lost");
	is_int(vault_claim(&v, ours), 0, "... which its cluster writes anew");
	ok(vault_put_fence(&v, &first) == 0 && vault_put_fence(&v, &second) == 0 &&
	    second.host == 1, "A6: of two who are promoted the second hears of the first");
}

static void
test_urls(void)
{
	static const char *const wrong[] = {"", "s3://", "s3:///x", "s3://b/a b", "s3://b/../c",
	    "s3://b//c", "s3://b/c?endpoint=127.0.0.1", "s3://b?regoin=x", "s3://b?region=a/b",
	    "s3://b?", "file://relative", "file:///a?b=c", "https://127.0.0.1/b"};
	unsigned n_taken = 0;

	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		struct bucket *b;

		n_taken += bucket_open(&(struct bucket_conf){wrong[i], ""}, &b) != -EINVAL;
		bucket_close(b);
	}
	is_int(n_taken, 0, "what is no URL of a bucket is refused");
}

int
main(void)
{
	static const char key[] =
	    "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
	char command[300];

	snprintf(dir, sizeof(dir), "%s/vault.XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
	bytes = malloc(MOST);
	if (bytes == NULL || mkdtemp(dir) == NULL)
		bail_out("no room");
	for (size_t i = 0; i < MOST; i++)
		bytes[i] = (uint8_t)(i * 2654435761u >> 13);
	dir_fd = open(dir, O_RDONLY | O_DIRECTORY);
	snprintf(url, sizeof(url), "file://%s", dir);
	snprintf(conf.archive_key, sizeof(conf.archive_key), "%s/key", dir);
	if (full_create(dir_fd, "key", key, strlen(key)) != 0 || vault_open(&v, url, &conf, 0) != 0)
		bail_out("%s", v.why);
	test_urls();
	test_owner();
	test_sizes();
	test_damage();
	vault_close(&v);
	free(bytes);
	snprintf(command, sizeof(command), "rm -r '%s'", dir);
	return system(command) != 0 || done_testing();
}
