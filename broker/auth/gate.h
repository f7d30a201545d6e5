/* SPDX-License-Identifier: MIT */
/* Decides whether a request may come in, by its Host, its Origin, its user and
 * the role that the route needs. A pure function of these values, so that a
 * test can compare it with a table. */
#ifndef STINT_BROKER_GATE_H
#define STINT_BROKER_GATE_H

#include "auth.h"
#include "session.h"

#define GATE_HOSTS_MAX 64

/* What is fixed while the broker runs. */
struct gate {
    const struct auth *auth;         /* borrowed */
    int no_login;                    /* Everybody may do everything. */
    const char *cookie;              /* its name, borrowed */
    char hosts[GATE_HOSTS_MAX][256]; /* names without ports, lower case */
    size_t n_hosts;
    int any_address; /* it listens on all: an address in
                                        numbers is as good as any other, and
                                        no name that could be rebound */
};

/* Of a request; headers are "" if they are not there. */
struct gate_request {
    const char *method;
    const char *host, *origin, *fetch_site; /* Host, Origin, Sec-Fetch-Site */
    const char *authorization, *cookie, *csrf; /* csrf: Stint-CSRF */
    int is_open;                               /* the route is for everybody */
    enum role role;                            /* that the route asks for */
    int is_named_origin;                       /* by --allow-origin */
    const char *proxy_user; /* whom a trusted proxy names; or NULL */
    enum role proxy_role;
    int64_t now_ms; /* since the epoch */
};

struct gate_answer {
    int status;         /* 0: come in */
    const char *detail; /* constant */
    enum role role;
    const char *user;       /* borrowed from auth or the request; "" */
    struct session session; /* Redis has yet to confirm it */
};

void gate_check(const struct gate *g, const struct gate_request *r,
                struct gate_answer *a);
/* Adds a name, with or without a port. -1: too many, or too long. */
int gate_add_host(struct gate *g, const char *name);

#endif
