/* SPDX-License-Identifier: MIT */
/* The tasks in hand, in one list a state. */
#define _GNU_SOURCE /* memmem */
#include "held/held.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "held/gathering.h"
#include "text/json_plain.h"

/* Kept for the next tasks, so that a busy worker allocates nothing for one. */
#define SPARE_MAX      1024
#define SPARE_TEXT_MAX 4096 /* bytes of text of one */

/* ---- The lists ----------------------------------------------------------- */

/* A program that runs a broadcast takes no slot. */
static int held_is_slotless(const struct held *h)
{
    return h->is_cast && h->type->runs_on == EXECUTOR_PROGRAM &&
           (h->state == HELD_STARTING || h->state == HELD_RUNNING);
}

static void held_unlink(struct held_tasks *tasks, struct held *h)
{
    tasks->slotless -= held_is_slotless(h);
    struct held_list *l = &tasks->in[h->state];
    *(h->prev != NULL ? &h->prev->next : &l->first) = h->next;
    *(h->next != NULL ? &h->next->prev : &l->last) = h->prev;
    l->n--;
}

static void held_link(struct held_tasks *tasks, struct held *h,
                      enum held_state to)
{
    struct held_list *l = &tasks->in[to];
    h->state = to;
    h->next = NULL;
    h->prev = l->last;
    *(l->last != NULL ? &l->last->next : &l->first) = h;
    l->last = h;
    l->n++;
    tasks->slotless += held_is_slotless(h);
}

/* From each state, the states that may follow: bits. */
static const unsigned held_may[HELD_N] = {
    [HELD_ASSIGNED] = 1u << HELD_STARTING | 1u << HELD_DONE,
    [HELD_STARTING] =
        1u << HELD_RUNNING | 1u << HELD_ASSIGNED | 1u << HELD_DONE,
    [HELD_RUNNING] = 1u << HELD_DONE,
    [HELD_DONE] = 1u << HELD_SENT,
    [HELD_SENT] = 1u << HELD_DONE,
};

void held_move(struct held_tasks *tasks, struct held *h, enum held_state to)
{
    check(held_may[h->state] & 1u << to);
    held_unlink(tasks, h);
    held_link(tasks, h, to);
}

void held_release_assigned(struct held_tasks *tasks,
                           const struct worker_group *g)
{
    for (struct held *h = tasks->in[HELD_ASSIGNED].first, *next; h; h = next) {
        next = h->next;
        if (g == NULL || h->group == g)
            held_move(tasks, h, HELD_DONE);
    }
}

struct held *held_find(struct held_tasks *tasks, const char *id,
                       const char *ticket)
{
    for (int s = 0; s < HELD_N; s++)
        for (struct held *h = tasks->in[s].first; h != NULL; h = h->next)
            if (strcmp(h->run.id, id) == 0 &&
                (ticket == NULL || strcmp(h->record.ticket, ticket) == 0))
                return h;
    return NULL;
}

int held_count(const struct held_tasks *tasks, const struct worker_group *g)
{
    int n = 0;
    for (int s = 0; s < HELD_N; s++)
        for (const struct held *h = tasks->in[s].first; h != NULL; h = h->next)
            n += h->group == g && !h->is_lost;
    return n;
}

/* ---- The options of a task ----------------------------------------------- */

static int64_t seconds_of(const json_t *task, const char *key)
{
    double s = json_number_value(json_object_get(task, key));
    return s > 0 && s <= TEN_YEARS_S ? (int64_t)(s * 1000) : 0;
}

/* Takes only a form that can do no harm in an environment or a log. */
static void held_take_trace(struct held *h, const char *text)
{
    if (text == NULL || strlen(text) != TRACEPARENT_LEN ||
        strspn(text, "0123456789abcdef-") != TRACEPARENT_LEN)
        return;
    memcpy(h->traceparent, text, TRACEPARENT_LEN + 1);
    h->run.traceparent = h->traceparent;
}

static int held_has(const struct held *h, const char *key)
{
    return memmem(h->run.json, h->run.json_len, key, strlen(key)) != NULL;
}

/* Returns the task, or an object with only the options that we read. */
static json_t *options_parse(const struct held *h)
{
    static const char *const keys[] = {"timeout", "sync_output", "traceparent"};
    struct json_members all;
    if (!json_plain_object(h->run.json, h->run.json_len, &all))
        return json_loadb(h->run.json, h->run.json_len, 0, NULL);
    json_t *options = json_object();
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        const struct json_member *m = json_member_find(&all, keys[i]);
        if (m != NULL)
            json_object_set_new(
                options, keys[i],
                json_loadb(m->value, m->value_len, JSON_DECODE_ANY, NULL));
    }
    return options;
}

/* Parses only tasks that have one of these options. */
static void held_read_options(struct held *h)
{
    h->record.function_timeout_ms = h->type->timeout_ms;
    h->run.timeout_ms = task_usual_timeout_ms(&h->record);
    h->run.has_default_timeout = h->type->timeout_ms == 0;
    if (!held_has(h, "\"timeout\":") && !held_has(h, "\"sync_output\":") &&
        !held_has(h, "\"traceparent\":"))
        return;
    json_t *task = options_parse(h);
    int64_t timeout_ms = seconds_of(task, "timeout");
    if (timeout_ms > 0)
        h->run.timeout_ms = timeout_ms;
    h->run.has_default_timeout &= timeout_ms == 0;
    h->live_ms = seconds_of(task, "sync_output");
    h->run.may_clear = h->live_ms > 0;
    if (h->live_ms > 0 && h->live_ms < SYNC_MS_MIN)
        h->live_ms = SYNC_MS_MIN;
    held_take_trace(h, json_string_value(json_object_get(task, "traceparent")));
    json_decref(task);
}

static void held_read_settings(const struct worker *w, struct held *h)
{
    enum echo_mode mode =
        h->type->log_output != ECHO_UNSET ? h->type->log_output : w->log_output;
    h->run.settings = h->type->settings;
    h->run.is_echoed =
        mode == ECHO_ALL || (mode == ECHO_ON && !h->run.is_secret);
}

/* ---- Memory -------------------------------------------------------------- */

/* A spare one, or a new one, with room for that much text. */
static struct held *held_take(struct held_tasks *tasks, size_t text_cap)
{
    struct held *h = tasks->spare;
    if (h != NULL) {
        tasks->spare = h->next;
        tasks->n_spare--;
    } else {
        h = calloc(1, sizeof(*h));
        check(h != NULL); /* a worker out of memory dies; its lease ends */
    }
    if (h->text_cap < text_cap) {
        h->text = realloc(h->text, text_cap);
        check(h->text != NULL);
        h->text_cap = text_cap;
    }
    *h = (struct held){.text = h->text, .text_cap = h->text_cap};
    return h;
}

static void held_put_away(struct held_tasks *tasks, struct held *h)
{
    if (tasks->n_spare == SPARE_MAX || h->text_cap > SPARE_TEXT_MAX) {
        free(h->text);
        free(h);
        return;
    }
    h->next = tasks->spare;
    tasks->spare = h;
    tasks->n_spare++;
}

struct held *held_new(struct worker *w, struct worker_group *g,
                      struct config *config, const struct held_given *given)
{
    size_t id_len = given->id_len, task_len = given->task_len;
    struct held *h = held_take(&w->held, id_len + task_len + 2);
    memcpy(h->text, given->id, id_len);
    h->text[id_len] = '\0';
    memcpy(h->text + id_len + 1, given->task, task_len);
    h->text[id_len + 1 + task_len] = '\0';
    h->group = g;
    h->run.id = h->text;
    h->queued = h->text + id_len + 1;
    size_t name_len = 0;
    h->run.json = task_text_split(h->queued, task_len, &name_len);
    h->run.json_len = task_len - name_len - 1;
    h->config = config;
    h->type = config_find(config, h->queued, name_len);
    if (task_state_decode(&h->record, given->record, given->record_len) < 0 ||
        h->run.json == NULL || h->type == NULL) {
        held_put_away(&w->held, h);
        return NULL;
    }
    if (h->record.n_limits > 0)
        h->limits = held_limits_read(given->record, given->record_len);
    h->run.function = h->type->name;
    h->run.fence = h->record.fence;
    h->run.attempt = (int)task_attempt(&h->record);
    h->run.scheduled_ms = task_scheduled_ms(&h->record);
    h->run.how = config_how(h->type);
    held_unseal(w, h);
    held_read_options(h);
    held_read_settings(w, h);
    w->rooms.took_wide = type_room(h->type, g) >= w->rooms.widest;
    h->is_cast = strchr(h->run.id, '@') != NULL;
    w->held.casts += h->is_cast;
    if (h->is_cast && h->record.next_ms > g->cast_ms)
        g->cast_ms = h->record.next_ms;
    held_link(&w->held, h,
              h->record.status[0] == 'R' ? HELD_STARTING : HELD_ASSIGNED);
    w->held.n++;
    config->n_uses++;
    w->held.suspects += h->record.lost > 0;
    return h;
}

void held_free(struct worker *w, struct held *h)
{
    held_unlink(&w->held, h);
    w->held.n -= h->state != HELD_OVERSTAYED;
    w->held.n_lost -= h->is_lost && h->has_begun;
    w->held.n_undated -= h->is_undated;
    w->held.n_doubted -= h->doubt != NULL;
    w->held.casts -= h->is_cast;
    h->config->n_uses--;
    if (h->record.lost > 0 && --w->held.suspects == 0) {
        h->group->is_hungry = 1; /* the next suspect may come */
        worker_wake(w);
    }
    json_decref(h->run.task);
    json_decref(h->run.parents);
    json_decref(h->step.given);
    held_forget_unsaved(w, h);
    if (h->step.caller != NULL)
        held_forget_steps(h);
    if (h->step.stream != NULL)
        held_forget_stream(h);
    free(h->json);
    free(h->locked);
    free(h->payload);
    free(h->limits);
    if (h->large_result != NULL || h->parents.large != NULL)
        held_forget_large(h);
    free(h->limit_words);
    if (h->stores != nullptr)
        held_forget_stores(h);
    free(h->doubt);
    held_put_away(&w->held, h);
}

struct held *held_overstay(struct held_tasks *tasks, struct held *h)
{
    struct held *twin = held_take(tasks, h->text_cap);
    char *text = twin->text;
    size_t cap = twin->text_cap, json_at = (size_t)(h->queued - h->text);
    memcpy(text, h->text, h->text_cap);
    *twin = *h;
    twin->config->n_uses++;
    tasks->n_lost += twin->is_lost;
    twin->text = text;
    twin->text_cap = cap;
    twin->queued = text + json_at;
    twin->run.id = text;
    twin->run.json = strchr(twin->queued, ' ') + 1;
    twin->run.json_len = strlen(twin->run.json);
    twin->run.traceparent =
        h->run.traceparent != NULL ? twin->traceparent : NULL;
    twin->run.task = NULL; /* these stay with the function */
    twin->run.parents = NULL;
    twin->json = NULL;
    h->step = (struct held_step){0};
    if (twin->step.caller != NULL)
        twin->step.caller->held = twin;
    if (twin->step.stream != NULL)
        twin->step.stream->held = twin;
    held_unlink(tasks, h);
    held_link(tasks, h, HELD_OVERSTAYED);
    held_link(tasks, twin, HELD_RUNNING);
    h->record.lost = 0; /* counted once, with the stand-in */
    h->is_cast = 0;
    h->live_ms = 0;
    return twin;
}

void held_close_spare(struct held_tasks *tasks)
{
    while (tasks->spare != NULL) {
        struct held *h = tasks->spare;
        tasks->spare = h->next;
        free(h->text);
        free(h);
    }
    tasks->n_spare = 0;
}

void held_close(struct worker *w)
{
    while (w->held.gatherings != NULL)
        gathering_free(&w->held, w->held.gatherings);
    for (int s = 0; s < HELD_N; s++)
        while (w->held.in[s].first != NULL)
            held_free(w, w->held.in[s].first);
    held_close_streams(w);
    held_close_steps(w);
    held_close_spare(&w->held);
}
