/* SPDX-License-Identifier: MIT */
/* Tells the service manager that the worker is ready (it has Redis), reloads
 * or stops, and what it does; and, as long as its loop turns, feeds the
 * watchdog. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <stint/notify.h>

#include "stint_worker.h"
#include "time/clock.h"

#define STATUS_MS 5000

static void announce(const stint_worker *sw, const char *text)
{
    if (sw->news_fd >= 0)
        (void)send(sw->news_fd, text, strlen(text), MSG_NOSIGNAL);
    else
        (void)stint_notify(text);
}

void announce_begin(stint_worker *sw)
{
    if (!sw->announces)
        return;
    sw->watchdog_ms = stint_notify_watchdog_ms() / 2;
    sw->status_mono_ms = INT64_MAX; /* until it is ready */
}

void announce_ready(stint_worker *sw)
{
    if (executors_are_attached(sw) && !sw->config->awaits_functions)
        children_executor_ready(sw->config->executors[EXECUTOR_CHILDREN]);
    if (!sw->announces || sw->is_ready || sw->config->awaits_functions)
        return;
    sw->is_ready = 1;
    sw->status_mono_ms = 0;
    announce(sw, "READY=1");
}

void announce_fault(stint_worker *sw, const struct stint_err *err)
{
    char text[sizeof("STATUS=") + sizeof(err->text)];
    snprintf(text, sizeof(text), "STATUS=%s", err->text);
    if (sw->announces && !sw->is_ready)
        announce(sw, text);
}

void announce_reload(stint_worker *sw, int is_over)
{
    char text[80];
    if (!sw->announces || !sw->is_ready)
        return;
    snprintf(text, sizeof(text), "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
             clock_mono_us());
    announce(sw, is_over ? "READY=1" : text);
    sw->status_mono_ms = 0;
}

static void status_send(const stint_worker *sw)
{
    const struct worker *w = &sw->w;
    char text[200];
    snprintf(text, sizeof(text),
             "STATUS=%s: %d of %d running, %" PRId64 " runs, %" PRId64
             " failed%s",
             worker_status(w), w->held.in[HELD_RUNNING].n,
             w->config->concurrency, w->record.n_runs, w->record.n_failed,
             w->redis.is_connected ? "" : "; Redis is away");
    announce(sw, text);
}

static void processes_tell(const struct config *c)
{
    if (c->executors[EXECUTOR_CHILDREN] != NULL)
        children_executor_terminating(c->executors[EXECUTOR_CHILDREN]);
}

int64_t announce_tick(stint_worker *sw, int64_t now_ms)
{
    int64_t next_ms = INT64_MAX;
    if (sw->w.stop.n_asked > 0) {
        processes_tell(sw->config);
        for (const struct config *c = sw->older; c != NULL; c = c->older)
            processes_tell(c);
    }
    if (!sw->announces)
        return next_ms;
    if (sw->w.stop.n_asked > 0 && !sw->says_stopping) {
        sw->says_stopping = 1;
        announce(sw, "STOPPING=1");
        sw->status_mono_ms = 0;
    }
    if (now_ms >= sw->status_mono_ms) {
        status_send(sw);
        sw->status_mono_ms = now_ms + STATUS_MS;
    }
    if (sw->watchdog_ms > 0 && now_ms >= sw->watchdog_mono_ms) {
        announce(sw, "WATCHDOG=1");
        sw->watchdog_mono_ms = now_ms + sw->watchdog_ms;
    }
    return sw->watchdog_ms > 0 ? sw->watchdog_mono_ms : next_ms;
}
