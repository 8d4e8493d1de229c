/*
 * libgit2.c: keeps the network transports of libgit2 1.5 out of the programs.
 *
 * govfs only compares and merges buffers, but libgit2's objects refer to each other.  These
 * definitions replace those that need Mbed TLS, libssh2 or GSSAPI.
 */
#include "config.h"

#include <stdbool.h>
#include <stdlib.h>

/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define SKIPPED(name) int name(void); int name(void) { return 0; }
#define UNREACHABLE(name) void name(void); void name(void) { abort(); }
/* NOLINTEND(bugprone-macro-parentheses) */

bool git_http__expect_continue, git_smart__ofs_delta_enabled;

SKIPPED(git_mbedtls_stream_global_init)
SKIPPED(git_transport_ssh_global_init)
UNREACHABLE(git_mbedtls__set_cert_location)
UNREACHABLE(git_transport_new)

/* Object IDs use the built-in SHA-1. */
SKIPPED(git_hash_sha256_global_init)
UNREACHABLE(git_hash_sha256_ctx_init)
UNREACHABLE(git_hash_sha256_ctx_cleanup)
UNREACHABLE(git_hash_sha256_init)
UNREACHABLE(git_hash_sha256_update)
UNREACHABLE(git_hash_sha256_final)
