/* SPDX-License-Identifier: MIT */
/* Which server a TLS connection accepts, and which certificate it shows itself.
 * Files are read at each connect, so they can be renewed without a restart. */
#ifndef STINT_CORE_TLS_TRUST_H
#define STINT_CORE_TLS_TRUST_H

#include <openssl/ssl.h>
#include <stint/stint.h>

#include "redis/url/conf.h"

/* What happens in one handshake. It must outlive the SSL object. */
struct tls_trust {
    const struct conf *conf;
    char seen[CONF_FINGERPRINT_LEN + 1]; /* the server's, in hex */
    int is_asked; /* the server wants a certificate, and we have none */
};

/* Returns an SSL object that judges the server as trust->conf says. The caller
 * frees it. NULL: *err (INVALID: what a file lacks; NOMEM). */
SSL *tls_trust_open(struct tls_trust *trust, struct stint_err *err);
/* After a failed handshake: -1 and *err (AUTH) if we refused the server's
 * certificate, else 0. */
int tls_trust_refusal(const struct tls_trust *trust, const SSL *ssl,
                      struct stint_err *err);

#endif
