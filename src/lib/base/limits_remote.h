/*
 * limits_remote.h: limits of gov with a URL.  gov(1) lists them for users.
 */
#ifndef BASE_LIMITS_REMOTE_H
#define BASE_LIMITS_REMOTE_H

#define LIMIT_REMOTE_URLS 16
#define LIMIT_REMOTE_TOKEN 512
/* Bytes of one reply, or of the unread lines of a watch. */
#define LIMIT_REMOTE_REPLY (64u << 20)
/* Time to connect, including the TLS handshake. */
#define LIMIT_REMOTE_CONNECT_S 5
/* The same in a second round, if a name lookup used up that time: glibc waits 5 s for each silent
 * name server.  Below LIMIT_CTL_ANSWER_S. */
#define LIMIT_REMOTE_SLOW_CONNECT_S 18
/* Silence after which a watch moves to the next URL: three missed progress lines. */
#define LIMIT_REMOTE_WATCH_S 15
/* Silence during a request that may take long.  govfs-web itself gives up after 60 s. */
#define LIMIT_REMOTE_PATIENT_S 65

#endif
