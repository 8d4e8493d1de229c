/*
 * tls.c: clients that speak TLS, on the same port: their first byte says so.
 *
 * No frame in plain begins with it: that would be one of 369 MB.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <sys/socket.h>

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/container.h"
#include "base/log.h"

#define TLS_HANDSHAKE 0x16

static bool
refuse_file(const char *path)
{
	unsigned long err = ERR_get_error();
	const char *why = ERR_SYSTEM_ERROR(err) ? strerror(ERR_GET_REASON(err)) :
	    ERR_reason_error_string(err);

	log_error("zk: cannot load the TLS file %s: %s; check the tls_* keys in govfs.conf", path,
	    why != NULL ? why : "not in PEM format");
	return false;
}

/* Nobody is there to type one. */
static int
no_password(char *ret, int size, int writes, void *arg)
{
	return 0;
}

bool
tls_open(struct zk *zk)
{
	const struct conf *c = zk->conf;
	const char *key = c->tls_key[0] != '\0' ? c->tls_key : c->tls_certificate;

	if (c->tls_certificate[0] == '\0')
		return true;
	zk->tls = SSL_CTX_new(TLS_server_method());
	if (zk->tls == NULL || SSL_CTX_use_certificate_chain_file(zk->tls, c->tls_certificate) != 1)
		return refuse_file(c->tls_certificate);
	SSL_CTX_set_default_passwd_cb(zk->tls, no_password);
	if (SSL_CTX_use_PrivateKey_file(zk->tls, key, SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_check_private_key(zk->tls) != 1)
		return refuse_file(key);
	if (c->tls_ca[0] != '\0' && SSL_CTX_load_verify_file(zk->tls, c->tls_ca) != 1)
		return refuse_file(c->tls_ca);
	SSL_CTX_set_verify(zk->tls, c->tls_ca[0] != '\0' ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
	SSL_CTX_set_min_proto_version(zk->tls, TLS1_2_VERSION);
	/* Connections last for days: nothing is kept to resume one. */
	SSL_CTX_set_options(zk->tls, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
	    SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_session_cache_mode(zk->tls, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(zk->tls, 0);
	SSL_CTX_set_mode(zk->tls, SSL_MODE_ENABLE_PARTIAL_WRITE |
	    SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
	return true;
}

/* As recv(2) and send(2) would say it. */
static ssize_t
result_of(struct client *c, int n)
{
	int err = n > 0 ? SSL_ERROR_NONE : SSL_get_error(c->tls, n);
	const char *why = ERR_reason_error_string(ERR_peek_error());

	ERR_clear_error();
	if (err == SSL_ERROR_NONE || err == SSL_ERROR_ZERO_RETURN)
		return n > 0 ? n : 0;
	if (why != NULL)
		log_debug("zk: TLS error on the connection of %s: %s", c->address, why);
	errno = err == SSL_ERROR_WANT_READ || err == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
	return -1;
}

static bool
is_here(const struct in6_addr *a)
{
	return IN6_IS_ADDR_LOOPBACK(a) || (IN6_IS_ADDR_V4MAPPED(a) && a->s6_addr[12] == 127);
}

/* Its certificate's subject, as Java writes that. */
static bool
take_certificate(struct client *c)
{
	X509 *certificate = c->tls == NULL ? NULL : SSL_get0_peer_certificate(c->tls);
	BIO *text = certificate == NULL ? NULL : BIO_new(BIO_s_mem());
	bool taken = text != NULL && X509_NAME_print_ex(text, X509_get_subject_name(certificate), 0,
	    XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) > 0;
	char *subject = NULL;
	long len = taken ? BIO_get_mem_data(text, &subject) : 0;

	taken = taken && acl_who_add(&c->who, "x509", slice_of(subject, (size_t)len));
	BIO_free(text);
	return taken;
}

static ssize_t
begin_speaking(struct client *c)
{
	uint8_t first;
	ssize_t n = recv(c->stream.fd, &first, 1, MSG_PEEK);

	c->has_spoken = n > 0;
	if (n <= 0 || first != TLS_HANDSHAKE)
		return n;
	c->tls = SSL_new(c->zk->tls);
	errno = ENOMEM;
	if (c->tls == NULL || SSL_set_fd(c->tls, c->stream.fd) != 1)
		return -1;
	SSL_set_accept_state(c->tls);
	return n;
}

ssize_t
tls_recv(struct stream *s, void *bytes, size_t size)
{
	struct client *c = container_of(s, struct client, stream);
	ssize_t n;

	if (c->zk->tls != NULL && !c->has_spoken && (n = begin_speaking(c)) <= 0)
		return n;
	n = c->tls == NULL ? recv(s->fd, bytes, size, 0) :
	    result_of(c, SSL_read(c->tls, bytes, (int)size));
	if (n <= 0 || c->is_admitted)
		return n;
	c->is_admitted = take_certificate(c) || c->zk->conf->tls_ca[0] == '\0' ||
	    is_here(&c->who.address);
	if (c->is_admitted)
		return n;
	log_debug("zk: rejected %s: tls_ca requires a client certificate", c->address);
	errno = EACCES;
	return -1;
}

ssize_t
tls_send(struct stream *s, const void *bytes, size_t len)
{
	struct client *c = container_of(s, struct client, stream);
	ssize_t n;

	if (c->tls == NULL)
		return send(s->fd, bytes, len, MSG_NOSIGNAL);
	n = result_of(c, SSL_write(c->tls, bytes, (int)len));
	if (n == 0)
		errno = EPIPE;
	return n == 0 ? -1 : n;
}

void
tls_end(struct client *c)
{
	SSL_free(c->tls);
}
