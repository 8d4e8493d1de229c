/*
 * remote_http.c: see remote_http.h.
 */
#include "config.h"

#include "govcommon/remote_http.h"

#include <sys/param.h>

#include <arpa/inet.h>
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define CURL_DISABLE_TYPECHECK /* its macros cannot wrap a call through a pointer */
#include <curl/curl.h>

#include "base/clock.h"
#include "base/library.h"
#include "base/limits_remote.h"
#include "govcommon/govcommon.h"

#define LIBCURL "libcurl.so.4"
#define FUNCTIONS(X) \
	X(curl_global_init) X(curl_slist_append) X(curl_url) X(curl_url_set) \
	X(curl_url_get) X(curl_url_cleanup) X(curl_easy_init) X(curl_easy_setopt) \
	X(curl_easy_getinfo) X(curl_easy_strerror) X(curl_easy_cleanup) X(curl_multi_init) \
	X(curl_multi_add_handle) X(curl_multi_remove_handle) X(curl_multi_perform) \
	X(curl_multi_info_read) X(curl_multi_poll)

static_assert(TRANSFER_ERROR_BYTES >= CURL_ERROR_SIZE, "libcurl writes to transfer.error");

struct server {
	char *url, *name; /* with and without credentials */
	bool bypasses_proxy;
};

struct remote_client {
	CURLM *multi;
	struct remote_client *next; /* among the idle ones */
};

static struct {
	FUNCTIONS(LIBRARY_FIELD)
} lib;

/* Constant after remote_http_init(). */
static struct server servers[LIMIT_REMOTE_URLS];
static unsigned n_servers;
static struct curl_slist *headers;
static const char *ca_file;

/* Guards idle_clients, and every call that can enter the TLS library. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct remote_client *idle_clients;

/* ---- URLs ---- */

static bool
is_loopback(const char *host)
{
	struct in_addr ip;

	return strcasecmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
	    (inet_pton(AF_INET, host, &ip) == 1 && ntohl(ip.s_addr) >> 24 == IN_LOOPBACKNET);
}

/* "" if the URL lacks that part.  The few strings are never freed. */
static char *
url_part(CURLU *url, CURLUPart part)
{
	static char none[1];
	char *text = NULL;

	return lib.curl_url_get(url, part, &text, 0) == CURLUE_OK ? text : none;
}

/* The text may contain a password, so no message repeats it. */
static bool
parse_server(CURLU *url, const char *text, bool allows_http, struct server *ret)
{
	const char *scheme = lib.curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK ?
	    url_part(url, CURLUPART_SCHEME) : "";
	const bool is_plain = strcmp(scheme, "http") == 0;

	if ((!is_plain && strcmp(scheme, "https") != 0) || strpbrk(text, "?#") != NULL) {
		gov_usage("URL %u of --url or GOV_URL: expected https://HOST[:PORT][/PATH]",
		    n_servers + 1);
		return false;
	}
	ret->url = url_part(url, CURLUPART_URL);
	(void)lib.curl_url_set(url, CURLUPART_USER, NULL, 0);
	(void)lib.curl_url_set(url, CURLUPART_PASSWORD, NULL, 0);
	ret->name = url_part(url, CURLUPART_URL);
	/* A proxy would carry the token off this machine, unencrypted. */
	ret->bypasses_proxy = is_plain && is_loopback(url_part(url, CURLUPART_HOST));
	if (!is_plain || ret->bypasses_proxy || allows_http)
		return true;
	gov_usage("%s: plain HTTP would expose the token to the network; use https://, or add "
	    "--allow-http", ret->name);
	return false;
}

static bool
parse_servers(const struct gov_remote_options *options)
{
	char *copy = strdup(options->urls), *rest = copy, *text;
	bool ok = copy != NULL;

	while (ok && (text = strsep(&rest, ",")) != NULL) {
		CURLU *url = lib.curl_url();

		if (n_servers == LIMIT_REMOTE_URLS)
			gov_usage("--url or GOV_URL: give at most %d URLs", LIMIT_REMOTE_URLS);
		ok = n_servers < LIMIT_REMOTE_URLS && parse_server(url, text + strspn(text, " "),
		    options->allows_http, &servers[n_servers]);
		n_servers += ok;
		lib.curl_url_cleanup(url);
	}
	free(copy);
	return ok;
}

unsigned
remote_url_count(void)
{
	return n_servers;
}

const char *
remote_url_name(unsigned url)
{
	assert(url < n_servers);
	return servers[url].name;
}

/* ---- clients ---- */

/* OpenSSL's exit handler races with a thread that ends, which no lock of ours can cover.  This must
 * precede any other use of OpenSSL.  A libcurl with another TLS library lacks the symbol. */
static void
disable_openssl_cleanup(void)
{
	enum { OPENSSL_INIT_NO_ATEXIT = 0x80000 };
	int (*init_crypto)(uint64_t options, const void *settings) = NULL;
	const struct library_symbol symbols[] = {{"OPENSSL_init_crypto", &init_crypto}, {0}};

	if (library_load(LIBCURL, symbols))
		(void)init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

/* Libraries free their state at exit, after this handler, while a thread may serve a watch. */
static void
halt_transfers(void)
{
	pthread_mutex_lock(&lock);
}

static bool
add_header(const char *line)
{
	headers = lib.curl_slist_append(headers, line);
	return headers != NULL;
}

bool
remote_http_init(const struct gov_remote_options *options, const char *token)
{
	static const struct library_symbol symbols[] = {FUNCTIONS(LIBRARY_SYMBOL){0}};
	char line[LIMIT_REMOTE_TOKEN + 32];

	/* Authorization stays free for a proxy's basic authentication. */
	snprintf(line, sizeof(line), "X-Govfs-Token: %s", token);
	disable_openssl_cleanup();
	if (!library_load(LIBCURL, symbols) ||
	    lib.curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK || !add_header(line) ||
	    !add_header("Content-Type: application/json") || !add_header("Expect:") ||
	    atexit(halt_transfers) != 0) {
		gov_fail("cannot load " LIBCURL ", which a URL requires; install libcurl 7.74 or "
		    "later");
		return false;
	}
	ca_file = options->ca_file;
	return parse_servers(options);
}

struct remote_client *
remote_client_take(void)
{
	struct remote_client *client;

	pthread_mutex_lock(&lock);
	client = idle_clients;
	if (client != NULL) {
		idle_clients = client->next;
	} else if ((client = malloc(sizeof(*client))) != NULL &&
	    (client->multi = lib.curl_multi_init()) == NULL) {
		free(client);
		client = NULL;
	}
	pthread_mutex_unlock(&lock);
	return client;
}

void
remote_client_release(struct remote_client *client)
{
	if (client == NULL)
		return;
	pthread_mutex_lock(&lock);
	client->next = idle_clients;
	idle_clients = client;
	pthread_mutex_unlock(&lock);
}

static void
finish_transfer(const CURLMsg *message)
{
	const CURLcode result = message->data.result;
	struct transfer *t = NULL;
	curl_off_t lookup_us = 0; /* stays 0 until the lookup has ended */

	(void)lib.curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&t);
	assert(t != NULL && message->msg == CURLMSG_DONE);
	(void)lib.curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &t->status);
	(void)lib.curl_easy_getinfo(t->handle, CURLINFO_NAMELOOKUP_TIME_T, &lookup_us);
	t->lookup_timed_out = result == CURLE_OPERATION_TIMEDOUT && lookup_us == 0;
	t->state = result == CURLE_OK ? TRANSFER_COMPLETE : TRANSFER_FAILED;
	if (result != CURLE_OK && *t->error == '\0')
		snprintf(t->error, sizeof(t->error), "%s", lib.curl_easy_strerror(result));
	if (result == CURLE_PEER_FAILED_VERIFICATION && ca_file == NULL)
		snprintf(t->error + strlen(t->error), sizeof(t->error) - strlen(t->error),
		    "; for a private CA, use --ca-file");
}

void
remote_client_perform(struct remote_client *client)
{
	const CURLMsg *message;
	int n;

	pthread_mutex_lock(&lock);
	(void)lib.curl_multi_perform(client->multi, &n);
	while ((message = lib.curl_multi_info_read(client->multi, &n)) != NULL)
		finish_transfer(message);
	pthread_mutex_unlock(&lock);
}

void
remote_client_wait(struct remote_client *client, int fd, bool wants_input, int timeout_ms)
{
	struct curl_waitfd extra = {.fd = fd, .events = wants_input ? CURL_WAIT_POLLIN : 0};

	(void)lib.curl_multi_poll(client->multi, &extra, 1, timeout_ms, NULL);
}

/* ---- transfers ---- */

static size_t
on_upload(char *to, size_t size, size_t count, void *arg)
{
	struct transfer *t = arg;
	const size_t len = MIN(size * count, t->body_len - t->sent);

	memcpy(to, t->body + t->sent, len);
	t->sent += len;
	t->active_ns = clock_now_ns();
	return len;
}

static size_t
on_download(char *from, size_t size, size_t count, void *arg)
{
	struct transfer *t = arg;

	(void)lib.curl_easy_getinfo(t->handle, CURLINFO_RESPONSE_CODE, &t->status);
	buf_raw(&t->received, from, size * count);
	t->active_ns = clock_now_ns();
	return buf_error(&t->received) == 0 ? size * count : 0;
}

/* When a reused connection turns out to be closed, libcurl sends the request again. */
static int
on_rewind(void *arg, curl_off_t offset, int origin)
{
	struct transfer *t = arg;

	if (t->must_not_repeat || offset != 0 || origin != SEEK_SET)
		return CURL_SEEKFUNC_FAIL;
	t->sent = 0;
	return CURL_SEEKFUNC_OK;
}

/* By default, libcurl verifies certificates, follows no redirect and obeys the proxy variables. */
static bool
configure_transfer(struct transfer *t, const char *url)
{
	unsigned n_failed = 0;

#define SET(option, value) \
	(n_failed += lib.curl_easy_setopt(t->handle, CURLOPT_##option, value) != CURLE_OK)
	SET(URL, url);
	SET(PRIVATE, t);
	SET(ERRORBUFFER, t->error);
	SET(NOSIGNAL, 1L);
	SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	SET(CONNECTTIMEOUT, (long)t->connect_s);
	SET(FRESH_CONNECT, (long)t->must_not_repeat);
	SET(USERAGENT, "gov/" PACKAGE_VERSION);
	SET(HTTPHEADER, headers);
	SET(HEADEROPT, (long)CURLHEADER_SEPARATE); /* a CONNECT to a proxy has no token */
	SET(POST, 1L);
	SET(POSTFIELDSIZE_LARGE, (curl_off_t)t->body_len);
	SET(READFUNCTION, on_upload);
	SET(READDATA, t);
	SET(SEEKFUNCTION, on_rewind);
	SET(SEEKDATA, t);
	SET(WRITEFUNCTION, on_download);
	SET(WRITEDATA, t);
	if (servers[t->url].bypasses_proxy)
		SET(PROXY, "");
	if (ca_file != NULL) {
		SET(CAINFO, ca_file);
		(void)lib.curl_easy_setopt(t->handle, CURLOPT_CAPATH, (const char *)NULL);
	}
#undef SET
	return n_failed == 0;
}

void
transfer_start(struct remote_client *client, struct transfer *t)
{
	const char *base = servers[t->url].url;
	char *url = NULL;

	assert(t->url < n_servers && t->handle == NULL);
	buf_init(&t->received, LIMIT_REMOTE_REPLY);
	t->body_len = t->body != NULL ? strlen(t->body) : 1;
	t->active_ns = clock_now_ns();
	if (t->body != NULL && asprintf(&url, "%s%sapi/control/%s", base,
	    base[strlen(base) - 1] == '/' ? "" : "/", t->operation) < 0)
		url = NULL;
	pthread_mutex_lock(&lock);
	t->handle = url != NULL ? lib.curl_easy_init() : NULL;
	if (t->handle == NULL || !configure_transfer(t, url) ||
	    lib.curl_multi_add_handle(client->multi, t->handle) != CURLM_OK) {
		t->state = TRANSFER_FAILED;
		snprintf(t->error, sizeof(t->error), "libcurl cannot start the request");
	}
	pthread_mutex_unlock(&lock);
	free(url);
}

void
transfer_stop(struct remote_client *client, struct transfer *t)
{
	pthread_mutex_lock(&lock);
	if (t->handle != NULL) {
		(void)lib.curl_multi_remove_handle(client->multi, t->handle);
		lib.curl_easy_cleanup(t->handle);
	}
	pthread_mutex_unlock(&lock);
	buf_fini(&t->received);
	free(t->body);
	*t = (struct transfer){.url = t->url};
}
