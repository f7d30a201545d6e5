/* SPDX-License-Identifier: MIT */
/* A worker's configuration, by its file and options. A worker may have several
 * in its life, see reload.c. */
#ifndef STINT_WORKER_CONFIG_H
#define STINT_WORKER_CONFIG_H

#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "run/executor.h"

struct json_t;

/* One function the worker can run. */
struct task_type {
    char name[STINT_NAME_LEN + 1];
    enum executor_kind runs_on;
    struct program program;   /* EXECUTOR_PROGRAM; argv owned */
    struct child_pool *pool;  /* EXECUTOR_CHILDREN, EXECUTOR_FORKS; in
                                 config.pools */
    struct function function; /* of C functions, wherever they run */
    int64_t timeout_ms;       /* 0: the task's own */
    struct {
        int tasks;       /* in one call, at most; 0: it does not collect */
        int64_t wait_ms; /* for more, from the first one on */
    } collect;
    struct run_settings settings;
    enum echo_mode log_output;
    char module[MODULE_BYTES_MAX + 1]; /* that defines it; "": not known */
    int is_irreplaceable; /* no later run repeats the work of one that began */
    int64_t source;       /* a checksum of that module's file; 0: not known */
    /* -- decide/rooms.c -- */
    int room;       /* runs that can start now; or ROOM_DOWN */
    int is_omitted; /* an assign has left it out: its tasks may wait */
};

struct config {
    char groups[GROUPS_MAX][STINT_NAME_LEN + 1]; /* as given, with repeats */
    int n_groups;
    int concurrency;
    int casts;               /* runs of broadcasts beside those */
    struct task_type *types; /* owned */
    int n_types;
    struct task_type any; /* the entry "*"; without one its pool is NULL */
    int awaits_functions; /* its child has not named them yet */
    struct child_pool *pools[FUNCTIONS_MAX + 1]; /* owned; types share them */
    int n_pools;
    void *modules[FUNCTIONS_MAX]; /* dlopen handles, closed with the config */
    int n_modules;
    /* -- what uses it -- */
    struct executor *executors[EXECUTOR_N]; /* borrowed; NULL: not needed */
    int n_uses;           /* tasks in hand and assigns under way: at 0 it may
                              be freed */
    struct config *older; /* the next in the worker's list of old ones */
};

void config_init(struct config *c);
/* Reads the file into c. Errors: INVALID (the text names the file and the
 * fault). */
int config_load(struct config *c, const char *path, struct stint_err *err);
/* Adds entries of "tasks" from JSON text. Errors: INVALID, EXISTS, NOMEM. */
int config_add_tasks(struct config *c, const char *json, struct stint_err *err);
/* Adds a function that the child of "*" has, unless an entry names it. settings:
 * what its hello says of the function, or NULL. Errors: INVALID, NOMEM. */
int config_add_reported(struct config *c, const char *name,
                        const struct json_t *settings, struct stint_err *err);
int config_add_group(struct config *c, const char *name, struct stint_err *err);
/* Adds a C function. `o` NULL: all defaults. Errors: INVALID, EXISTS, NOMEM. */
int config_add_function(struct config *c, const char *name, stint_handler_fn fn,
                        void *arg, const struct stint_function_options *o,
                        struct stint_err *err);
/* Checks that a worker with so many encryption keys can name all the functions
 * in one call to Redis. Errors: INVALID. */
int config_fits_keys(const struct config *c, size_t n_keys,
                     struct stint_err *err);
/* The function of that name; NULL: there is none. */
const struct task_type *config_find(const struct config *c, const char *name,
                                    size_t len);
/* The C function of that name; NULL: there is none. For executors. */
const struct function *config_find_function(const char *name, void *config);
/* How the executor runs it: `how` of struct run. */
const void *config_how(const struct task_type *t);
/* How many functions run there; "*" counts as one more. */
int config_count(const struct config *c, enum executor_kind kind);
void config_close(struct config *c);
/* Of one that was allocated; NULL: does nothing. */
void config_free(struct config *c);

/* config_task.c. Fills t, whose name is set, from its entry in "tasks". If t
 * has a C function, the entry need not name one. Errors: INVALID, NOMEM; then
 * config_close frees what t has got. */
int config_read_task(struct config *c, struct task_type *t,
                     const struct json_t *spec, struct stint_err *err);
/* Changes t by what a child's hello says of its function. Ignores unknown keys.
 * Errors: INVALID. */
int config_read_reported(struct task_type *t, const struct json_t *settings,
                         struct stint_err *err);

#endif
