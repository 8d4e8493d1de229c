/*
 * conf.h: govfs.conf, read once at start.
 *
 * INI as systemd users know it, in any encoding that marks itself; conf.def lists
 * the keys with their defaults and bounds.  Nothing is guessed: an unknown section
 * or key, a key given twice and a bad value are errors, in a sentence that names
 * file and line.
 */
#ifndef BASE_CONF_H
#define BASE_CONF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/log.h"

#define CONF_DEFAULT_PATH "/etc/govfs/govfs.conf"

/* A comment that gov join writes, with the cluster's id behind it, for gov init to find. */
#define CONF_JOINED "# This host has joined cluster "

enum { /* with the NUL */
	CONF_NAME_BYTES = 64,
	CONF_ADDRESS_BYTES = 64,
	CONF_LABELS_BYTES = 512,
	CONF_SHARED_BYTES = 512,
};

/* What a gateway requires of its clients. */
enum conf_auth {
	CONF_AUTH_UNSET,
	CONF_AUTH_NONE,
	CONF_AUTH_CERTIFICATE,
	CONF_AUTH_PASSWORD,
	CONF_AUTH_LOCAL,       /* the client acts as the Unix user that owns its socket */
	CONF_AUTH_COMMON_NAME, /* the client acts as the account that its certificate names */
};
enum conf_switch { CONF_OFF, CONF_ON };
enum conf_tls { CONF_TLS_OPTIONAL, CONF_TLS_REQUIRED, CONF_TLS_CERTIFICATE };
/* The parts of a Kerberos principal that are left out of a client's identity; a bit mask. */
enum conf_strip { CONF_STRIP_NOTHING, CONF_STRIP_HOST, CONF_STRIP_REALM, CONF_STRIP_BOTH };

struct conf_member {
	char name[CONF_NAME_BYTES];
	char address[CONF_ADDRESS_BYTES]; /* host:port, [v6]:port */
	uint64_t id;			  /* never 0 */
};

struct conf {
	char name[CONF_NAME_BYTES];
	char listen[CONF_ADDRESS_BYTES];
	char state[LIMIT_PATH];
	enum conf_switch mount;
	char mountpoint[LIMIT_PATH], readonly_mountpoint[LIMIT_PATH];
	char selinux_context[LIMIT_PATH]; /* "": the policy's default */
	char labels[CONF_LABELS_BYTES]; /* one a line, each with its newline */
	enum log_level log;
	enum conf_switch fence_lost_locks, busy_poll;
	bool has_cluster; /* the file says which; so of the next two */
	bool has_listen, has_max_file;
	uint8_t cluster[16];
	uint32_t election_ms, heartbeat_ms, write_timeout_ms, session_ttl_ms;
	uint32_t max_file;		/* bytes */
	char zookeeper[CONF_ADDRESS_BYTES]; /* [doors]; "": none, as of the files */
	char etcd[CONF_ADDRESS_BYTES], etcd_members[LIMIT_PATH];
	char etcd_metrics[CONF_ADDRESS_BYTES];
	uint32_t etcd_max_request, etcd_max_txn_ops;
	char apollo[CONF_ADDRESS_BYTES], apollo_members[LIMIT_PATH];
	char nacos[CONF_ADDRESS_BYTES];
	enum conf_auth zookeeper_auth, etcd_auth, apollo_auth, nacos_auth;
	enum conf_tls zookeeper_tls, etcd_tls, apollo_tls, nacos_tls;
	char service_paths[LIMIT_PATH];
	uint32_t connections_per_address;
	char sasl_passwords[LIMIT_PATH], sasl_keytab[LIMIT_PATH];
	enum conf_strip sasl_strip;
	char doors_user[CONF_NAME_BYTES];
	uint32_t session_min_ms, session_max_ms;
	char tls_certificate[LIMIT_PATH], tls_key[LIMIT_PATH], tls_ca[LIMIT_PATH];
	char web[CONF_ADDRESS_BYTES];	/* "": none, as of the next four */
	char web_certificate[LIMIT_PATH], web_key[LIMIT_PATH];
	char alarm_command[LIMIT_PATH], event_command[LIMIT_PATH], trace_endpoint[LIMIT_PATH];
	char trace_headers[LIMIT_PATH], trace_attributes[CONF_LABELS_BYTES];
	uint32_t trace_one_in;
	char archive_url[LIMIT_PATH]; /* "": none */
	char archive_key[LIMIT_PATH], archive_credentials[LIMIT_PATH];
	uint32_t archive_keep; /* seconds */
	unsigned n_members;		/* 0: a group of this host alone */
	struct conf_member members[LIMIT_MEMBERS]; /* as in the file */
};

/*
 * path NULL: CONF_DEFAULT_PATH, and its absence is no error.  On failure ret_why holds a
 * sentence, and *ret is untouched; -ENOENT: it has what holds without a file.
 */
int conf_load(const char *path, struct conf *ret, char *ret_why,
    size_t why_len);

/*
 * This host is the member of that id: its address is where it listens, unless
 * the file says where.  -EINVAL: it is none, or the two contradict each other.
 */
int conf_set_self(struct conf *, uint64_t id, char *ret_why, size_t why_len);

const struct conf_member *conf_member(const struct conf *, uint64_t id);

/*
 * What the hosts of a cluster have in common, and other than by default: lines of
 * [cluster], for one that joins.  It takes those that its release knows: nothing that
 * another host says makes a configuration that is refused.
 */
void conf_shared(const struct conf *, char ret[CONF_SHARED_BYTES]);
void conf_shared_take(const char *lines, char ret[CONF_SHARED_BYTES]);

/* It says where to listen, all over the host, and not where others find it. */
bool conf_is_anywhere(const char *address);

/* "host:port", "[v6]:port"; port 0 is fine.  -EINVAL.  ret_host may be NULL. */
int conf_split_address(const char *address, char *ret_host, size_t host_len,
    uint16_t *ret_port);

#endif
