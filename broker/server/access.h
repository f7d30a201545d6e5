/* SPDX-License-Identifier: MIT */
/* Users, tokens, host names and the certificate: who may use the broker. Read
 * at its start and again at SIGHUP. */
#ifndef STINT_BROKER_ACCESS_H
#define STINT_BROKER_ACCESS_H

#include "auth/gate.h"
#include "auth/own_token.h"
#include "auth/rate.h"
#include "auth/verify.h"
#include "broker_config.h"
#include "http/https.h"

struct event_base;

struct access {
    const struct broker_config *config; /* borrowed */
    struct auth auth;
    char own_token_path[HOME_PATH_CAP]; /* with LOGIN_OWN_TOKEN */
    char own_cookie[48];                /* the same */
    struct gate gate;
    struct rate *rates;    /* owned, ACCESS_RATES of them */
    struct verify *verify; /* NULL: there are no users */
    struct https *tls;     /* NULL: none is spoken */
};

/* Requests; wrong passwords for a user from an address, and of each alone. */
enum { RATE_REQUESTS, RATE_PAIR, RATE_ADDRESS, RATE_USER, ACCESS_RATES };

/* Addresses to listen on must be added by access_listens before. Errors:
 * INVALID, NOMEM, SYSTEM. access_close in any case. */
int access_open(struct access *a, const struct broker_config *s,
                struct event_base *base, struct stint_err *err);
/* Tells that the broker will listen on this address. Call it after access_open.
 * Errors: INVALID, the address is not loopback and nobody has to log in. */
int access_listens(struct access *a, const char *host, int is_loopback,
                   int is_any, struct stint_err *err);
/* Tells that the broker listens on this port. */
void access_has_port(struct access *a, int port);
/* Reads users, tokens and certificate again. On an error the old ones stay. */
int access_reload(struct access *a, struct stint_err *err);
void access_close(struct access *a);

#endif
