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
 * if nothing is new. Writes the ticket, and behind it what the run waits for.
 * The text is empty if only that is new. */
static char *progress_text(const struct worker *w, struct held *h,
                           char ticket[static TICKET_WAITS_CAP])
{
    struct executor *e = h->config->executors[h->type->runs_on];
    struct buf text;
    struct run_news news = {.output = &text};
    char step[sizeof("late ") + STINT_STEP_NAME_LEN] = "", *json = NULL;
    int is_step_new = step_clock_news(h, step, sizeof(step));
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
    const char *waits = news.waits != NULL ? news.waits : step;
    snprintf(ticket, TICKET_WAITS_CAP, "%s%s%s", h->record.ticket,
             *waits != '\0' ? " " : "", waits);
    return json == NULL && is_step_new ? strdup("") : held_seal(w, h, json);
}

/* Tells Redis of the reports that wait for a function, so that `why` can say so. */
static void overstays_tell(struct worker *w, const struct worker_group *g)
{
    for (struct held *h = w->held.in[HELD_DONE].first; h != NULL; h = h->next) {
        char ticket[TICKET_WAITS_CAP];
        struct args a;
        if (h->group != g || h->has_told_wait || !held_awaits_return(w, h))
            continue;
        h->has_told_wait = 1;
        snprintf(ticket, sizeof(ticket), "%s %s", h->record.ticket,
                 h->status[0] == 'T' ? "timeout" : "cancel");
        args_init(&a);
        args_add_str(&a, w->name);
        args_add_str(&a, h->run.id);
        args_add_str(&a, ticket);
        args_add_str(&a, "");
        w->redis.publishing++;
        script_call(w->redis.caller, SCRIPT_PROGRESS, g->name, &a, on_progress,
                    w);
        args_close(&a);
    }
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
        texts[n] = progress_text(w, h, tickets[n]);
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
    if (w->held.in[HELD_OVERSTAYED].n > 0)
        overstays_tell(w, g);
}
