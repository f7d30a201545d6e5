/* SPDX-License-Identifier: MIT */
/* What the broker is told to do: options of the command line, and a JSON file
 * behind them. An unknown key is an error.
 *
 *     {"listen": ["0.0.0.0:7420"], "allowed_hosts": ["stint.example.org"],
 *      "users_file": "…", "token_file": "…",
 *      "tls": {"certificate": "…", "key": "…"}, "hide": ["password"],
 *      "limits": {"requests_per_s": 200, "burst": 400}, "webhooks": …} */
#ifndef STINT_BROKER_CONFIG_H
#define STINT_BROKER_CONFIG_H

#include <jansson.h>

#include "broker.h" /* struct broker_options, and no function */

#define CONFIG_WORDS_MAX 64
#define CONFIG_BASE_LEN  100

struct config_words {
    const char *at[CONFIG_WORDS_MAX];
    size_t n;
};

/* Who gets in: the users and tokens that the configuration names, or those of
 * a proxy; whoever has the broker's own token; everybody. */
enum login_kind { LOGIN_USERS, LOGIN_OWN_TOKEN, LOGIN_NONE };

/* Strings are borrowed from the options and from `root`. */
struct broker_config {
    json_t *root; /* the file; owned, NULL: none */
    enum login_kind login;
    struct config_words listen, hosts, hide, origins, proxies, proxy_roles;
    const char *user_header, *groups_header; /* of a proxy; NULL: none */
    const char *base_given;
    char base_path[CONFIG_BASE_LEN + 1]; /* "/stint", or "" */
    const char *users_path, *tokens_path, *certificate_path, *key_path;
    double requests_per_s, burst; /* of an address that is not loopback; burst
                                     0: no limit */
    const json_t *webhooks;       /* NULL: none */
};

/* Errors: INVALID, NOMEM. broker_config_close in any case. */
int broker_config_read(struct broker_config *s, const struct broker_options *o,
                       struct stint_err *err);
void broker_config_close(struct broker_config *s);

#endif
