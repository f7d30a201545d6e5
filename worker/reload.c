/* SPDX-License-Identifier: MIT */
/* Gives a running worker another configuration. All that can fail is done
 * first, on the new configuration alone. Then that replaces the old one in one
 * step. With an entry "*", that step waits until a child has named its
 * functions.
 *
 * The old configuration stays while held tasks and assigns under way use it
 * (config.n_uses). All configurations share the executors of programs and
 * threads. Resident processes belong to one configuration, and exit when they
 * have no run left. C functions in processes are forks of the worker as it was
 * at its start, so they stay with the first configuration. */
#define _GNU_SOURCE /* O_PATH */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "stint_worker.h"
#include "time/clock.h"

/* ---- The directory ------------------------------------------------------- */

int directory_enter(const stint_worker *sw, struct stint_err *err)
{
    if (sw->directory == NULL || chdir(sw->directory) == 0)
        return 0;
    return err_set(err, STINT_INVALID, "directory: %.120s: %s", sw->directory,
                   strerror(errno));
}

/* After a refused reload, this goes back to the old directory. New processes
 * must load the same code as the running ones. */
static void directory_settle(stint_worker *sw, int goes_back)
{
    if (sw->old_directory_fd < 0)
        return;
    if (goes_back && fchdir(sw->old_directory_fd) < 0)
        log_warn(&sw->log, log_event("reload"),
                 log_text("error", strerror(errno)),
                 log_text("text", "cannot go back to the old directory"));
    close(sw->old_directory_fd);
    sw->old_directory_fd = -1;
}

/* ---- What can fail ------------------------------------------------------- */

static const struct task_type *type_find(const struct config *c,
                                         const char *name)
{
    return config_find(c, name, strlen(name));
}

/* C functions that run in processes must be the same as at the worker's
 * start. */
static int forks_adopt(const stint_worker *sw, struct config *c,
                       struct stint_err *err)
{
    for (int i = 0; i < c->n_types; i++) {
        struct task_type *t = &c->types[i];
        if (t->runs_on != EXECUTOR_FORKS)
            continue;
        const struct task_type *old =
            sw->first != NULL ? type_find(sw->first, t->name) : NULL;
        if (old == NULL || old->runs_on != EXECUTOR_FORKS ||
            old->function.fn != t->function.fn ||
            old->function.arg != t->function.arg ||
            strcmp(old->pool->settings, t->pool->settings) != 0)
            return err_set(err, STINT_INVALID,
                           "tasks: %.128s: to add or to "
                           "change a C function in a process needs a restart",
                           t->name);
        t->pool = old->pool;
    }
    return 0;
}

/* Makes new resident processes and missing threads, and shares the rest. */
static int executors_make(stint_worker *sw, struct config *c,
                          struct stint_err *err)
{
    const struct config *old = sw->config;
    memcpy(c->executors, old->executors, sizeof(c->executors));
    c->executors[EXECUTOR_CHILDREN] = NULL;
    for (int i = 0; i < EXECUTOR_N; i++) {
        if (c->executors[i] != NULL || config_count(c, i) == 0)
            continue;
        c->executors[i] = executor_make(sw, c, i, err);
        if (c->executors[i] == NULL)
            return -1;
    }
    return c->executors[EXECUTOR_THREAD] == NULL
               ? 0
               : thread_executor_grow(c->executors[EXECUTOR_THREAD],
                                      c->concurrency, err);
}

/* Closes the executors of a refused configuration. A new executor of programs
 * or threads goes to the old configuration, which had none. */
static void executors_undo(stint_worker *sw, struct config *c)
{
    struct executor *e = c->executors[EXECUTOR_CHILDREN];
    if (e != NULL)
        e->ops->close(e);
    c->executors[EXECUTOR_CHILDREN] = NULL;
    for (int i = 0; i < EXECUTOR_N; i++)
        if (sw->config->executors[i] == NULL)
            sw->config->executors[i] = c->executors[i];
}

static struct config *config_make(stint_worker *sw, struct stint_err *err)
{
    if (sw->config_path == NULL && sw->tasks == NULL) {
        err_set(err, STINT_INVALID, "there is no configuration file");
        return NULL;
    }
    if (executors_are_attached(sw)) {
        err_set(err, STINT_INVALID,
                "its tasks are those of a running application");
        return NULL;
    }
    if (sw->directory != NULL)
        sw->old_directory_fd = open(".", O_PATH | O_CLOEXEC);
    struct config *c =
        directory_enter(sw, err) == 0 ? config_build(sw, err) : NULL;
    if (c == NULL)
        return NULL;
    int rc = c->n_types > 0 || c->awaits_functions
                 ? 0
                 : err_set(err, STINT_INVALID, "there are no functions in it");
    if (rc == 0)
        rc = config_fits_keys(c, sw->w.keys.n, err);
    if (rc == 0)
        rc = groups_fit(&sw->w, c, err);
    if (rc == 0)
        files_reserve(sw, c);
    if (rc == 0)
        rc = executors_grant(sw, c, err);
    if (rc == 0)
        rc = forks_adopt(sw, c, err);
    if (rc == 0) {
        rc = executors_make(sw, c, err);
        if (rc < 0)
            executors_undo(sw, c);
    }
    if (rc == 0)
        return c;
    config_free(c);
    return NULL;
}

/* ---- The step ------------------------------------------------------------ */

static void hello_groups(const stint_worker *sw, int first)
{
    for (int i = first; sw->hello_fd >= 0 && i < sw->w.groups.n; i++)
        dprintf(sw->hello_fd, "G %s\n", sw->w.groups.at[i].name);
}

/* Releases prefetched tasks whose function is gone. */
static void prefetched_release(struct worker *w)
{
    for (struct held *h = w->held.in[HELD_ASSIGNED].first, *next; h; h = next) {
        next = h->next;
        if (type_find(w->config, h->run.function) == NULL)
            held_move(&w->held, h, HELD_DONE);
    }
}

/* Has offers, waits and the fleet name the present groups and functions. */
static void config_follow(stint_worker *sw)
{
    struct worker *w = &sw->w;
    struct stint_err err = {0};
    int n_groups = w->groups.n;
    if (groups_follow(w, &err) < 0) {
        log_error(&sw->log, log_event("wait"), log_text("error", err.text),
                  log_text("text", "the worker ends"));
        w->stop.n_asked = 1;
    }
    hello_groups(sw, n_groups);
    w->fleet.due_mono_ms = 0; /* Publish the change at once. */
    w->namesakes.due_mono_ms = 0;
    if (w->redis.is_connected)
        announce_ready(sw);
}

static void config_replace(stint_worker *sw, struct config *c)
{
    struct worker *w = &sw->w;
    struct config *old = sw->config;
    stand_back_forget(w);
    old->older = sw->older;
    sw->older = old;
    w->config = sw->config = c;
    if (old->executors[EXECUTOR_CHILDREN] != NULL)
        children_executor_retire(old->executors[EXECUTOR_CHILDREN]);
    prefetched_release(w);
    config_follow(sw);
    log_info(&sw->log, log_event("reload"), log_text("config", sw->config_path),
             log_n("groups", c->n_groups), log_n("concurrency", c->concurrency),
             log_n("functions", c->n_types));
    if (strchr(w->name, '+') != NULL)
        log_warn(&sw->log, log_event("release"),
                 log_text("text", "runs and errors still count for the old "
                                  "release; restart the worker to change it"));
}

static void next_drop(stint_worker *sw)
{
    if (sw->next != NULL)
        executors_undo(sw, sw->next);
    config_free(sw->next);
    sw->next = NULL;
    directory_settle(sw, 1);
}

/* Takes the next configuration, or refuses it with an error. */
static void reload_end(stint_worker *sw, const struct stint_err *err)
{
    if (err == NULL) {
        config_replace(sw, sw->next);
        sw->next = NULL;
        directory_settle(sw, 0);
    } else {
        log_error(&sw->log, log_event("reload"),
                  log_text("config", sw->config_path),
                  log_text("error", err->text),
                  log_text("text", "refused: the old configuration goes on"));
        next_drop(sw);
    }
    announce_reload(sw, 1);
}

void reload_now(stint_worker *sw)
{
    struct stint_err err = {0};
    if (sw->w.stop.n_asked > 0)
        return;
    announce_reload(sw, 0);
    next_drop(sw);
    sw->next = config_make(sw, &err);
    sw->w.reload_mono_ms = clock_mono_ms();
    if (sw->next == NULL)
        reload_end(sw, &err);
    else if (!sw->next->awaits_functions)
        reload_end(sw, NULL);
}

/* Has the application repeat what it declares at its start, such as its
 * schedules. The worker starts new processes for that, or asks an attached one.
 * This is needed after Redis has lost its data, and after the last worker that
 * declared newer schedules has ended. */
static void declarations_repeat(stint_worker *sw)
{
    struct executor *children = sw->config->executors[EXECUTOR_CHILDREN];
    sw->w.fleet.must_declare = 0;
    if (children != NULL && executors_are_attached(sw))
        children_executor_declare(children);
    else if (children != NULL)
        reload_now(sw);
}

/* ---- The functions of "*" ------------------------------------------------ */

/* A worker that cannot load its tasks at the start ends, unless it watches
 * their files. */
static void functions_tick(stint_worker *sw)
{
    struct config *c = sw->config;
    struct stint_err err = {0};
    int rc = discover_read(sw, c, &err);
    if (rc > 0) {
        config_follow(sw);
        log_info(&sw->log, log_event("child"), log_n("functions", c->n_types));
    } else if (rc < 0 && c->awaits_functions && sw->watch == NULL) {
        sw->unloaded = err;
        sw->w.stop.n_asked = 1;
    } else if (rc < 0) {
        log_error(&sw->log, log_event("child"), log_text("error", err.text));
    }
}

static void next_tick(stint_worker *sw)
{
    struct stint_err err = {0};
    int rc = discover_read(sw, sw->next, &err);
    if (rc > 0 && groups_fit(&sw->w, sw->next, &err) < 0)
        rc = -1; /* groups got more parts meanwhile */
    if (rc != 0)
        reload_end(sw, rc < 0 ? &err : NULL);
}

int64_t reload_tick(stint_worker *sw, int64_t now_ms)
{
    const struct executor *e = sw->config->executors[EXECUTOR_CHILDREN];
    if (e != NULL && children_executor_is_deserted(e)) {
        if (!sw->w.stop.is_deserted)
            trouble_note_desertion(&sw->w);
        sw->w.stop.is_deserted = 1;
        sw->w.stop.n_asked = 2;
    }
    if (sw->w.stop.n_asked > 0) {
        next_drop(sw);
        return INT64_MAX;
    }
    if (sources_have_changed(sw, now_ms))
        reload_now(sw);
    if (sw->w.fleet.must_declare)
        declarations_repeat(sw);
    if (sw->next != NULL)
        next_tick(sw);
    if (sw->config->any.pool != NULL)
        functions_tick(sw);
    return sw->watch != NULL ? sw->sources_mono_ms : INT64_MAX;
}

/* ---- Old configurations -------------------------------------------------- */

static int config_is_over(const stint_worker *sw, const struct config *c)
{
    const struct executor *e = c->executors[EXECUTOR_CHILDREN];
    return c->n_uses == 0 && c != sw->first &&
           (e == NULL || children_executor_is_gone(e));
}

static void config_end(struct config *c)
{
    struct executor *e = c->executors[EXECUTOR_CHILDREN];
    if (e != NULL)
        e->ops->close(e);
    config_free(c);
}

void reload_settle(stint_worker *sw)
{
    struct config **at = &sw->older;
    while (*at != NULL) {
        struct config *c = *at;
        if (!config_is_over(sw, c)) {
            at = &c->older;
            continue;
        }
        *at = c->older;
        config_end(c);
    }
}

void reload_free(stint_worker *sw)
{
    while (sw->older != NULL) {
        struct config *c = sw->older;
        sw->older = c->older;
        config_free(c);
    }
    config_free(sw->config);
    sw->config = NULL;
}

void reload_close(stint_worker *sw)
{
    next_drop(sw);
    for (struct config *c = sw->older; c != NULL; c = c->older) {
        struct executor *e = c->executors[EXECUTOR_CHILDREN];
        if (e != NULL)
            e->ops->close(e);
        c->executors[EXECUTOR_CHILDREN] = NULL;
    }
}
