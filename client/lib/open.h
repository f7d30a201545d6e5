/* SPDX-License-Identifier: MIT */
#ifndef STINT_LIB_OPEN_H
#define STINT_LIB_OPEN_H

#include "handle/client.h"
#include "redis/url/conf.h"

/* What the options say, with their defaults. */
struct client_settings {
    struct conf conf;
    const char *name_space; /* borrowed from the options or conf, or
                               constant */
    int64_t timeout_ms;     /* of a call with its retries */
    int64_t deadline_ms;    /* of one reply */
};
/* `o` may be NULL. May wait for the embedded Redis. Ignores the spool. */
int client_settings(struct client_settings *to, const struct stint_options *o,
                    struct stint_err *err);

#endif
