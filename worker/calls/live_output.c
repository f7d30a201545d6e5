/* SPDX-License-Identifier: MIT */
/* Publishes the output and the progress of runs while they go on. */
#include "calls/calls.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "held/gathering.h"
#include "run/run_progress.h"
#include "text/json_text.h"

#define TICKET_WAITS_CAP                                                       \
    (sizeof(((struct held *)NULL)->record.ticket) + 16 + STINT_STEP_NAME_LEN)

static void on_progress(const struct redisReply *reply,
                        const struct stint_err *err, void *arg)
{
    struct worker *w = arg;
    w->redis.publishing--;
    if (reply == NULL) /* The next call makes up for it. */
        log_debug(w->log, log_event("call"), log_text("verb", "progress"),
                  log_text("error", err->text));
    worker_wake(w);
}

/* Returns a task's output and progress as JSON, which the caller frees, or NULL
 * if nothing is new. Writes the ticket, and behind it what the run waits for. */
static char *progress_text(struct held *h, char ticket[static TICKET_WAITS_CAP])
{
    struct executor *e = h->config->executors[h->type->runs_on];
    struct buf text;
    struct run_news news = {.output = &text};
    const char *late = step_clock_late(h, &news.is_wanted);
    char *json = NULL;
    buf_init(&text, 4 * OUTPUT_BYTES_MAX);
    if (h->gathered.in != NULL ? gathering_news(h, &news)
                               : e->ops->news(e, &h->run, &news)) {
        json_t *o = json_object();
        json_object_set_new(
            o, "output", json_stringn(text.len > 0 ? text.data : "", text.len));
        if (news.has_progress)
            json_object_set_new(o, "progress",
                                run_progress_json(news.percent, news.text));
        json = json_write(o, JSON_COMPACT | JSON_REAL_PRECISION(6));
        json_decref(o);
    }
    buf_close(&text);
    snprintf(ticket, TICKET_WAITS_CAP, "%s%s%s", h->record.ticket,
             news.waits != NULL ? " "
             : late != NULL     ? " late "
                                : "",
             news.waits != NULL ? news.waits
             : late != NULL     ? late
                                : "");
    return json;
}

void call_progress(struct worker *w, struct worker_group *g, int64_t now_ms)
{
    char *texts[CHUNK_TASKS_MAX]; /* The call borrows these and the tickets. */
    char tickets[CHUNK_TASKS_MAX][TICKET_WAITS_CAP];
    size_t bytes = 0;
    int n = 0;
    struct args a;
    args_init(&a);
    args_add_str(&a, w->name);
    for (struct held *h = w->held.in[HELD_RUNNING].first;
         h != NULL && n < CHUNK_TASKS_MAX && bytes < CHUNK_BYTES_MAX;
         h = h->next) {
        if (h->group != g || h->live_ms == 0 || h->live_mono_ms > now_ms)
            continue;
        h->live_mono_ms = now_ms + h->live_ms;
        texts[n] = held_seal(w, h, progress_text(h, tickets[n]));
        if (texts[n] == NULL)
            continue;
        args_add_str(&a, h->run.id);
        args_add_str(&a, tickets[n]);
        args_add_str(&a, texts[n]);
        bytes += strlen(texts[n++]);
    }
    if (n > 0) {
        w->redis.publishing++;
        script_call(w->redis.caller, SCRIPT_PROGRESS, g->name, &a, on_progress,
                    w);
    }
    args_close(&a);
    while (n > 0)
        free(texts[--n]);
}
