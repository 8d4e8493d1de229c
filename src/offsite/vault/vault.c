/*
 * vault.c: its key, and whose it is.
 */
#include "config.h"

#include "vault/vault.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fullio.h"
#include "base/hex.h"
#include "base/text.h"

#define OWNER "owner"
#define KEY_CONTEXT "govfsarc"

enum { OWNER_BYTES = 256 };

/* 64 hexadecimal digits, however they were saved. */
static int
load_key(struct vault *v)
{
	char bytes[512], text[512], *digits;
	uint8_t key[crypto_kdf_KEYBYTES], shown[16];
	ssize_t n = full_load(AT_FDCWD, v->key_path, bytes, sizeof(bytes));
	size_t len;

	if (n == -ENOENT)
		return vault_fail(v, -ENOKEY, "key file %s does not exist; copy the archive's key "
		    "there.  Only for a new archive, create a key with 'openssl rand -hex 32'",
		    v->key_path);
	if (n < 0)
		return vault_fail(v, (int)n, "%s: %s", v->key_path, strerror((int)-n));
	if (text_decode(slice_of(bytes, (size_t)n), text, sizeof(text), &len) != 0)
		len = 0;
	while (len > 0 && strchr(" \t\n", text[len - 1]) != NULL)
		len--;
	text[len] = '\0';
	digits = text + strspn(text, " \t\n");
	if (hex_parse(digits, key, sizeof(key)) != 0)
		return vault_fail(v, -ENOKEY, "key file %s is invalid; it must contain one line of "
		    "64 hexadecimal digits", v->key_path);
	crypto_kdf_derive_from_key(v->key, sizeof(v->key), 1, KEY_CONTEXT, key);
	crypto_kdf_derive_from_key(shown, sizeof(shown), 2, KEY_CONTEXT, key);
	memcpy(v->fingerprint, shown, sizeof(v->fingerprint));
	return 0;
}

int
vault_connect(struct vault *v, const char *url, const struct conf *conf, unsigned patience_ms)
{
	const char *named = getenv("GOV_ARCHIVE_KEY");

	*v = (struct vault){0};
	if (sodium_init() < 0)
		abort();
	snprintf(v->key_path, sizeof(v->key_path), "%s", named != NULL ? named : conf->archive_key);
	return vault_passed(v, bucket_open(&(const struct bucket_conf){url,
	    conf->archive_credentials, patience_ms}, &v->bucket));
}

int
vault_load_key(struct vault *v, const char *path)
{
	if (path != NULL)
		snprintf(v->key_path, sizeof(v->key_path), "%s", path);
	return load_key(v);
}

int
vault_open(struct vault *v, const char *url, const struct conf *conf, unsigned patience_ms)
{
	int err = vault_connect(v, url, conf, patience_ms);

	return err != 0 ? err : load_key(v);
}

int
vault_check_key_file(struct vault *v)
{
	struct vault now = *v;
	bool same = load_key(&now) == 0 && sodium_memcmp(now.key, v->key, sizeof(v->key)) == 0;

	sodium_memzero(now.key, sizeof(now.key));
	return same ? 0 : vault_fail(v, -EKEYREJECTED, "key file %s was changed or removed, but "
	    "the archive is still encrypted with the previous key; put that key back, or rotate "
	    "the key as described in govfs-archive(8)", v->key_path);
}

void
vault_close(struct vault *v)
{
	bucket_close(v->bucket);
	v->bucket = NULL;
	sodium_memzero(v->key, sizeof(v->key));
}

int
vault_fail(struct vault *v, int err, const char *fmt, ...)
{
	int len = snprintf(v->why, sizeof(v->why), "%.120s: ", bucket_name(v->bucket));
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(v->why + len, sizeof(v->why) - (size_t)len, fmt, ap);
	va_end(ap);
	return err;
}

int
vault_passed(struct vault *v, int err)
{
	if (err != 0)
		snprintf(v->why, sizeof(v->why), "%s", bucket_why(v->bucket));
	return err;
}

/* Whose it is is known even where the key is another. */
static int
read_owner(struct vault *v)
{
	char text[OWNER_BYTES + 1] = "", cluster[33], theirs[17], ours[17];
	unsigned format = 0;
	struct buf b;
	int err, n;

	buf_init(&b, OWNER_BYTES);
	err = vault_passed(v, bucket_get(v->bucket, OWNER, 0, OWNER_BYTES, &b));
	(void)slice_copy(text, buf_slice(&b));
	buf_fini(&b);
	if (err != 0)
		return err != -ENOENT ? err :
		    vault_fail(v, err, "no archive found; check the URL");
	n = sscanf(text, "govfs archive %4u cluster %32s key %16s", &format, cluster, theirs);
	if (format > VAULT_FORMAT)
		return vault_fail(v, -EMEDIUMTYPE, "the archive was written by a newer govfs "
		    "release; upgrade this host");
	if (n != 3 || hex_parse(cluster, v->cluster, sizeof(v->cluster)) != 0)
		return vault_fail(v, -EUCLEAN, "the object '" OWNER "' is corrupt, or this is not "
		    "a govfs archive; check the URL");
	hex_print(v->fingerprint, sizeof(v->fingerprint), ours);
	return strcmp(ours, theirs) == 0 ? 0 : vault_fail(v, -EKEYREJECTED, "the archive is "
	    "encrypted with a different key; put its key in %s", v->key_path);
}

/* The owner is the oldest object: a rule of the store's that removes old ones takes it first. */
int
vault_enter(struct vault *v)
{
	const int err = read_owner(v);
	int head_err;

	if (err != -ENOENT && err != -EUCLEAN)
		return err;
	head_err = vault_whose(v, VAULT_HEAD, v->cluster);
	/* A request that has failed does not show that the archive is absent. */
	return head_err == -ENOENT ? err : vault_passed(v, head_err);
}

static int
refuse_taken(struct vault *v)
{
	return vault_fail(v, -EEXIST, "this archive belongs to another cluster; set url in "
	    "[archive] to another prefix");
}

/* One whose owner alone is gone is still that one's. */
static int
write_owner(struct vault *v, const uint8_t cluster[16])
{
	char text[OWNER_BYTES], id[33], key[17];
	struct head head;
	int err;

	memcpy(v->cluster, cluster, sizeof(v->cluster));
	err = vault_get_head(v, &head);
	if (err != 0)
		return err == -EUCLEAN ? refuse_taken(v) : err;
	hex_print(cluster, sizeof(v->cluster), id);
	hex_print(v->fingerprint, sizeof(v->fingerprint), key);
	snprintf(text, sizeof(text), "govfs archive %d\ncluster %s\nkey %s\n", VAULT_FORMAT, id,
	    key);
	err = vault_passed(v, bucket_create(v->bucket, OWNER, slice_str(text)));
	return err == -EEXIST ? 0 : err;
}

int
vault_claim(struct vault *v, const uint8_t cluster[16])
{
	int err = read_owner(v);

	if (err == -ENOENT) {
		err = write_owner(v, cluster);
		if (err == 0)
			err = read_owner(v);
	}
	if ((err == 0 || err == -EKEYREJECTED) &&
	    memcmp(v->cluster, cluster, sizeof(v->cluster)) != 0)
		return refuse_taken(v);
	return err;
}
