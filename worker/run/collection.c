/* SPDX-License-Identifier: MIT */
#include "collection.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ending.h"
#include "err.h"
#include "frame.h"
#include "result.h"

/* Each task stores so much of the call's output, or its equal share of
 * OUTPUT_BYTES_MAX. All of it could be 64 MiB for one call. */
#define SHARED_BYTES_LEAST 2000
#define ANSWER_BYTES_MAX                                                       \
    (LARGE_BYTES_MAX + RESULT_BYTES_MAX) /* of a program's line */

static char *text_copy(const char *text, size_t len)
{
    char *copy = text != NULL ? strndup(text, len) : NULL;
    check(copy != NULL || text == NULL);
    return copy;
}

/* ---- The call ------------------------------------------------------------ */

static void member_init(struct member *m, struct collection *c, struct run *run)
{
    m->collection = c;
    m->run = run;
    m->id = text_copy(run->id, strlen(run->id));
    snprintf(m->name, sizeof(m->name), "%s@%" PRIu64, run->id, run->fence);
    m->line_at = c->lines.len;
    capture_init(&m->log, run->may_clear);
    check(buf_add(&c->lines, run->json, run->json_len) == 0);
    check(buf_add_str(&c->lines, "\n") == 0);
}

struct collection *collection_new(struct run *const *runs, int n)
{
    const struct run *longest = runs[0];
    int is_echoed = 1, is_secret = 0, may_clear = 1;
    struct collection *c = calloc(1, sizeof(*c));
    check(c != NULL);
    c->members = calloc((size_t)n, sizeof(*c->members));
    check(c->members != NULL);
    c->n = c->n_open = n;
    pthread_mutex_init(&c->lock, NULL);
    buf_init(&c->answer, ANSWER_BYTES_MAX);
    size_t bytes = 0;
    for (int i = 0; i < n; i++)
        bytes += runs[i]->json_len + 1;
    buf_init(&c->lines, bytes);
    for (int i = 0; i < n; i++) {
        member_init(&c->members[i], c, runs[i]);
        is_echoed &= runs[i]->is_echoed;
        may_clear &= runs[i]->may_clear;
        is_secret |= runs[i]->is_secret;
        if (runs[i]->timeout_ms > longest->timeout_ms)
            longest = runs[i];
    }
    c->run = (struct run){.id = c->members[0].id,
                          .function = runs[0]->function,
                          .fence = runs[0]->fence,
                          .attempt = runs[0]->attempt,
                          .timeout_ms = longest->timeout_ms,
                          .has_default_timeout = longest->has_default_timeout,
                          .deadline_wall_ms = longest->deadline_wall_ms,
                          .json = c->lines.data,
                          .json_len = c->lines.len,
                          .task = json_object(),
                          .how = runs[0]->how,
                          .settings = runs[0]->settings,
                          .is_secret = is_secret,
                          .is_echoed = is_echoed,
                          .may_clear = may_clear,
                          .collection = c};
    return c;
}

void collection_free(struct collection *c)
{
    if (c == NULL)
        return;
    for (struct member *m = c->members; m < c->members + c->n; m++) {
        stint_run_clear(&m->pub);
        capture_close(&m->log);
        free(m->id);
        free(m->result);
        free(m->error);
        free(m->error_class);
        free(m->cause);
        free(m->traceback);
    }
    json_decref(c->run.task);
    pthread_mutex_destroy(&c->lock);
    buf_close(&c->lines);
    buf_close(&c->answer);
    free(c->members);
    free(c->pubs);
    free(c);
}

int collection_is_settled(struct collection *c)
{
    pthread_mutex_lock(&c->lock);
    int is_settled = c->n_open == 0;
    pthread_mutex_unlock(&c->lock);
    return is_settled;
}

/* Most functions answer in order, so the search goes on where it ended. */
struct member *collection_find(struct collection *c, const char *word)
{
    for (int i = 0; word != NULL && i < c->n; i++) {
        struct member *m = &c->members[c->found];
        if (strcmp(m->name, word) == 0 || strcmp(m->id, word) == 0)
            return m;
        c->found = (c->found + 1) % c->n;
    }
    return NULL;
}

/* ---- Members ------------------------------------------------------------- */

static enum member_state member_state(struct member *m)
{
    pthread_mutex_lock(&m->collection->lock);
    enum member_state state = m->state;
    pthread_mutex_unlock(&m->collection->lock);
    return state;
}

int member_is_open(struct member *m)
{
    return member_state(m) == MEMBER_OPEN;
}

/* Returns whether it was open. */
static int member_settle(struct member *m, enum member_state state,
                         const struct run_result *end)
{
    pthread_mutex_lock(&m->collection->lock);
    int was_open = m->state == MEMBER_OPEN;
    if (was_open) {
        m->collection->n_open--;
        m->state = state;
        m->end = *end;
        m->end.result = m->result = text_copy(end->result, end->result_len);
        m->end.error = m->error = text_copy(end->error, ERROR_BYTES_MAX);
        m->end.error_class = m->error_class =
            text_copy(end->error_class, ERROR_BYTES_MAX);
        m->end.cause = m->cause = text_copy(end->cause, CAUSE_BYTES_MAX);
        m->end.traceback = m->traceback =
            text_copy(end->traceback, OUTPUT_BYTES_MAX);
    }
    pthread_mutex_unlock(&m->collection->lock);
    return was_open;
}

void member_answer(struct member *m, const struct run_result *answer)
{
    (void)member_settle(m, MEMBER_ANSWERED, answer); /* the first one stands */
}

int member_cancel(struct member *m, enum run_outcome why)
{
    char error[ERROR_BYTES_MAX + 1] = "";
    const struct run_result end = {.outcome = why, .error = error};
    ending_describe(m->run, why, error);
    if (!member_settle(m, MEMBER_CANCELLED, &end))
        return 0;
    if (m->collection->on_cancel != NULL)
        m->collection->on_cancel(m);
    return 1;
}

int member_judge(struct member *m, const struct run_result *call,
                 struct run_result *result)
{
    const char *fault = m->collection->fault;
    enum member_state state = member_state(m);
    if (state != MEMBER_OPEN) {
        *result = m->end;
    } else if (call->outcome == RUN_COMPLETED && fault[0] != '\0') {
        /* The wrong line may have said that this task failed. */
        *result = (struct run_result){.outcome = RUN_FAILED, .error = fault};
    } else {
        *result = *call;
        result->result = NULL;
        result->result_len = 0;
    }
    return state == MEMBER_ANSWERED;
}

void member_log(struct member *m, const char *text, size_t len)
{
    pthread_mutex_lock(&m->collection->lock);
    capture_add(&m->log, PIPE_OUT, text, len);
    pthread_mutex_unlock(&m->collection->lock);
}

static void shared_add(struct capture *to, const char *text, size_t len, int n)
{
    size_t most = OUTPUT_BYTES_MAX / (size_t)n;
    if (most < SHARED_BYTES_LEAST)
        most = SHARED_BYTES_LEAST;
    size_t at = len > most ? len - most : 0;
    while (at < len && (text[at] & 0xc0) == 0x80) /* within a character */
        at++;
    if (at > 0)
        capture_add(to, PIPE_OUT, "[...]", strlen("[...]"));
    capture_add(to, PIPE_OUT, text + at, len - at);
}

int member_output(struct member *m, const char *shared, size_t len,
                  struct buf *to)
{
    pthread_mutex_lock(&m->collection->lock);
    int is_new = capture_news(&m->log, to);
    if (!is_new)
        capture_output(&m->log, to);
    pthread_mutex_unlock(&m->collection->lock);
    if (len == 0)
        return is_new;
    struct capture both;
    capture_init(&both, 0);
    if (to->len > 0)
        capture_add(&both, PIPE_OUT, to->data, to->len);
    shared_add(&both, shared, len, m->collection->n);
    buf_clear(to);
    capture_output(&both, to);
    capture_close(&both);
    return is_new;
}

/* ---- For a C function in this process ------------------------------------ */

static struct stint_run *pub_call(struct stint_run *pub)
{
    return ((struct member *)pub)->collection->call;
}

static int pub_is_cancelled(struct stint_run *pub)
{
    return stint_run_is_cancelled(pub_call(pub)) ||
           member_state((struct member *)pub) == MEMBER_CANCELLED;
}

static void pub_progress(struct stint_run *pub, double percent,
                         const char *text)
{
    stint_run_progress(pub_call(pub), percent, text);
}

static void pub_log(struct stint_run *pub, const char *text, size_t len)
{
    member_log((struct member *)pub, text, len);
}

static int64_t pub_mono_ms(struct stint_run *pub)
{
    return stint_run_mono_ms(pub_call(pub));
}

static void pub_on_answer(struct stint_run *pub, const struct run_result *r)
{
    if (!stint_run_is_cancelled(pub_call(pub)))
        member_answer((struct member *)pub, r);
}

void collection_show(struct collection *c, struct stint_run *call)
{
    static const struct stint_run_ops ops = {.is_cancelled = pub_is_cancelled,
                                             .progress = pub_progress,
                                             .log = pub_log,
                                             .mono_ms = pub_mono_ms};
    c->call = call;
    c->pubs = calloc((size_t)c->n, sizeof(struct stint_run *));
    check(c->pubs != NULL);
    for (int i = 0; i < c->n; i++) {
        struct member *m = &c->members[i];
        int64_t shorter_ms = c->run.timeout_ms - m->run->timeout_ms;
        stint_run_show(&m->pub, m->run, call->end_mono_ms - shorter_ms);
        m->pub.id = m->id; /* our copies: a thread may outlive the run */
        m->pub.json = c->lines.data + m->line_at;
        m->pub.ops = &ops;
        m->pub.on_answer = pub_on_answer;
        c->pubs[i] = &m->pub;
    }
    call->json = "{}";
    call->json_len = strlen(call->json);
    call->members = c->pubs;
    call->n_members = (size_t)c->n;
}

/* ---- The answers of a program -------------------------------------------- */

/* Returns what is wrong with the line, or NULL. */
static const char *answer_take(struct collection *c, const char *line,
                               size_t len)
{
    json_t *o = frame_tree(line, len);
    struct member *m =
        collection_find(c, json_string_value(json_object_get(o, "id")));
    const char *why = !json_is_object(o) ? "is not a JSON object"
                      : m == NULL        ? "has no id of a task of this call"
                                         : NULL;
    if (why == NULL) {
        char error[ERROR_BYTES_MAX + 1];
        const json_t *failure = json_object_get(o, "error");
        struct run_result r = failure != NULL && !json_is_null(failure)
                                  ? result_of_failed(o, error)
                                  : result_of_done(line, error);
        member_answer(m, &r);
    }
    json_decref(o);
    return why;
}

static void answer_end(struct collection *c)
{
    const struct buf *line = &c->answer;
    const char *why = NULL;
    c->n_answers += c->n_answers < INT32_MAX;
    if (c->is_too_long)
        why = "is too long";
    else if (line->len > 0 && strspn(line->data, " \t\r") < line->len)
        why = answer_take(c, line->data, line->len);
    if (why != NULL && c->fault[0] == '\0')
        snprintf(c->fault, sizeof(c->fault), "line %d of the answers %s",
                 c->n_answers, why);
    buf_clear(&c->answer);
    c->is_too_long = 0;
}

void collection_read(struct collection *c, const char *data, size_t len)
{
    while (len > 0) {
        const char *end = memchr(data, '\n', len);
        size_t n = end != NULL ? (size_t)(end - data) : len;
        c->is_too_long |= buf_add(&c->answer, data, n) < 0;
        if (end == NULL)
            return;
        answer_end(c);
        data += n + 1;
        len -= n + 1;
    }
}
