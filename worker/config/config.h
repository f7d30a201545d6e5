/* SPDX-License-Identifier: MIT */
/* A worker's configuration, from its file and its options. A worker may have
 * several in its life: see reload.c. */
#ifndef STINT_WORKER_CONFIG_H
#define STINT_WORKER_CONFIG_H

#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "run/executor.h"
#include "standing.h"

struct json_t;

/* One function the worker can run. */
struct task_type {
    char name[STINT_NAME_LEN + 1];
    enum executor_kind runs_on;
    struct program program; /* for EXECUTOR_PROGRAM; its argv is owned */
    /* For EXECUTOR_CHILDREN and EXECUTOR_FORKS. It is one of config.pools. */
    struct child_pool *pool;
    struct function function; /* for a C function, wherever it runs */
    int64_t timeout_ms;       /* 0 means that of the task. */
    /* What its tasks inherit: task/function_options.h. It is owned, or NULL. */
    struct json_t *options;
    struct {
        /* The most tasks in one call, or 0 if it does not collect. */
        int tasks;
        int64_t wait_ms; /* how long the first task waits for more */
    } collect;
    struct run_settings settings;
    enum echo_mode log_output;
    /* The module that defines it, or "" if that is not known. */
    char module[MODULE_BYTES_MAX + 1];
    /* The names of its first positional parameters, with commas, or "". */
    char parameters[PARAMETERS_CAP];
    /* ID/GROUP of the schedule that its cronline asks for, if its process does
     * not synchronize that, or "". */
    char schedule[STINT_ID_LEN + STINT_NAME_LEN + 2];
    /* No later run would repeat the work of a run that has begun. So that run
     * goes on even if Redis has taken the task from us. */
    int is_irreplaceable;
    /* A checksum of that module's file, or 0 if that is not known. */
    int64_t source;
    struct standing standing;
    /* The rest is for decide/rooms.c. */
    int room; /* how many runs can start now, or ROOM_BACK or ROOM_DOWN */
    /* The same for the parts in which the worker stands back. It is less than
     * `room` only while the worker goes on in others. See type_room. */
    int back_room;
    /* How many of these a loaded process can begin at once, or INT_MAX. */
    int ready;
    int may_grow;   /* Some of the room needs a further process. */
    int n_awaiting; /* how many of its ASSIGNED tasks wait only for a process */
    int64_t rest_mono_ms; /* Until then, it has only the room that is ready. */
    int shares;           /* Its runs can share a process. */
    int is_awaited; /* The only process of its pool is being cleared for it. */
    int is_omitted; /* An assign has left it out, so its tasks may wait. */
    int has_marker; /* We have taken a marker of its parked tasks. */
};

struct config {
    /* Each limit that it declares, with its settings as the verb declare_limits
     * takes them. It is owned, or NULL. */
    struct json_t *limits;
    char groups[GROUPS_MAX][STINT_NAME_LEN + 1]; /* as given, with repeats */
    int n_groups;
    int concurrency;
    int casts; /* how many runs of broadcasts it may have besides */
    struct task_type *types; /* owned */
    int n_types;
    /* The entry "*". Without such an entry, its pool is NULL. */
    struct task_type any;
    /* The child of "*" has not named its functions yet. */
    int awaits_functions;
    /* These are owned. Several types may share one. */
    struct child_pool *pools[FUNCTIONS_MAX + 1];
    int n_pools;
    void *modules[FUNCTIONS_MAX]; /* dlopen handles, closed with the config */
    int n_modules;
    struct standings standings;
    /* The rest says what uses the configuration. */
    /* These are borrowed. One that is not needed is NULL. */
    struct executor *executors[EXECUTOR_N];
    /* How many held tasks and assigns use the configuration. At 0, it may be
     * freed. */
    int n_uses;
    struct config *older; /* the next in the worker's list of old ones */
};

void config_init(struct config *c);
/* Reads the file into c. Errors: INVALID (the text names the file and the
 * fault). */
int config_load(struct config *c, const char *path, struct stint_err *err);
/* Adds entries of "tasks" from JSON text. Errors: INVALID, EXISTS, NOMEM. */
int config_add_tasks(struct config *c, const char *json, struct stint_err *err);
/* Adds a function that the child of "*" has, unless an entry names it.
 * `settings` is what the hello says of the function, or NULL. Errors: INVALID,
 * NOMEM. */
int config_add_reported(struct config *c, const char *name,
                        const struct json_t *settings, struct stint_err *err);
int config_add_group(struct config *c, const char *name, struct stint_err *err);
/* Adds a C function. If `o` is NULL, it gets the defaults. Errors: INVALID,
 * EXISTS, NOMEM. */
int config_add_function(struct config *c, const char *name, stint_handler_fn fn,
                        void *arg, const struct stint_function_options *o,
                        struct stint_err *err);
/* Checks that a worker with so many encryption keys can name all the functions
 * in one call to Redis. Errors: INVALID. */
int config_fits_keys(const struct config *c, size_t n_keys,
                     struct stint_err *err);
/* Returns the function of that name, or NULL. */
const struct task_type *config_find(const struct config *c, const char *name,
                                    size_t len);
/* Returns the C function of that name, or NULL. It is a callback of the
 * executors. */
const struct function *config_find_function(const char *name, void *config);
/* Returns the `how` of struct run for the function. */
const void *config_how(const struct task_type *t);
/* Returns how many functions that executor runs. "*" counts as one more. */
int config_count(const struct config *c, enum executor_kind kind);
void config_close(struct config *c);
/* Closes and frees a configuration that was allocated. It accepts NULL. */
void config_free(struct config *c);

/* config_task.c. Fills t, whose name is set, from its entry in "tasks". If t
 * has a C function, the entry need not name one. Errors: INVALID, NOMEM. After
 * an error, config_close frees what t has got. */
int config_read_task(struct config *c, struct task_type *t,
                     const struct json_t *spec, struct stint_err *err);
/* Changes t by what a child's hello says of its function. Ignores unknown keys.
 * Errors: INVALID. */
int config_read_reported(struct task_type *t, const struct json_t *settings,
                         struct stint_err *err);

/* Adds limits, each with an object of its settings. Errors: INVALID, NOMEM. */
int config_add_limits(struct config *c, const struct json_t *limits,
                      struct stint_err *err);

#endif
