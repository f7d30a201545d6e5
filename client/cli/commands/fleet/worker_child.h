/* SPDX-License-Identifier: MIT */
/* Turns the flags of `stint worker` that name an application, such as --python,
 * into the entry "*" of a configuration. */
#ifndef STINT_CLI_WORKER_CHILD_H
#define STINT_CLI_WORKER_CHILD_H

#include "cli.h"

struct json_t;

/* As given. A number that was not given is INT64_MIN. */
struct child_flags {
    struct words python;
    const char *node, *celery;
    /* The worker's own flags, which a Celery application has to know, too. */
    const char *name, *level;
    const struct words *queues;
    int django, preload, reload;
    int64_t attach, processes, threads, max_tasks;
    const char *max_rss;
    struct words set; /* KEY=VALUE */
    int logs_output;  /* --log-output is not given: then it is on */
};
#define CHILD_FLAGS_INIT                                                       \
    {.attach = INT64_MIN,                                                      \
     .processes = INT64_MIN,                                                   \
     .threads = INT64_MIN,                                                     \
     .max_tasks = INT64_MIN}

/* Do the flags name an application? */
int child_flags_are_given(const struct child_flags *f);
/* Returns -1 if they go together, else the exit status of the usage error. */
int child_flags_check(const struct command *c, const struct child_flags *f);
/* Returns 1 if the application's code has to run as another user. */
int child_flags_set_user(const struct child_flags *f);

/* Returns the command that prints what Django's settings say about the worker,
 * as an array. */
struct json_t *child_flags_django(const struct child_flags *f);

/* Returns the command of `python -m stint.celery JOB` as an array. NULL: a name
 * is not UTF-8. */
struct json_t *child_flags_celery(const struct child_flags *f, const char *job);
/* Returns "tasks" with the entry as JSON; free() it. NULL: a name is not
 * UTF-8. */
char *child_flags_write(const struct child_flags *f);

#endif
