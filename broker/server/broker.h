/* SPDX-License-Identifier: MIT */
/* Runs the HTTP server of `stint broker`. */
#ifndef STINT_BROKER_BROKER_H
#define STINT_BROKER_BROKER_H

#include <stddef.h>
#include <stint/stint.h>

struct broker_list {
    const char *const *at;
    size_t n;
};

struct broker_options {
    const char *url; /* as in stint_options */
    const char *name_space;
    /* A file of JSON, or NULL. The options below override it. */
    const char *config_path;
    /* Addresses such as "[::1]:0". If there are none, the broker uses those of
     * the file, or else the default. */
    struct broker_list listen;
    const char *users_path;
    const char *tokens_path;
    int no_login;
    const char *certificate_path;
    const char *key_path;
    const char *base_path, *user_header, *groups_header;
    /* These are added to the lists of the file. */
    struct broker_list hosts, hide, origins, proxies, proxy_roles;
    stint_log_fn log; /* NULL for no log */
    void *log_arg;
    /* This is called with each URL that it listens on, such as
     * "http://127.0.0.1:7420". If the broker has made its own token, `login`
     * is the secret that follows the URL in an address that logs in. Otherwise
     * it is "". */
    void (*listening)(const char *url, const char *login);
};

/* Serves until SIGTERM or SIGINT. SIGHUP reads users and tokens again. The
 * broker starts even if Redis is away. Errors: INVALID (the configuration is
 * wrong, or it would listen beyond loopback without authentication), SYSTEM (it
 * cannot listen), NOMEM. */
int broker_run(const struct broker_options *o, struct stint_err *err);

#endif
