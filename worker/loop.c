/* SPDX-License-Identifier: MIT */
/* Runs a worker on an event base. It has one timer for worker_tick, reads the
 * WORD_ bytes that tell the worker to stop or to reload, and ends it. */
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "run/process/children.h"
#include "run/process/guard.h"
#include "stint_worker.h"
#include "time/clock.h"

/* ---- Ticks --------------------------------------------------------------- */

/* Renews the copies of passwords that runs use: a password may change. */
static int64_t access_tick(stint_worker *sw)
{
    struct stint_err err = {0};
    int rc;
    int64_t next = grant_tick(&sw->access, clock_mono_ms(),
                              sw->w.times.heartbeat_ms, &rc, &err);
    if (rc < 0)
        log_warn(&sw->log, log_event("access"), log_text("error", err.text));
    return next;
}

/* Follows the key file, about once a heartbeat. While the file cannot be read,
 * or has too many keys for the worker's functions, the old keys stay. */
static void keys_tick(stint_worker *sw, int64_t now_ms)
{
    struct worker *w = &sw->w;
    struct stint_err err = {0};
    struct keyring keys;
    if (w->keys.n == 0 || now_ms < sw->keys_mono_ms)
        return;
    sw->keys_mono_ms = now_ms + w->times.heartbeat_ms / 2;
    if (task_keys_load(&keys, &err) < 0 ||
        config_fits_keys(w->config, keys.n, &err) < 0) {
        log_warn(&sw->log, log_event("keys"), log_text("error", err.text));
    } else if (keys.n > 0 && memcmp(&keys, &w->keys, sizeof(keys)) != 0) {
        w->keys = keys;
        log_info(&sw->log, log_event("keys"), log_n("keys", (int64_t)keys.n),
                 log_n("encrypts", keys.at[0].id));
        wakeups_stop(w); /* The waits must use the names with the new keys. */
        for (int i = 0; i < w->groups.n; i++) {
            w->groups.at[i].is_hungry = 1;
            w->groups.at[i].offer.has_functions = 0;
        }
    }
    keyring_close(&keys);
}

/* Sets the timer to the microsecond. Rounded to milliseconds, it would fire one
 * tick of the clock too late. */
static void timer_set(stint_worker *sw, int64_t next_ms)
{
    const int64_t max_us = 60 * INT64_C(1000000);
    int64_t now_us = clock_mono_us();
    int64_t wait_us =
        next_ms > (now_us + max_us) / 1000 ? max_us : next_ms * 1000 - now_us;
    if (wait_us < 0)
        wait_us = 0;
    struct timeval tv = {wait_us / 1000000, wait_us % 1000000};
    evtimer_add(sw->timer, &tv);
}

/* Call it after the worker has left Redis. Its child processes get time to run
 * their stop hooks, unless the worker must end at once. The end of each child
 * asks for a tick. */
static void end_tick(stint_worker *sw)
{
    if (sw->w.stop.n_asked > 1 || sw->w.held.n > 0 || executors_dismiss(sw))
        event_active(sw->end, EV_TIMEOUT, 0);
}

static void loop_tick(stint_worker *sw)
{
    int64_t now_ms = clock_mono_ms();
    if (sw->w.stop.phase == WORKER_GONE) {
        end_tick(sw);
        return;
    }
    keys_tick(sw, now_ms);
    int64_t next = reload_tick(sw, now_ms);
    next = sooner(next, worker_tick(&sw->w, now_ms));
    next = sooner(next, announce_tick(sw, clock_mono_ms()));
    if (sw->w.stop.phase == WORKER_GONE) {
        end_tick(sw);
        return;
    }
    next = sooner(next, access_tick(sw));
    reload_settle(sw);
    if (sw->children != NULL)
        children_reap(sw->children, sw->w.held.in[HELD_RUNNING].n > 0);
    timer_set(sw, next);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    loop_tick(arg);
}

/* ---- For the worker: struct worker_driver -------------------------------- */

/* This does not use EV_TIMEOUT, because timer_set would then cancel a tick that
 * the current tick has asked for. */
static void loop_want_tick(void *arg)
{
    stint_worker *sw = arg;
    event_active(sw->timer, 0, 0);
}

static int64_t loop_signalled_ms(void *arg)
{
    const stint_worker *sw = arg;
    return sw->guard > 0 ? guard_signalled_ms(sw->guard, sw->guard_fd) : 0;
}

static double loop_load(void)
{
    double load;
    return getloadavg(&load, 1) == 1 ? load : -1;
}

/* ---- Words --------------------------------------------------------------- */

/* A signal to all processes reaches a supervised worker twice: directly, and
 * through the supervisor. It counts only once. */
static void stop_count(stint_worker *sw, char word)
{
    if (word == WORD_STOP)
        sw->stops_heard++;
    else if (word - WORD_STOPS(0) > sw->stops_told)
        sw->stops_told = word - WORD_STOPS(0);
    int n = sw->stops_heard > sw->stops_told ? sw->stops_heard : sw->stops_told;
    if (n > sw->stops_counted && sw->w.stop.is_patient) {
        /* The first request only starts the time limit. */
        sw->w.stop.is_patient = 0;
        sw->w.stop.mono_ms = clock_mono_ms();
        sw->stops_counted++;
    }
    sw->w.stop.n_asked += n - sw->stops_counted;
    sw->stops_counted = n;
}

static void on_word(evutil_socket_t fd, short what, void *arg)
{
    stint_worker *sw = arg;
    char words[16];
    (void)what;
    ssize_t n = read(fd, words, sizeof(words));
    int has_reload = 0;
    for (ssize_t i = 0; i < n; i++) {
        if (words[i] == WORD_RELOAD)
            has_reload = 1;
        else
            stop_count(sw, words[i]);
    }
    if (has_reload)
        reload_now(sw);
    loop_tick(sw);
}

/* ---- The end ------------------------------------------------------------- */

static void event_end(struct event **e)
{
    if (*e != NULL)
        event_free(*e);
    *e = NULL;
}

static void loop_close(stint_worker *sw)
{
    connections_close(sw);
    reload_close(sw);
    executors_close(sw);
    watchers_close(sw);
    if (sw->is_stuck) /* its function may still read its task */
        held_close_spare(&sw->w.held);
    else
        held_close(&sw->w);
    reaper_close(&sw->w.reaper);
    event_end(&sw->timer);
    event_end(&sw->stop);
    event_end(&sw->end);
    sw->base = NULL;
}

static int loop_verdict(const stint_worker *sw, struct stint_err *err)
{
    if (sw->unloaded.code != STINT_OK)
        return err_set(err, sw->unloaded.code, "%s", sw->unloaded.text);
    if (sw->w.stop.is_overloaded)
        return err_set(err, STINT_TOO_BIG,
                       "its groups have over %d parts, too "
                       "many for one worker: give it fewer groups",
                       SERVED_MAX);
    if (sw->w.stop.is_spent)
        return err_set(
            err, STINT_STATE,
            "all its threads are stuck in functions that do not return");
    return 0;
}

/* This runs as an event of its own, because no callback of what it closes may
 * be running. */
static void on_end(evutil_socket_t fd, short what, void *arg)
{
    stint_worker *sw = arg;
    stint_worker_end_fn fn = sw->on_end;
    void *fn_arg = sw->end_arg;
    struct stint_err err = {0};
    (void)fd, (void)what;
    int rc = loop_verdict(sw, &err);
    loop_close(sw);
    if (fn != NULL)
        fn(rc, &err, fn_arg); /* This may free the worker. */
}

/* ---- The start ----------------------------------------------------------- */

static int events_make(stint_worker *sw, struct stint_err *err)
{
    sw->timer = evtimer_new(sw->base, on_timer, sw);
    sw->end = evtimer_new(sw->base, on_end, sw);
    sw->stop =
        event_new(sw->base, sw->stop_fd[0], EV_READ | EV_PERSIST, on_word, sw);
    if (sw->timer == NULL || sw->end == NULL || sw->stop == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    /* Without it, the worker would not hear SIGTERM. */
    if (event_add(sw->stop, NULL) < 0)
        return err_errno(err, "cannot watch for the request to stop");
    return 0;
}

/* bed_fill in testing.c and worker_fill in the simulator do the same for their
 * workers. */
static void worker_fill(stint_worker *sw)
{
    struct worker *w = &sw->w;
    w->clock.mono_ms = clock_mono_ms;
    w->clock.mono_us = clock_mono_us;
    w->clock.wall_ms = clock_wall_ms;
    w->driver.want_tick = loop_want_tick;
    w->driver.signalled_ms = loop_signalled_ms;
    w->driver.arg = sw;
    w->record.started_wall_ms = clock_wall_ms();
    w->record.load = loop_load;
    w->record.rss_kb = record_rss_kb;
    w->redis.meter.clock_us = clock_mono_us;
    w->slots.follow_min = FOLLOW_MIN;
}

static void reaper_fill(stint_worker *sw)
{
    struct worker *w = &sw->w;
    reaper_init(&w->reaper, &sw->caller, &sw->log, w->name,
                2 * w->times.heartbeat_ms, w->times.lease_ms, clock_mono_ms);
    reaper_watch_memory(&w->reaper);
    w->reaper.want_tick = w->driver.want_tick;
    w->reaper.want_arg = w->driver.arg;
    w->reaper.apart = w->redis.is_cluster;
}

static int loop_set_up(stint_worker *sw, struct stint_err *err)
{
    if (sw->config->n_types == 0 && !sw->config->awaits_functions)
        return err_set(err, STINT_INVALID,
                       "the worker knows no function: "
                       "give it a configuration with \"tasks\"");
    if (config_fits_keys(sw->config, sw->w.keys.n, err) < 0 ||
        connections_check(sw, err) < 0 || events_make(sw, err) < 0)
        return -1;
    announce_begin(sw);
    worker_fill(sw);
    files_reserve(sw, sw->config);
    if (executors_grant(sw, sw->config, err) < 0 ||
        executors_open(sw, err) < 0 || connections_open(sw, err) < 0)
        return -1;
    reaper_fill(sw);
    int n_processes = 0;
    for (int i = 0; i < sw->config->n_pools; i++)
        n_processes += sw->config->pools[i]->n_kept;
    log_info(&sw->log, log_event("worker"), log_text("status", "STARTING"),
             log_text("worker", sw->w.name),
             log_n("concurrency", sw->config->concurrency),
             log_n_if(n_processes > 0, "processes", n_processes),
             log_n_if(!sw->config->awaits_functions, "functions",
                      sw->config->n_types),
             log_text("redis", sw->conf.shown),
             log_text("version", stint_version()));
    return 0;
}

int loop_open(stint_worker *sw, struct stint_err *err)
{
    if (loop_set_up(sw, err) < 0) {
        loop_close(sw);
        return -1;
    }
    sw->has_run = 1;
    event_active(sw->timer, EV_TIMEOUT, 0);
    return 0;
}
