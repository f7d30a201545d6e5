/* SPDX-License-Identifier: MIT */
#include "shared_answers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "http/gzip.h"
#include "http_call.h"
#include "metrics/metric_writer.h"

/* ---- Answers --------------------------------------------------------------- */

static void bytes_free(struct shared_bytes *b)
{
    while (b != NULL && --b->n_refs == 0) {
        struct shared_bytes *packed = b->packed;
        free(b);
        b = packed;
    }
}

static void bytes_sent(const void *bytes, size_t len, void *arg)
{
    (void)bytes, (void)len;
    bytes_free(arg);
}

static struct shared_bytes *bytes_of(struct evbuffer *from)
{
    size_t len = evbuffer_get_length(from);
    struct shared_bytes *b = malloc(sizeof(*b) + len);
    if (b == NULL)
        return NULL;
    b->n_refs = 1;
    b->len = len;
    b->packed = NULL;
    evbuffer_copyout(from, b->bytes, len);
    return b;
}

/* Puts a reference to b in place of what `to` holds. -1: out of memory. */
static int bytes_lend(struct shared_bytes *b, struct evbuffer *to)
{
    evbuffer_drain(to, evbuffer_get_length(to));
    if (b->len > 0 &&
        evbuffer_add_reference(to, b->bytes, b->len, bytes_sent, b) < 0)
        return -1;
    b->n_refs += b->len > 0;
    return 0;
}

/* Replaces the answer of c, which is b, by its gzip form if it has one. */
static int answer_pack(struct http_call *c, struct shared_bytes *b)
{
    struct evbuffer *packed = b->packed == NULL ? gzip_pack(c->answer) : NULL;
    if (packed != NULL) {
        b->packed = bytes_of(packed);
        evbuffer_free(packed);
    }
    if (b->packed == NULL)
        return 0;
    if (bytes_lend(b->packed, c->answer) < 0)
        return -1;
    c->is_packed = 1;
    call_header(c, "Content-Encoding", "gzip");
    return 0;
}

static void answer_with(struct http_call *c, int status, const char *type,
                        struct shared_bytes *b)
{
    if (b == NULL || bytes_lend(b, c->answer) < 0 ||
        (gzip_is_accepted(call_input(c, "Accept-Encoding")) &&
         answer_pack(c, b) < 0)) {
        call_problem(c, 503, "busy", "out of memory", NULL);
        return;
    }
    c->status = status;
    snprintf(c->type, sizeof(c->type), "%s", type);
}

/* ---- Slots ----------------------------------------------------------------- */

static void slot_weigh(struct shared *s, struct shared_slot *slot,
                       int is_watched, int64_t weight)
{
    s->weight += is_watched * weight - slot->is_watched * slot->weight;
    slot->is_watched = is_watched;
    slot->weight = weight;
}

static void slot_forget(struct shared *s, struct shared_slot *slot)
{
    if (slot->answer != NULL)
        s->held -= slot->answer->len;
    bytes_free(slot->answer);
    slot->answer = NULL;
    slot_weigh(s, slot, slot->is_watched, 0);
}

/* Until when the answer serves requests with max-stale. */
static int64_t slot_due_ms(const struct shared *s,
                           const struct shared_slot *slot)
{
    int64_t ms =
        slot->is_watched * slot->weight * s->weight * 1000 / SHARED_TASKS_PER_S;
    return slot->answer_ms +
           (ms < SHARED_STALE_MS_MAX ? ms : SHARED_STALE_MS_MAX);
}

/* The slot for which this is earliest makes room for another path. */
static int64_t slot_needed_ms(const struct shared *s,
                              const struct shared_slot *slot)
{
    int64_t due_ms = slot_due_ms(s, slot);
    return due_ms > slot->used_ms ? due_ms : slot->used_ms;
}

/* Returns the slot of this path, which may be new. NULL: all slots are being
 * filled. */
static struct shared_slot *slot_for(struct shared *s, const char *path,
                                    int is_open, int64_t now_ms)
{
    struct shared_slot *spare = NULL;
    for (size_t i = 0; i < s->n_slots; i++) {
        struct shared_slot *slot = &s->slots[i];
        if (slot->is_open == is_open && strcmp(slot->path, path) == 0)
            return slot;
        if (slot->looking == NULL &&
            (spare == NULL ||
             slot_needed_ms(s, slot) < slot_needed_ms(s, spare)))
            spare = slot;
    }
    if (s->n_slots < SHARED_SLOTS && (spare == NULL || spare->answer != NULL))
        spare = &s->slots[s->n_slots++];
    if (spare == NULL)
        return NULL;
    slot_forget(s, spare);
    *spare = (struct shared_slot){
        .is_open = is_open, .looks = SHARED_BURST, .looks_ms = now_ms};
    snprintf(spare->path, sizeof(spare->path), "%s", path);
    return spare;
}

/* One look more; 0: it is one too many. */
static int slot_may_look(struct shared_slot *slot, int64_t now_ms)
{
    slot->looks += (double)(now_ms - slot->looks_ms) / SHARED_AGE_MS;
    slot->looks_ms = now_ms;
    if (slot->looks > SHARED_BURST)
        slot->looks = SHARED_BURST;
    if (slot->looks < 1)
        return 0;
    slot->looks--;
    return 1;
}

/* Is the answer recent enough, and was it looked up after the last change? */
static int slot_is_fresh(const struct shared *s, const struct shared_slot *slot,
                         int64_t now_ms)
{
    return slot->answer != NULL && slot->answer_changes == s->changes &&
           (now_ms - slot->answer_ms < SHARED_AGE_MS || now_ms < slot->kept_ms);
}

/* ---- Asking ---------------------------------------------------------------- */

/* The max-stale of a request; -1: it has none. */
static int64_t stale_ms_of(const struct http_call *c)
{
    const char *at = strstr(call_input(c, "Cache-Control"), "max-stale");
    if (at == NULL)
        return -1;
    at += strlen("max-stale");
    int64_t n = *at == '=' ? strtoll(at + 1, NULL, 10) : INT64_MAX;
    if (n > SHARED_STALE_MS_MAX / 1000)
        return SHARED_STALE_MS_MAX;
    return n > 0 ? n * 1000 : 0;
}

static enum shared_way slot_answer(const struct shared_slot *slot,
                                   struct http_call *c, int64_t now_ms)
{
    char age[24];
    snprintf(age, sizeof(age), "%d",
             1 + (int)((now_ms - slot->answer_ms) / 1000));
    call_header(c, "Age", age);
    answer_with(c, 200, slot->type, slot->answer);
    return SHARED_ANSWER;
}

enum shared_way shared_ask(struct shared *s, struct http_call *c,
                           int64_t now_ms)
{
    const char *path = conn_target(c->req);
    if (!(c->route->flags & ROUTE_SHARED) || strlen(path) > SHARED_PATH_MAX)
        return SHARED_RUN;
    struct shared_slot *slot =
        slot_for(s, path, metric_wants_open(call_accept(c)) != 0, now_ms);
    if (slot == NULL)
        return SHARED_RUN;
    const int64_t stale_ms = stale_ms_of(c);
    slot->used_ms = now_ms;
    if (stale_ms >= 0)
        slot_weigh(s, slot, 1, slot->weight);
    if (slot->answer != NULL && now_ms - slot->answer_ms < stale_ms &&
        now_ms < slot_due_ms(s, slot))
        return slot_answer(slot, c, now_ms);
    if (slot->looking != NULL) {
        c->changes = s->changes;
        c->waits_next = slot->waiting;
        slot->waiting = c;
        return SHARED_WAIT;
    }
    if (stale_ms >= 0 && now_ms - slot->answer_ms >= stale_ms)
        slot->kept_ms = 0; /* its change may have gone through another broker */
    const int may_look = now_ms >= slot->kept_ms && slot_may_look(slot, now_ms);
    if (!may_look && slot_is_fresh(s, slot, now_ms))
        return slot_answer(slot, c, now_ms);
    slot->looking = c;
    slot->changes = s->changes;
    slot->began_ms = now_ms;
    return SHARED_RUN;
}

/* Keeps the answer if its status is 200. After an error the next request tries
 * again. */
static void slot_keep(struct shared *s, struct shared_slot *slot,
                      const struct http_call *c, struct shared_bytes *b)
{
    int64_t root = 0;
    slot_forget(s, slot);
    if (b == NULL || c->status != 200 || b->len > SHARED_BYTES_MAX)
        return;
    /* The first slots have the paths that are asked for all the time. */
    for (size_t i = s->n_slots; i > 0 && s->held + b->len > SHARED_HELD_MAX;)
        slot_forget(s, &s->slots[--i]);
    while (root * root < c->cost)
        root++;
    slot_weigh(s, slot, slot->is_watched, root);
    b->n_refs++;
    s->held += b->len;
    slot->answer = b;
    slot->answer_changes = slot->changes;
    slot->answer_ms = slot->began_ms;
    snprintf(slot->type, sizeof(slot->type), "%s", c->type);
}

/* Programs queue tasks all the time: only a page's task counts as a change. */
static int is_change(const struct http_call *c)
{
    return strcmp(c->route->method, "GET") != 0 &&
           (c->route->role == ROLE_ADMIN ||
            (c->route->role == ROLE_QUEUE && stale_ms_of(c) >= 0));
}

void shared_done(struct shared *s, struct http_call *c, int64_t now_ms,
                 void (*finish)(struct http_call *c),
                 void (*again)(struct http_call *c))
{
    struct shared_slot *slot = NULL;
    s->changes += is_change(c);
    for (size_t i = 0; i < s->n_slots && slot == NULL; i++)
        if (s->slots[i].looking == c)
            slot = &s->slots[i];
    if (slot == NULL)
        return;
    const uint64_t changes = slot->changes;
    struct http_call *next = slot->waiting;
    struct shared_bytes *b = bytes_of(c->answer);
    slot->looking = slot->waiting = NULL;
    if (c->route->flags & ROUTE_COSTLY)
        slot->kept_ms = now_ms + SHARED_COST * (now_ms - slot->began_ms);
    slot_keep(s, slot, c, b);
    while (next != NULL) {
        struct http_call *waits = next;
        next = waits->waits_next;
        if (waits->changes != changes && waits->req != NULL &&
            c->status < 500) {
            again(waits);
        } else {
            answer_with(waits, c->status, c->type, b);
            finish(waits);
        }
    }
    bytes_free(b);
}

void shared_tick(struct shared *s, int64_t now_ms)
{
    for (size_t i = 0; i < s->n_slots; i++)
        if (s->slots[i].looking == NULL && now_ms >= s->slots[i].kept_ms &&
            now_ms - slot_needed_ms(s, &s->slots[i]) > SHARED_FORGET_MS)
            slot_forget(s, &s->slots[i]);
}

void shared_close(struct shared *s)
{
    for (size_t i = 0; i < s->n_slots; i++)
        slot_forget(s, &s->slots[i]);
}
