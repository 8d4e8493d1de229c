/*
 * sasl.c: see sasl.h.
 *
 * The protocol does not name the mechanism.  DIGEST-MD5 starts with an empty token, and Kerberos
 * with a ticket.  Neither adds a security layer; TLS provides that.
 */
#include "config.h"

#include "zk/sasl.h"

#include <sasl/sasl.h>
#include <sasl/saslplug.h>

#include "base/library.h"
#include "base/limits_gateway.h"
#include "base/line.h"
#include "tls/reload.h"
#include "zk/kerberos.h"

/* Clients have this server name built in, and use it as the realm. */
#define DIGEST_SERVER "zk-sasl-md5"
#define PLUGIN "govfs"
/* The library keeps callbacks of all types in one table. */
#define CALLBACK(function) ((int (*)(void))(void (*)(void))(function))
#define FUNCTIONS(F) \
	F(prop_set) F(sasl_auxprop_add_plugin) F(sasl_dispose) F(sasl_errdetail) \
	F(sasl_errstring) F(sasl_getprop) F(sasl_global_listmech) F(sasl_server_init) \
	F(sasl_server_new) F(sasl_server_start) F(sasl_server_step) F(sasl_setprop)

static struct {
	FUNCTIONS(LIBRARY_FIELD)
} lib;
static const struct conf *settings;
static struct reload *password_file;
static struct buf passwords = {.max = LIMIT_SECRET_FILE};

/* Takes the next line from `rest', without its line ending.  A comment is an empty line. */
static struct slice
take_line(struct slice *rest)
{
	const char *p = rest->ptr, *end = memchr(p, '\n', rest->len);
	size_t len = end != NULL ? (size_t)(end - p) : rest->len, skip = len + (end != NULL);

	*rest = slice_of(p + skip, rest->len - skip);
	return slice_of(p, *p == '#' ? 0 : len - (len > 0 && p[len - 1] == '\r'));
}

static bool
split_line(struct slice line, struct slice *ret_user, struct slice *ret_password)
{
	const char *colon = memchr(line.ptr, ':', line.len);

	if (colon == NULL || !line_valid(line))
		return false;
	*ret_user = slice_of(line.ptr, (size_t)(colon - (const char *)line.ptr));
	*ret_password = slice_of(colon + 1, line.len - ret_user->len - 1);
	return ret_user->len > 0 && ret_password->len > 0;
}

static bool
are_passwords(const struct reload_conf *conf, const struct slice files[RELOAD_FILES])
{
	struct slice rest = files[0], user, password;

	for (unsigned number = 1; rest.len > 0; number++) {
		struct slice line = take_line(&rest);

		if (line.len > 0 && !split_line(line, &user, &password)) {
			log_error("zk: %s, line %u: expected USER:PASSWORD", conf->paths[0],
			    number);
			return false;
		}
	}
	return true;
}

static int
find_password(void *arg, sasl_server_params_t *params, unsigned flags, const char *name,
    unsigned name_len)
{
	struct slice files[RELOAD_FILES], user, password;

	if (password_file != NULL && reload_take(password_file, files)) {
		buf_reset(&passwords);
		buf_raw(&passwords, files[0].ptr, files[0].len);
	}
	if ((flags & SASL_AUXPROP_AUTHZID) != 0)
		return SASL_OK;
	for (struct slice rest = buf_slice(&passwords); rest.len > 0;) {
		if (split_line(take_line(&rest), &user, &password) &&
		    slice_eq(user, slice_of(name, name_len))) {
			/* This fails harmlessly for Kerberos, which asks for no password. */
			(void)lib.prop_set(params->propctx, SASL_AUX_PASSWORD, password.ptr,
			    (int)password.len);
			return SASL_OK;
		}
	}
	return SASL_NOUSER;
}

static int
init_plugin(const sasl_utils_t *utils, int max_version, int *ret_version,
    sasl_auxprop_plug_t **ret, const char *name)
{
	static char own_name[] = PLUGIN;
	static sasl_auxprop_plug_t plugin = {.auxprop_lookup = find_password, .name = own_name};

	*ret_version = SASL_AUXPROP_PLUG_VERSION;
	*ret = &plugin;
	return SASL_OK;
}

static int
get_option(void *arg, const char *plugin, const char *option, const char **ret, unsigned *ret_len)
{
	if (strcmp(option, "auxprop_plugin") != 0)
		return SASL_FAIL;
	*ret = PLUGIN;
	if (ret_len != NULL)
		*ret_len = sizeof(PLUGIN) - 1;
	return SASL_OK;
}

/* The caller logs failures, at a limited rate. */
static int
discard_log(void *arg, int level, const char *message)
{
	return SASL_OK;
}

/* A client always gets the identity that it proved, so the one that it asks for is irrelevant.
 * The default policy would reject Java's spelling of a client's own Kerberos principal. */
static int
ignore_authzid(sasl_conn_t *conn, void *arg, const char *wanted, unsigned wanted_len,
    const char *proved, unsigned proved_len, const char *realm, unsigned realm_len,
    struct propctx *properties)
{
	return SASL_OK;
}

static bool
require_mechanism(const char *name, const char *package)
{
	for (const char **m = lib.sasl_global_listmech(); m != NULL && *m != NULL; m++)
		if (strcmp(*m, name) == 0)
			return true;
	log_error("zk: Cyrus SASL has no %s plugin; install the package %s", name, package);
	return false;
}

/* Debian and Ubuntu kept the old file name for the same interface. */
static bool
load_libsasl(void)
{
	const struct library_symbol symbols[] = {FUNCTIONS(LIBRARY_SYMBOL) {NULL, NULL}};

	if (library_load("libsasl2.so.2", symbols) || library_load("libsasl2.so.3", symbols))
		return true;
	log_error("zk: cannot load Cyrus SASL, which sasl_passwords and sasl_keytab require; "
	    "install the package libsasl2-2 (RHEL: cyrus-sasl-lib)");
	return false;
}

bool
zk_sasl_open(const struct conf *conf)
{
	static const sasl_callback_t callbacks[] = {
	    {SASL_CB_GETOPT, CALLBACK(get_option)},
	    {SASL_CB_LOG, CALLBACK(discard_log)},
	    {SASL_CB_PROXY_POLICY, CALLBACK(ignore_authzid)},
	    {SASL_CB_LIST_END},
	};
	int err;

	settings = conf;
	if (conf->sasl_passwords[0] == '\0' && conf->sasl_keytab[0] == '\0') {
		if (conf->zookeeper_auth != CONF_AUTH_PASSWORD)
			return true;
		log_error("zk: 'zookeeper_auth = password' needs sasl_passwords or sasl_keytab "
		    "under [doors] in govfs.conf");
		return false;
	}
	if (!load_libsasl())
		return false;
	err = lib.sasl_server_init(callbacks, "govfs-doors");
	if (err == SASL_OK)
		err = lib.sasl_auxprop_add_plugin(PLUGIN, init_plugin);
	if (err != SASL_OK) {
		log_error("zk: cannot initialize Cyrus SASL: %s",
		    lib.sasl_errstring(err, NULL, NULL));
		return false;
	}
	if (conf->sasl_passwords[0] != '\0') {
		password_file = reload_open(&(const struct reload_conf){
		    .paths = {conf->sasl_passwords}, .is_valid = are_passwords});
		if (password_file == NULL || !require_mechanism("DIGEST-MD5", "libsasl2-modules"))
			return false;
	}
	return conf->sasl_keytab[0] == '\0' ||
	    (require_mechanism("GSSAPI", KERBEROS_PACKAGE) && kerberos_open(conf->sasl_keytab));
}

static const char *
begin_exchange(struct zk_login *l, struct slice token)
{
	l->is_kerberos = token.len > 0;
	if (l->is_kerberos && settings->sasl_keytab[0] == '\0')
		return "the client uses Kerberos; set sasl_keytab under [doors]";
	if (!l->is_kerberos && password_file == NULL)
		return "the client uses DIGEST-MD5; set sasl_passwords under [doors]";
	if (lib.sasl_server_new("zookeeper", DIGEST_SERVER, NULL, NULL, NULL, NULL,
	    SASL_SUCCESS_DATA, &l->exchange) != SASL_OK ||
	    lib.sasl_setprop(l->exchange, SASL_SEC_PROPS,
	    &(sasl_security_properties_t){0}) != SASL_OK)
		return "out of memory";
	if (l->is_kerberos &&
	    lib.sasl_setprop(l->exchange, SASL_GSS_CREDS, kerberos_credentials()) != SASL_OK)
		return lib.sasl_errdetail(l->exchange);
	return NULL;
}

static bool
add_identity(const struct zk_login *l, struct acl_who *who)
{
	const void *user = NULL;
	struct buf name;
	bool added;

	if (lib.sasl_getprop(l->exchange, SASL_AUTHUSER, &user) != SASL_OK)
		return false;
	if (!l->is_kerberos)
		return acl_who_add(who, "sasl", slice_str(user));
	buf_init(&name, LIMIT_CLIENT_NAMES);
	added = kerberos_identity(user, settings->sasl_strip, &name) &&
	    acl_who_add(who, "sasl", buf_slice(&name));
	buf_fini(&name);
	return added;
}

const char *
zk_sasl_step(struct zk_login *l, struct slice token, struct acl_who *who, struct buf *reply)
{
	bool is_first = l->exchange == NULL;
	const char *out = NULL, *why = is_first ? begin_exchange(l, token) : NULL;
	unsigned out_len = 0;
	int err;

	if (why != NULL)
		return why;
	if (token.len > LIMIT_SASL_TOKEN)
		return "the token exceeds 64 KiB";
	if (is_first)
		err = lib.sasl_server_start(l->exchange, l->is_kerberos ? "GSSAPI" : "DIGEST-MD5",
		    l->is_kerberos ? token.ptr : NULL, (unsigned)token.len, &out, &out_len);
	else
		err = lib.sasl_server_step(l->exchange, token.len > 0 ? token.ptr : "",
		    (unsigned)token.len, &out, &out_len);
	if (err != SASL_OK && err != SASL_CONTINUE)
		return lib.sasl_errdetail(l->exchange);
	/* Java's client recognizes the end of a Kerberos login by a null token. */
	jute_put_int(reply, err == SASL_OK && out_len == 0 ? -1 : (int32_t)out_len);
	buf_raw(reply, out, out_len);
	if (err == SASL_CONTINUE)
		return NULL;
	if (!add_identity(l, who))
		return "the identity is invalid, or the connection has too many logins";
	l->has_succeeded = true;
	zk_sasl_end(l);
	return NULL;
}

void
zk_sasl_end(struct zk_login *l)
{
	if (l->exchange != NULL)
		lib.sasl_dispose(&l->exchange);
}
