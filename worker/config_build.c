/* SPDX-License-Identifier: MIT */
/* Builds a worker's configuration: the file, then the options, which override
 * it, then the registered C functions. */
#include <stdlib.h>

#include "cores.h"
#include "err.h"
#include "stint_worker.h"

/* The default is one slot for each core, up to this. */
#define DEFAULT_SLOTS_MAX 64

/* Returns the default concurrency: one run for each core, or as many as a pool
 * asks for. If the pool of "*" has threads, their number replaces that of the
 * cores. */
static int concurrency_default(const struct config *c)
{
    int cores = cores_count();
    int most = cores > DEFAULT_SLOTS_MAX ? DEFAULT_SLOTS_MAX : cores;
    if (c->any.pool != NULL && c->any.pool->threads > 0)
        most = 1;
    for (int i = 0; i < c->n_pools; i++) {
        const struct child_pool *p = c->pools[i];
        int each = p->concurrency > 0 ? p->concurrency : p->reports;
        int n = each * (p->processes > 0 ? p->processes : 1);
        if (n > most)
            most = n;
    }
    return most > CONCURRENCY_MAX ? CONCURRENCY_MAX : most;
}

/* Decides how many processes a pool keeps, and how many runs each may have. */
static void pool_size(struct child_pool *p, int concurrency)
{
    int cores = cores_count();
    if (p->processes > 0)
        p->n_kept = p->processes;
    else if (p->concurrency > 1 || p->threads > 0)
        p->n_kept = (concurrency + p->concurrency - 1) / p->concurrency;
    else
        p->n_kept = cores < concurrency ? cores : concurrency;
    p->is_elastic = p->reports && p->concurrency == 0;
    if (p->is_elastic)
        p->concurrency = (concurrency + p->n_kept - 1) / p->n_kept;
}

static int options_add(const stint_worker *sw, struct config *c,
                       struct stint_err *err)
{
    if (sw->tasks != NULL && config_add_tasks(c, sw->tasks, err) < 0)
        return -1;
    if (sw->groups != NULL) {
        c->n_groups = 0;
        for (char *const *g = sw->groups; *g != NULL; g++)
            if (config_add_group(c, *g, err) < 0)
                return -1;
    }
    if (c->n_groups == 0 && config_add_group(c, "main", err) < 0)
        return -1;
    if (sw->concurrency > 0)
        c->concurrency = sw->concurrency;
    if (c->concurrency == 0)
        c->concurrency = concurrency_default(c);
    for (int i = 0; i < c->n_pools; i++)
        pool_size(c->pools[i], c->concurrency);
    return 0;
}

/* Adds the C functions in the order in which they were registered. */
static int functions_add(const struct registered *r, struct config *c,
                         struct stint_err *err)
{
    if (r == NULL)
        return 0;
    if (functions_add(r->next, c, err) < 0)
        return -1;
    return config_add_function(c, r->name, r->fn, r->arg, &r->o, err);
}

struct config *config_build(const stint_worker *sw, struct stint_err *err)
{
    struct config *c = malloc(sizeof(*c));
    if (c == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    config_init(c);
    if ((sw->config_path == NULL ||
         config_load(c, sw->config_path, err) == 0) &&
        options_add(sw, c, err) == 0 &&
        functions_add(sw->registered, c, err) == 0)
        return c;
    config_free(c);
    return NULL;
}
