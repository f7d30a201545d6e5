/* SPDX-License-Identifier: MIT */
/* stint worker --celery: takes the Redis, the groups and some defaults from the
 * settings of the Celery application. */
#ifndef STINT_CLI_WORKER_CELERY_H
#define STINT_CLI_WORKER_CELERY_H

#include "worker_child.h"

struct json_t;

/* What the application has said. It owns the texts that celery_ask hands out. */
struct celery {
    struct json_t *answer;
    char max_rss[32];
    int is_launched; /* by `celery worker`, which passes its signals on */
};

/* Loads the application in a process that ends at once, and fills those members
 * of f and o that no flag has set. It always sets o->groups, which the caller
 * frees with words_free(groups). Returns -1 on success, or else the exit status
 * of an error that it has printed. */
int celery_ask(struct celery *celery, struct child_flags *f,
               struct stint_worker_options *o, const char *log_form,
               struct words *groups);
void celery_close(struct celery *celery);

#endif
