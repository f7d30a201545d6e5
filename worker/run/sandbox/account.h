/* SPDX-License-Identifier: MIT */
/* The user that a child runs as. Names are looked up when the configuration is
 * loaded. */
#ifndef STINT_WORKER_ACCOUNT_H
#define STINT_WORKER_ACCOUNT_H

#include <stint/stint.h>
#include <sys/types.h>

struct json_t;

struct account {
    char *text; /* "user NAME"; NULL: our user, and all below is unset */
    uid_t uid;
    gid_t gid;
    gid_t *groups; /* supplementary */
    int n_groups;
    char **env; /* HOME=, USER= and LOGNAME=; NULL-terminated */
};

/* Reads "user" or "user:group", names or numbers. INVALID: there is no such
 * user, or it is not ours and we are not root. */
int account_read(struct account *a, const struct json_t *value,
                 struct stint_err *err);
void account_close(struct account *a);

/* Changes the user of the calling thread, the only one of a new child.
 * Async-signal-safe. -1 with errno. */
int account_apply(const struct account *a);

#endif
