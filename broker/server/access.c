/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* getrandom */
#include "access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "err.h"

/* Wrong passwords. A pair of user and address runs out first, so that it locks
 * out neither others at that address, nor that user elsewhere. */
#define PAIR_PER_S 0.05
#define PAIR_BURST 5
#define EACH_PER_S 0.2
#define EACH_BURST 30

static int access_rates(struct access *a, struct stint_err *err)
{
    uint64_t seed = 0;
    a->rates = calloc(ACCESS_RATES, sizeof(*a->rates));
    if (a->rates == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (getrandom(&seed, sizeof(seed), 0) != (ssize_t)sizeof(seed))
        return err_set(err, STINT_SYSTEM, "no randomness");
    rate_init(&a->rates[RATE_REQUESTS], a->config->requests_per_s,
              a->config->burst, seed);
    rate_init(&a->rates[RATE_PAIR], PAIR_PER_S, PAIR_BURST, seed);
    rate_init(&a->rates[RATE_ADDRESS], EACH_PER_S, EACH_BURST, seed);
    rate_init(&a->rates[RATE_USER], EACH_PER_S, EACH_BURST, seed);
    return 0;
}

static int access_gate(struct access *a, struct stint_err *err)
{
    static const char *const always[] = {"localhost", "127.0.0.1", "[::1]"};
    struct gate *g = &a->gate;
    g->auth = &a->auth;
    g->no_login = a->config->login == LOGIN_NONE;
    /* Browsers take these prefixes over TLS only, and __Host- for "/" only. */
    g->cookie = a->tls == NULL          ? "stint_session"
                : *a->config->base_path ? "__Secure-stint_session"
                                        : "__Host-stint_session";
    for (size_t i = 0; i < sizeof(always) / sizeof(*always); i++)
        (void)gate_add_host(g, always[i]); /* the first ones fit */
    for (size_t i = 0; i < a->config->hosts.n; i++)
        if (gate_add_host(g, a->config->hosts.at[i]) < 0)
            return err_set(err, STINT_INVALID, "no name of a host: %.100s",
                           a->config->hosts.at[i]);
    return 0;
}

static int access_load(struct access *a, struct stint_err *err)
{
    const struct broker_config *s = a->config;
    return s->login == LOGIN_OWN_TOKEN
               ? own_token_load(&a->auth, a->own_token_path, err)
               : auth_load(&a->auth, s->users_path, s->tokens_path, err);
}

int access_open(struct access *a, const struct broker_config *s,
                struct event_base *base, struct stint_err *err)
{
    *a = (struct access){.config = s};
    if (access_load(a, err) < 0)
        return -1;
    if (s->certificate_path != NULL) {
        a->tls = https_new(s->certificate_path, s->key_path, err);
        if (a->tls == NULL)
            return -1;
    }
    if (s->users_path != NULL) {
        a->verify = verify_start(base, err);
        if (a->verify == NULL)
            return -1;
    }
    return access_rates(a, err) < 0 ? -1 : access_gate(a, err);
}

int access_listens(struct access *a, const char *host, int is_loopback,
                   int is_any, struct stint_err *err)
{
    if (!is_loopback && a->gate.no_login)
        return err_set(err, STINT_INVALID,
                       "listen: %.60s is not loopback: with --no-login, "
                       "everybody who reaches it could do everything",
                       host);
    a->gate.any_address |= is_any;
    if (!is_any && gate_add_host(&a->gate, host) < 0)
        return err_set(err, STINT_INVALID, "too many names of hosts");
    return 0;
}

/* A browser sends a host's cookies to all its ports. Brokers with their own
 * token often run side by side, and must not replace each other's cookie. */
void access_has_port(struct access *a, int port)
{
    if (a->config->login != LOGIN_OWN_TOKEN || *a->own_cookie != '\0')
        return;
    snprintf(a->own_cookie, sizeof(a->own_cookie), "%s_%d", a->gate.cookie,
             port);
    a->gate.cookie = a->own_cookie;
}

int access_reload(struct access *a, struct stint_err *err)
{
    const struct broker_config *s = a->config;
    struct https *tls = NULL;
    if (s->certificate_path != NULL) {
        tls = https_new(s->certificate_path, s->key_path, err);
        if (tls == NULL)
            return -1;
    }
    if (access_load(a, err) < 0) {
        https_free(tls);
        return -1;
    }
    https_free(a->tls);
    a->tls = tls;
    return 0;
}

void access_close(struct access *a)
{
    verify_stop(a->verify);
    auth_close(&a->auth);
    https_free(a->tls);
    free(a->rates);
}
