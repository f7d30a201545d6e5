/* SPDX-License-Identifier: MIT */
/* Sends tasks to Redis, window by window. A window is the next stretch of the
 * tasks. All of it must be in Redis before the next one begins, so memory is
 * bounded. Its tasks go out in chunks. Each chunk is one call to the part of
 * the group where its tasks belong, and many calls are under way at once.
 *
 * A chunk whose answer got lost is sent again with a flag: an equal task that
 * is there counts as queued then. Redis refuses a chunk that assumes a wrong
 * number of parts and writes nothing. The tasks of that chunk are then put into
 * new chunks. */
#include "queue.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "links/batch_join.h"
#include "links/parents.h"
#include "redis/part.h"
#include "time/clock.h"

#define FLIGHT_MAX 4    /* full chunks in flight */
#define WINDOW_MAX 8192 /* tasks in flight to several groups or parts */
#define BYTES_MAX  ((size_t)FLIGHT_MAX * CHUNK_BYTES_MAX)
/* We pause after the number of parts has changed this often in a row. */
#define NEWS_MAX 8

enum task_state_of_window {
    TASK_NEW,
    TASK_UNKNOWN, /* was sent and may be in Redis */
    TASK_DONE
};

/* Tasks for one call. */
struct chunk {
    const char *group; /* borrowed from the first task */
    int part, parts; /* It goes to the part with this number, out of `parts`. */
    int again;       /* Its tasks are TASK_UNKNOWN. */
    int is_open;     /* takes more tasks */
    size_t n, bytes, parents;
    size_t first, last; /* Its tasks form a chain through window.next. */
    char head[16];      /* the first argument of the call */
    /* This replaces `head` if its tasks name batches. It is owned, or NULL. */
    char *tickets;
    struct client_answer answer;
};

struct window {
    struct queueing *q;
    size_t room, n;       /* tasks, counted from q->done on */
    unsigned char *state; /* of each task */
    size_t *next;         /* for each task, the next one in its chunk */
    struct chunk *chunks;
    size_t n_chunks, chunks_room;
    /* The most chunks under way. It is lowered once a connection was lost with
     * many. */
    size_t most;
    size_t heard;          /* chunks queued by the last sending */
    struct stint_err last; /* why some chunks must be sent again */
};

static const struct stint_task *window_task(const struct window *w, size_t i)
{
    return w->q->tasks[w->q->done + i];
}

static size_t task_bytes(const struct stint_task *t)
{
    return t->text_len + sizeof(*t) + strlen(t->rules) +
           (t->depends != NULL ? strlen(t->depends) : 0);
}

static size_t task_parents(const struct stint_task *t)
{
    size_t n = t->depends != NULL;
    for (const char *p = t->depends; p != NULL && *p != '\0'; p++)
        n += *p == ' ';
    return n;
}

static int has_other_rule(const char *rules, const char *before,
                          const char *key)
{
    const char *own = batch_rule(rules, key), *other = batch_rule(before, key);
    size_t len = own != NULL ? strcspn(own, " ") : 0;
    return own != NULL && (other == NULL || strcspn(other, " ") != len ||
                           memcmp(own, other, len) != 0);
}

/* Returns how many of a call's bytes the task counts as. Beside its size, it
 * gets a share for each limit, for each batch that the task before it does not
 * name, and one if it has a unique key or parents. */
static size_t task_weight(const struct window *w, const struct chunk *b,
                          const struct stint_task *t)
{
    if (*t->rules == '\0' && t->depends == NULL)
        return task_bytes(t);
    const char *before = b->n > 0 ? window_task(w, b->last)->rules : "";
    size_t n = has_other_rule(t->rules, before, "batch=") +
               has_other_rule(t->rules, before, "behind=");
    for (const char *p = batch_rule(t->rules, "limit="); p != NULL;
         p = batch_rule(p + 1, "limit="))
        n++;
    size_t is_tied = t->depends != NULL || batch_rule(t->rules, "unique=");
    return task_bytes(t) + n * (CHUNK_BYTES_MAX / CHUNK_NAMES_MAX) +
           is_tied * (CHUNK_BYTES_MAX / CHUNK_TIED_MAX);
}

/* ---- Chunks ------------------------------------------------------------- */

/* Returns "rules after=PART/ID after=…", which the caller frees, or NULL
 * without memory. */
static char *rules_with_parents(struct stint *s, const struct stint_task *t)
{
    size_t n = task_parents(t), used;
    const char *at = t->depends;
    char ref[TASK_REF_CAP];
    size_t cap =
        strlen(t->rules) + strlen(t->depends) + (7 + PARTS_SUFFIX_MAX) * n + 1;
    char *text = malloc(cap);
    if (text == NULL)
        return NULL;
    used = (size_t)snprintf(text, cap, "%s", t->rules);
    while (task_parent_next(&at, ref)) {
        parents_locate(s, ref, sizeof(ref));
        used += (size_t)snprintf(text + used, cap - used, " after=%s", ref);
    }
    return text;
}

static int chunk_prepare(const struct window *w, struct chunk *b,
                         struct stint_err *err)
{
    const stint_task *tasks[CHUNK_TASKS_MAX];
    group_name base;
    size_t n = 0;
    const char *inherits =
        window_task(w, b->first)->inherits_nothing ? "" : "i";
    if (b->parts > 1)
        snprintf(b->head, sizeof(b->head), "%d%s %d", b->again, inherits,
                 b->parts);
    else
        snprintf(b->head, sizeof(b->head), "%d%s", b->again, inherits);
    for (size_t k = 0, i = b->first; k < b->n; k++, i = w->next[i])
        if (*window_task(w, i)->rules != '\0')
            tasks[n++] = window_task(w, i);
    if (n == 0)
        return 0;
    part_name(base, b->group, b->part);
    return batch_join(w->q->s, base, tasks, n, b->head, &b->tickets, err);
}

static void chunk_send(const struct window *w, struct chunk *b)
{
    struct args a;
    group_name base;
    char *rules[CHUNK_TASKS_MAX];
    size_t n_rules = 0;
    args_init(&a);
    args_add_str(&a, b->tickets != NULL ? b->tickets : b->head);
    for (size_t k = 0, i = b->first; k < b->n; k++, i = w->next[i]) {
        const struct stint_task *t = window_task(w, i);
        args_add_str(&a, t->id);
        args_add_str(&a, t->function);
        args_add_str(&a, t->start);
        args_add_str(&a, t->stop);
        const char *told =
            w->q->watch_rule != NULL ? w->q->watch_rule : t->rules;
        if (t->depends != NULL)
            told = rules[n_rules++] = rules_with_parents(w->q->s, t);
        if (told != NULL)
            args_add_str(&a, told);
        else
            a.failed = 1;
        args_add(&a, t->text, t->text_len);
    }
    part_name(base, b->group, b->part);
    script_call(&w->q->s->caller, SCRIPT_QUEUE_TASK, base, &a, client_keep,
                &b->answer);
    args_close(&a);
    if (w->q->watch_rule != NULL)
        w->q->on_sent(base, w->q->arg);
    w->q->watch_rule = NULL;
    while (n_rules > 0)
        free(rules[--n_rules]);
}

/* Notes the tasks that were not queued because another task has their unique
 * key. */
static void chunk_note_duplicates(const struct window *w, const struct chunk *b)
{
    const struct redisReply *r = b->answer.reply;
    size_t len, k = 0, at = b->first;
    for (size_t i = 1; i + 3 < reply_n(r); i += 4) {
        for (; k < (size_t)reply_i64(r, i) && k + 1 < b->n; k++)
            at = w->next[at];
        stint_task *t = w->q->tasks[w->q->done + at];
        t->duplicate = strcmp(reply_str(r, i + 1, &len), "KEPT") == 0
                           ? "kept"
                           : "replaced";
        snprintf(t->holder, sizeof(t->holder), "%s", reply_str(r, i + 3, &len));
    }
}

/* Gives unique keys to the tasks whose functions demand one. The chunk has
 * queued nothing, so its tasks go out anew. */
static int chunk_make_unique(const struct window *w, const struct chunk *b,
                             struct stint_err *err)
{
    const struct redisReply *r = b->answer.reply;
    size_t len, k = 0, at = b->first;
    for (size_t i = 1; i + 3 < reply_n(r); i += 4) {
        for (; k < (size_t)reply_i64(r, i) && k + 1 < b->n; k++)
            at = w->next[at];
        if (task_inherit_unique(w->q->tasks[w->q->done + at],
                                reply_str(r, i + 3, &len), b->parts, err))
            return -1;
    }
    return 0;
}

/* Gives the tasks whose ids Stint has made the ids that lie in the parts of their
 * limits. Returns how many they are. The chunk has queued nothing. */
static size_t chunk_move(const struct window *w, const struct chunk *b)
{
    const struct redisReply *r = b->answer.reply;
    size_t len, k = 0, at = b->first, n = 0;
    for (size_t i = 1; i + 3 < reply_n(r); i += 4) {
        for (; k < (size_t)reply_i64(r, i) && k + 1 < b->n; k++)
            at = w->next[at];
        stint_task *t = w->q->tasks[w->q->done + at];
        const char *id = strrchr(reply_str(r, i + 3, &len), ' ');
        if (t->has_made_id && id != NULL) {
            snprintf(t->id, sizeof(t->id), "%s", id + 1);
            n++;
        }
    }
    return n;
}

static int chunk_has_code(const struct chunk *b, const char *code)
{
    size_t len;
    return reply_n(b->answer.reply) >= 5 &&
           strcmp(reply_str(b->answer.reply, 2, &len), code) == 0;
}

static int is_duplicate(const char *word)
{
    return strcmp(word, "KEPT") == 0 || strcmp(word, "REPLACED") == 0;
}

static int chunk_is_queued(const struct chunk *b)
{
    size_t len, n = reply_n(b->answer.reply);
    return n > 0 &&
           (n < 5 || is_duplicate(reply_str(b->answer.reply, 2, &len)));
}

/* Reads the answer to a chunk. Returns -1 if a task was refused. */
static int chunk_judge(const struct window *w, const struct chunk *b,
                       struct stint_err *err)
{
    const struct redisReply *r = b->answer.reply;
    struct queueing *q = w->q;
    size_t len, n = reply_n(r), at = b->first;
    if (n < 5)
        return 0;
    if (is_duplicate(reply_str(r, 2, &len))) {
        chunk_note_duplicates(w, b);
        return 0;
    }
    for (size_t i = 1; i + 3 < n && q->errors != NULL; i += 4)
        errors_add(q->errors, reply_str(r, i + 2, &len), "%s",
                   reply_str(r, i + 3, &len));
    size_t index = (size_t)reply_i64(r, 1);
    for (size_t k = 0; k < index && k + 1 < b->n; k++)
        at = w->next[at];
    q->bad = q->done + at;
    q->is_refused = 1;
    const char *word = reply_str(r, 2, &len);
    return err_set(err,
                   strcmp(word, "EXISTS") == 0     ? STINT_EXISTS
                   : strcmp(word, "NOTFOUND") == 0 ? STINT_NOT_FOUND
                   : strcmp(word, "STATE") == 0    ? STINT_STATE
                                                   : STINT_INVALID,
                   "%.90s: %s %.220s", q->tasks[q->bad]->id,
                   reply_str(r, 3, &len), reply_str(r, 4, &len));
}

static void chunk_mark(struct window *w, const struct chunk *b, int state)
{
    for (size_t k = 0, i = b->first; k < b->n; k++, i = w->next[i])
        w->state[i] = (unsigned char)state;
}

/* Call it if no answer came. The next try accepts an equal task only if Redis
 * may have carried out this call. */
static void chunk_doubt(struct window *w, const struct chunk *b)
{
    if (b->answer.err.code == STINT_UNKNOWN)
        chunk_mark(w, b, TASK_UNKNOWN);
}

/* Handles the error "PARTS N", which says that the group has N parts. N is 0
 * while that number is being changed. */
static int chunk_reroute(struct window *w, const struct chunk *b,
                         struct stint_err *err)
{
    const char *text = strchr(b->answer.err.text, ' ');
    int n = text != NULL ? (int)strtol(text, NULL, 10) : 0;
    if (n == 0) {
        w->last = (struct stint_err){0};
        err_set(&w->last, STINT_BUSY,
                "the parts of group %.60s are being "
                "changed; if that does not end, run stint group again",
                b->group);
        return parts_refresh(w->q->s, b->group, err) < 0 ? -1 : 0;
    }
    if (parts_learn(w->q->s, b->group, n, 1) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* Notes what became of the chunk: its tasks are DONE, or must be sent again.
 * Returns -1 if queueing has failed. */
static int chunk_hear(struct window *w, struct chunk *b, struct stint_err *err)
{
    const struct stint_err *why = &b->answer.err;
    if (b->answer.reply != NULL || why->code != STINT_UNREACHABLE)
        w->q->sent = 1;
    if (chunk_has_code(b, "UNIQUE"))
        return chunk_make_unique(w, b, err);
    if (chunk_has_code(b, "ELSEWHERE") && chunk_move(w, b) > 0)
        return 0;
    if (b->answer.reply != NULL) {
        if (chunk_judge(w, b, err))
            return -1;
        chunk_mark(w, b, TASK_DONE);
        w->heard++;
        return 0;
    }
    w->q->away = b->group;
    if (why->code == STINT_PARTS)
        return chunk_reroute(w, b, err);
    if (!client_may_retry(why->code))
        return err_set(err, why->code, "%s", why->text);
    w->last = *why;
    w->most = FLIGHT_MAX;
    chunk_doubt(w, b);
    return 0;
}

/* ---- Windows ------------------------------------------------------------ */

/* Returns how many tasks from q->done on may be under way at once. A task whose
 * parents are in other parts waits until they are in Redis. */
static size_t window_size(const struct window *w)
{
    const struct queueing *q = w->q;
    size_t bytes = 0, most = (size_t)FLIGHT_MAX * CHUNK_TASKS_MAX, i;
    for (i = 0; i < w->room && q->done + i < q->n; i++) {
        const struct stint_task *t = window_task(w, i);
        bytes += task_bytes(t);
        if (most < w->room && (parts_of(q->s, t->group) > 1 ||
                               strcmp(t->group, window_task(w, 0)->group) != 0))
            most = w->room;
        if (i > 0 && (i >= most || bytes > BYTES_MAX))
            break;
        if (t->generation > window_task(w, 0)->generation &&
            parents_are_far(q->s, t))
            break;
    }
    return i;
}

static struct chunk *chunk_new(struct window *w, const struct stint_task *t,
                               int part)
{
    if (ARRAY_RESERVE(&w->chunks, &w->chunks_room, w->n_chunks + 1))
        return NULL;
    struct chunk *b = &w->chunks[w->n_chunks++];
    *b = (struct chunk){.group = t->group,
                        .part = part,
                        .parts = parts_of(w->q->s, t->group),
                        .is_open = 1};
    return b;
}

/* Returns the open chunk for that part of the group, or NULL. */
static struct chunk *chunk_open(struct window *w, const char *group, int part)
{
    for (size_t k = w->n_chunks; k-- > 0;) {
        struct chunk *b = &w->chunks[k];
        if (b->is_open && b->part == part && strcmp(b->group, group) == 0)
            return b;
    }
    return NULL;
}

/* Finds the chunk for task i. *found is NULL if that task, and all later ones
 * for the same part, must wait for the next sending. Returns -1 without
 * memory. */
static int window_chunk(struct window *w, size_t i, struct chunk **found)
{
    const struct stint_task *t = window_task(w, i);
    int parts = parts_of(w->q->s, t->group);
    int part = part_of_id(t->id, parts);
    struct chunk *b = chunk_open(w, t->group, part);
    int again = w->state[i] == TASK_UNKNOWN;
    if (b != NULL && b->parts == parts && b->again == again &&
        window_task(w, b->first)->inherits_nothing == t->inherits_nothing &&
        b->n < CHUNK_TASKS_MAX &&
        b->bytes + task_weight(w, b, t) <= CHUNK_BYTES_MAX &&
        b->parents + task_parents(t) <= CHUNK_PARENTS_MAX) {
        *found = b;
        return 0;
    }
    *found = NULL;
    if (b != NULL)
        b->is_open = 0; /* no later task may overtake this one */
    if (w->n_chunks >= w->most)
        return 0;
    b = chunk_new(w, t, part);
    if (b == NULL)
        return -1;
    b->again = again;
    *found = b;
    return 0;
}

/* Distributes the tasks that are not in Redis yet among chunks. */
static int window_deal(struct window *w, struct stint_err *err)
{
    w->n_chunks = 0;
    for (size_t i = 0; i < w->n; i++) {
        if (w->state[i] == TASK_DONE)
            continue;
        if (client_register(w->q->s, window_task(w, i)->group, err))
            return -1;
        struct chunk *b;
        if (window_chunk(w, i, &b))
            return err_set(err, STINT_NOMEM, "out of memory");
        if (b == NULL)
            continue;
        b->bytes += task_weight(w, b, window_task(w, i));
        if (b->n++ == 0)
            b->first = i;
        else
            w->next[b->last] = i;
        b->last = i;
        b->parents += task_parents(window_task(w, i));
    }
    return 0;
}

/* Sends the chunks and reads all answers, even after one that has failed, so
 * that what is in Redis is counted. The first error wins. */
static int window_send(struct window *w, struct stint_err *err)
{
    size_t done = w->q->done;
    int rc = 0;
    for (size_t i = 0; i < w->n; i++)
        done += w->state[i] == TASK_DONE;
    for (size_t k = 0; k < w->n_chunks && rc == 0; k++)
        rc = chunk_prepare(w, &w->chunks[k], err);
    for (size_t k = 0; k < w->n_chunks; k++) {
        if (rc == 0)
            chunk_send(w, &w->chunks[k]);
        free(w->chunks[k].tickets);
    }
    if (rc)
        return -1;
    w->q->s->store->ops->wait(w->q->s->store);
    w->heard = 0;
    w->last = (struct stint_err){0};
    for (size_t k = 0; k < w->n_chunks; k++) {
        struct chunk *b = &w->chunks[k];
        size_t n = b->n;
        if (rc == 0)
            rc = chunk_hear(w, b, err);
        else if (chunk_is_queued(b))
            chunk_mark(w, b, TASK_DONE);
        else
            chunk_doubt(w, b);
        if (rc == 0 && w->state[b->first] == TASK_DONE) {
            done += n;
            if (w->q->fn != NULL)
                w->q->fn(done, w->q->n, w->q->arg);
        }
        client_reply_free(b->answer.reply);
        b->answer.reply = NULL;
    }
    return rc;
}

/* Sets the state that the tasks have before the first sending. */
static void window_begin(struct window *w)
{
    const struct queueing *q = w->q;
    for (size_t i = 0; i < w->n; i++)
        q->tasks[q->done + i]->duplicate = NULL;
    for (size_t i = 0; i < w->n; i++)
        w->state[i] =
            q->again == QUEUEING_AGAIN ||
                    (q->again == QUEUEING_AS_SENT && window_task(w, i)->sent)
                ? TASK_UNKNOWN
                : TASK_NEW;
}

/* Notes in the tasks which of them may be in Redis. */
static void window_note(const struct window *w)
{
    for (size_t i = 0; i < w->n; i++)
        w->q->tasks[w->q->done + i]->sent = w->state[i] != TASK_NEW;
}

static int window_is_done(const struct window *w)
{
    return memchr(w->state, TASK_NEW, w->n) == NULL &&
           memchr(w->state, TASK_UNKNOWN, w->n) == NULL;
}

/* Sends until all of the window is in Redis, or the time is up. */
static int window_queue(struct window *w, struct stint_err *err)
{
    int tries = 0, news = 0;
    int64_t until_ms = clock_mono_ms() + w->q->s->timeout_ms;
    window_begin(w);
    for (;;) {
        if (window_deal(w, err) || window_send(w, err))
            return -1;
        if (window_is_done(w))
            return 0;
        if (w->heard > 0) { /* Progress restarts the timeout. */
            until_ms = clock_mono_ms() + w->q->s->timeout_ms;
            tries = news = 0;
        }
        if (w->last.code == STINT_OK && (w->heard > 0 || ++news < NEWS_MAX))
            /* Only further chunks or other parts are left, so do not wait. */
            continue;
        if (client_pause(w->q->s, ++tries, until_ms))
            return err_set(err, w->last.code ? w->last.code : STINT_BUSY, "%s",
                           w->last.code ? w->last.text
                                        : "the group's parts keep changing");
    }
}

static int window_init(struct window *w, struct queueing *q)
{
    *w = (struct window){.q = q,
                         .room = q->n < WINDOW_MAX ? q->n : WINDOW_MAX,
                         .most = SIZE_MAX};
    w->state = calloc(w->room + 1, sizeof(*w->state));
    w->next = calloc(w->room + 1, sizeof(*w->next));
    return w->state != NULL && w->next != NULL ? 0 : -1;
}

int queue_send(struct queueing *q, struct stint_err *err)
{
    struct window w;
    int rc =
        window_init(&w, q) ? err_set(err, STINT_NOMEM, "out of memory") : 0;
    while (rc == 0 && q->done < q->n) {
        w.n = window_size(&w);
        rc = window_queue(&w, err);
        window_note(&w);
        size_t done = 0;
        while (done < w.n && w.state[done] == TASK_DONE)
            done++;
        q->done += done;
    }
    free(w.state);
    free(w.next);
    free(w.chunks);
    return rc;
}
