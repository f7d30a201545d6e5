/* SPDX-License-Identifier: MIT */
/* TLS 1.2 or newer for a connection of hiredis, of any version. A rediss:// URL
 * never connects without it. The socket must not block. */
#ifndef STINT_CORE_NET_TLS_H
#define STINT_CORE_NET_TLS_H

#include <stint/stint.h>

struct conf;
struct redisContext;
struct tls;

/* Prepares TLS on a connected context; tls_shake follows. conf must outlive the
 * handshake. NULL: *err (INVALID: what a file lacks). */
struct tls *tls_start(struct redisContext *c, const struct conf *conf,
                      struct stint_err *err);
/* Continues the handshake. After TLS_READ or TLS_WRITE call again when the
 * socket is ready for that. -1: *err (AUTH: the server's certificate is refused;
 * UNREACHABLE); close the connection. */
enum tls_step { TLS_DONE, TLS_READ, TLS_WRITE };
int tls_shake(struct tls *t, struct stint_err *err);

/* These take the place of redisBufferRead and redisBufferWrite, and return what
 * those do. They never wait, and never raise SIGPIPE. */
int tls_read(struct tls *t, struct redisContext *c);
int tls_write(struct tls *t, struct redisContext *c, int *done);
/* 1: there is more to read, even if the socket is not readable. t may be NULL. */
int tls_has_more(const struct tls *t);
/* Returns why a read or write failed if it was TLS, else `otherwise`. */
const char *tls_reason(const struct tls *t, const char *otherwise);
/* After redisFree. NULL is fine. */
void tls_free(struct tls *t);

#endif
