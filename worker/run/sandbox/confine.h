/* SPDX-License-Identifier: MIT */
/* What a child process may do and use: reads these keys of "tasks", and applies
 * them in the child before it runs the program. All zero: the default. */
#ifndef STINT_WORKER_CONFINE_H
#define STINT_WORKER_CONFINE_H

#include <stint/stint.h>
#include <sys/types.h>

#include "account.h"
#include "cgroup.h"

struct json_t;

enum confine_limit {
    CONFINE_MEMORY,
    CONFINE_CPU,
    CONFINE_FILES,
    CONFINE_CORE,
    CONFINE_PROCESSES,
    N_CONFINE_LIMITS
};

struct confine {
    struct account user;
    int nice;            /* added to ours, -20 to 19 */
    unsigned limits_set; /* a bit for each of limits */
    uint64_t limits[N_CONFINE_LIMITS];
    char *cwd; /* "cwd PATH"; NULL: ours */
    int has_umask;
    mode_t umask;
    int may_gain_privs; /* 0: PR_SET_NO_NEW_PRIVS */
    char **env_allow;   /* "NAME", "PREFIX*"; NULL: all */
    char **env_set;     /* "NAME=value"; NULL: none */
    enum { QUEUE_BY_USER, QUEUE_YES, QUEUE_NO } may_queue;
    char *access; /* "STINT_URL=…", see grant.h; NULL: none */
    char *keys;   /* "STINT_KEY_FILE=…", which goes with it; NULL: none */
    struct cgroup_limits cgroup;
};

/* Reads one key:
 *
 *     "user": "name" or "user:group", names or numbers; needs root. With the
 *             user's supplementary groups, HOME, USER and LOGNAME
 *     "nice": -20 to 19, added
 *     "rlimits": {"memory": bytes of address space, "cpu": seconds,
 *             "files": n, "core": bytes, "processes": n of that user}
 *     "cwd": absolute path
 *     "umask": "0027"
 *     "env": ["PATH", "LC_*"], the variables inherited; absent: all
 *     "setenv": {"NAME": "value"}
 *     "may_queue": whether clients in it reach the worker's Redis; absent: if
 *             it runs as the worker's user
 *     "no_new_privs": false lets set-user-ID programs (sudo) work, which our
 *             signals do not reach; absent: true
 *     "cgroup": {"memory": bytes, "cpu": cores, "pids": n, "required": bool}
 *
 * Bytes are a number, or text with K, M, G or T (powers of 1,024). Returns 1;
 * 0: it is another key; -1: INVALID or NOMEM, the text names the key. */
int confine_read(struct confine *c, const char *key, const struct json_t *value,
                 struct stint_err *err);
void confine_close(struct confine *c);

/* In the child: applies all but the environment and the cgroup.
 * Async-signal-safe. -1 with errno: *step is what failed (borrowed). */
int confine_apply(const struct confine *c, const char **step);

/* The PATH to look a program up in: that of setenv, or ours. */
const char *confine_path(const struct confine *c);

/* Does it run as another user than the worker? */
int confine_is_strange(const struct confine *c);

/* Writes the environment of a run to `to`: what it may inherit, then the user's
 * variables, its access to Redis, and what setenv says; the later of two with
 * the same name. Paths of the worker's secrets go only to runs of the worker's
 * user that may queue. All entries are borrowed. Returns how many; no NULL
 * follows. */
size_t confine_env(const struct confine *c, char *const *inherited, char **to);
/* The most entries that confine_env writes. */
size_t confine_env_max(const struct confine *c, char *const *inherited);
/* Does setenv have the variable? */
int confine_sets(const struct confine *c, const char *name);

#endif
