/* SPDX-License-Identifier: MIT */
/* The certificates that this host trusts. The OpenSSL in a package of pip or
 * npm looks for them where the system that built it keeps them, and another
 * distribution keeps them elsewhere. */
#ifndef STINT_SYSTEM_TRUST_H
#define STINT_SYSTEM_TRUST_H

#include <openssl/ssl.h>

/* Makes `ctx` trust them, or what SSL_CERT_FILE and SSL_CERT_DIR name. Returns
 * 0, or -1 with the reason in OpenSSL's queue of errors. */
int system_trust_load(SSL_CTX *ctx);

/* Returns true if the host has no certificates, as in a slim container
 * image. */
bool system_trust_is_missing(void);

#endif
