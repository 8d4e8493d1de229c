/*
 * limits_nacos.h: limits of the Nacos gateway.  govfs-nacos(7) lists them for users.
 */
#ifndef NACOS_LIMITS_NACOS_H
#define NACOS_LIMITS_NACOS_H

/* An encoded request or response.  The Java client accepts no larger gRPC message. */
#define LIMIT_NACOS_MESSAGE (10u << 20)
/* Configurations and services that one connection or long poll listens to. */
#define LIMIT_NACOS_WATCHES 10000
/* The instances in one batch.  registration/nacos_file.h has the limits of one instance. */
#define LIMIT_NACOS_BATCH 4096
/* Any text in a request except content, metadata and the list of a long poll. */
#define LIMIT_NACOS_TEXT 1024
#define LIMIT_NACOS_POLL_MS 120000
/* A gRPC client loses its instances after this much silence. */
#define LIMIT_NACOS_SILENCE_S 20
/* Its instances outlive their gateway by this long.  The Rust client needs 10 s to move. */
#define LIMIT_NACOS_SESSION_S 30
/* An update outlives its instance by this long, as in Nacos. */
#define LIMIT_NACOS_UPDATE_S 60

#endif
