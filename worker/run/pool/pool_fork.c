/* SPDX-License-Identifier: MIT */
/* With "preload" one process, the template, loads the tasks and runs none. The
 * others are its forks, which become children of the worker: so they are
 * watched, killed and replaced as any other. The template is asked for one fork
 * at a time. */
#include <jansson.h>

#include "pools.h"
#include "text/log.h"
#include "time/clock.h"

#define FORK_MS 30000 /* how long the template may take to answer */

static void template_ask(struct pool *pool, struct entry *p)
{
    if (resident_ask(&p->resident, &pool->template->resident) < 0) {
        entry_fail_start(p);
        return;
    }
    pool->forking = p;
    entry_set_due(pool->template, clock_mono_ms() + FORK_MS);
}

void template_feed(struct pool *pool)
{
    struct entry *template = pool->template;
    if (template == NULL)
        return;
    for (struct entry *p = pool->entries; p < template; p++) {
        if (p->state != ENTRY_FORKING || p == pool->forking)
            continue;
        if (!pool_is_needed(pool))
            p->state = ENTRY_EMPTY;
        else if (entry_is_unused(template))
            entry_start(template);
        else if (template->state == ENTRY_TEMPLATE && pool->forking == NULL)
            template_ask(pool, p);
    }
    if (!pool_is_needed(pool) && template->state == ENTRY_TEMPLATE &&
        pool->forking == NULL)
        entry_dismiss(template);
}

static void refusal_log(const struct log *log, const char *connections,
                        double n_threads)
{
    if (n_threads > 0 && n_threads < INT32_MAX)
        log_warn(log, log_event("preload"),
                 log_n("threads", (int64_t)n_threads),
                 log_text("text", "the import leaves native threads, without "
                                  "which forks may hang. So each process "
                                  "imports the modules itself. To fork, load "
                                  "models in an on_start hook"));
    else
        log_warn(log, log_event("preload"),
                 log_text("connections", connections),
                 log_text("text", "the import leaves connections open, which "
                                  "forks would share. So each process imports "
                                  "the modules itself. To fork, open them in "
                                  "an on_start hook"));
}

/* Starts the processes as without "preload", from now on. */
static void template_give_up(struct pool *pool)
{
    pool->must_not_fork = 1;
    entry_dismiss(pool->template);
    for (struct entry *p = pool->entries; p < pool->template; p++)
        if (p->state == ENTRY_FORKING)
            entry_start(p);
}

void template_on_hello(struct pool *pool, const json_t *frame)
{
    const char *connections =
        json_string_value(json_object_get(frame, "connections"));
    if (connections != NULL) {
        refusal_log(pool->pools->o.log, connections,
                    json_number_value(json_object_get(frame, "threads")));
        template_give_up(pool);
        return;
    }
    entry_enter(pool->template, ENTRY_TEMPLATE, INT64_MAX);
    template_feed(pool);
}

void template_on_forked(struct pool *pool, const json_t *frame)
{
    struct entry *p = pool->forking, *template = pool->template;
    const char *why = json_string_value(json_object_get(frame, "error"));
    double pid = json_number_value(json_object_get(frame, "pid"));
    if (p == NULL) {
        resident_break(&template->resident, "it forks unasked");
        return;
    }
    pool->forking = NULL;
    template->n_failures = 0;
    if (template->state == ENTRY_TEMPLATE)
        template->due_ms = INT64_MAX;
    if (resident_adopt(&p->resident, &template->resident,
                       pid > 0 && pid < INT32_MAX ? (pid_t)pid : 0,
                       why != NULL ? why : "the process is not its fork") < 0)
        entry_fail_start(p);
    else
        entry_await_hello(p);
    template_feed(pool);
}

void template_forget_ask(struct pool *pool)
{
    if (pool->forking != NULL)
        (void)resident_adopt(&pool->forking->resident,
                             &pool->template->resident, 0, "no answer");
    pool->forking = NULL;
}
