/* SPDX-License-Identifier: MIT */
/* Keeps the values that a run emits until Redis has them. A run never waits for
 * that. If it gets too far ahead, its oldest values are dropped, as the stream
 * in Redis would drop them, and followers are told. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "task/step_value.h"

void stream_list_add(struct stream_list *list, struct run_stream *s)
{
    s->next = NULL;
    *(list->first != NULL ? &list->last->next : &list->first) = s;
    list->last = s;
}

struct run_stream *stream_list_take(struct stream_list *list)
{
    struct run_stream *s = list->first;
    if (s != NULL)
        list->first = s->next;
    return s;
}

static void stream_drop_first(struct run_stream *s)
{
    struct stream_value *v = s->first;
    s->first = v->next;
    s->bytes -= v->len + STREAM_ENTRY_BYTES;
    free(v->object);
    free(v);
}

static struct run_stream *stream_get(struct worker *w, struct held *h)
{
    if (h->step.stream == NULL) {
        h->step.stream = malloc(sizeof(*h->step.stream));
        check(h->step.stream != NULL);
        *h->step.stream = (struct run_stream){.worker = w, .held = h};
    }
    return h->step.stream;
}

static struct stream_value *value_new(struct run_stream *s,
                                      const struct run_value *given)
{
    const struct held *h = s->held;
    char origin[STINT_STEP_NAME_LEN + 2] = "", salt[2 * STINT_NAME_LEN];
    if (given->step != NULL)
        snprintf(origin, sizeof(origin), "=%s", given->step);
    else if (!given->is_new)
        snprintf(origin, sizeof(origin), "%" PRId64,
                 given->n_earlier + ++s->n_outside);
    struct stream_value *v = malloc(sizeof(*v) + strlen(origin) + 1);
    check(v != NULL);
    *v = (struct stream_value){.n = ++s->n_emitted};
    memcpy(v->origin, origin, strlen(origin) + 1);
    /* Equal values must look different, or their order would betray a text. */
    snprintf(salt, sizeof(salt), "%" PRIu64 " %" PRId64 " %s", h->run.fence,
             v->n, h->run.id);
    v->object = step_value_encode(&s->worker->keys, STEP_EMITTED, salt,
                                  given->json, given->len);
    check(v->object != NULL);
    v->len = strlen(v->object);
    return v;
}

void held_on_emit(struct run *run, const struct run_value *value, void *arg)
{
    struct worker *w = arg;
    struct run_stream *s = stream_get(w, (struct held *)run);
    struct stream_value *v = value_new(s, value);
    if (s->first == NULL) {
        stream_list_add(&w->streams.unsent, s);
        worker_wake(w);
    }
    *(s->first != NULL ? &s->last->next : &s->first) = v;
    s->last = v;
    s->bytes += v->len + STREAM_ENTRY_BYTES;
    while (s->bytes > STREAM_BYTES_MAX && s->first != v)
        stream_drop_first(s);
}

int64_t held_n_emitted(const struct held *h)
{
    return h->step.stream != NULL ? h->step.stream->n_emitted : 0;
}

static int stream_has_unstored(const struct run_stream *s, int64_t n)
{
    return s->first != NULL && s->first->n <= n;
}

int held_has_unstored_values(const struct held *h, int64_t n)
{
    return h->step.stream != NULL && stream_has_unstored(h->step.stream, n);
}

void stream_confirm(struct run_stream *s, int64_t n)
{
    struct worker *w = s->worker;
    while (stream_has_unstored(s, s->held != NULL ? n : INT64_MAX))
        stream_drop_first(s);
    while (s->behind.first != NULL &&
           !stream_has_unstored(s, s->behind.first->n_emitted))
        step_call_make_due(w, step_list_take(&s->behind));
    if (s->first != NULL)
        stream_list_add(&w->streams.unsent, s);
    else if (s->held == NULL)
        free(s);
}

void held_forget_stream(struct held *h)
{
    struct run_stream *s = h->step.stream;
    s->held = NULL;
    if (s->first == NULL)
        free(s);
}

void held_close_streams(struct worker *w)
{
    struct stream_list *lists[] = {&w->streams.unsent, &w->streams.failed};
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
        while (lists[i]->first != NULL)
            stream_confirm(stream_list_take(lists[i]), INT64_MAX);
}
