/* SPDX-License-Identifier: MIT */
/* Gets the statuses and results of the tasks that a task depends on, before it
 * runs: run.parents. Calls go in rounds, one for each part of a group. A reply
 * brings about 256 KiB of results and the size of the rest, so there are rounds
 * until all results are there.
 *
 * If results are gone, or too large together, run.parents is not an object but
 * a text that says why. A run that reads it fails; a task that only wanted to
 * run later than its parents is not harmed.
 *
 * Large results are loaded last, piece by piece. They stay text, and run.parents
 * has no "result" for them. */
#include "calls/calls.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/part.h"
#include "task/seal.h"

/* One call: the parents in one part of a group. */
struct question {
    struct worker *worker;
    struct held *held;
    char group[STINT_NAME_LEN + 1];
    json_t *names; /* as the task names them: ID, or GROUP/ID */
};

static void round_end(struct worker *w, struct held *h);

/* Finds the part that "ID" or "GROUP/ID" lives in. Returns the id. */
static const char *parent_group(const struct worker *w, const struct held *h,
                                const char *name,
                                char group[static STINT_NAME_LEN + 1])
{
    const char *slash = strchr(name, '/');
    const char *id = slash != NULL ? slash + 1 : name;
    const char *own =
        h->parents.n_groups > 0
            ? reaper_group_name(&w->reaper, h->parents.n_groups - 1)
            : h->group->shown;
    if (own == NULL) /* the fleet has just dropped it */
        own = h->group->shown;
    snprintf(group, STINT_NAME_LEN + 1, "%.*s",
             slash != NULL ? (int)(slash - name) : STINT_NAME_LEN,
             slash != NULL ? name : own);
    part_name(group, group, part_of_id(id, reaper_parts_of(&w->reaper, group)));
    return id;
}

/* ---- The reply ----------------------------------------------------------- */

/* Bytes of a result as JSON. */
static size_t result_size(const json_t *result)
{
    return json_dumpb(result, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY);
}

/* Notes that the parent `name` has the large result of this outcome. */
static void large_note(const struct question *a, const char *name,
                       const json_t *outcome)
{
    struct held_parents *p = &a->held->parents;
    const char *slash = strchr(name, '/');
    if (p->large == NULL)
        p->large = json_object();
    check(
        json_object_set_new(p->large, name,
                            json_pack("{s:s, s:s, s:s, s:I}", "part", a->group,
                                      "id", slash != NULL ? slash + 1 : name,
                                      "digest", large_digest(outcome), "bytes",
                                      (json_int_t)large_bytes(outcome))) == 0);
}

/* Reads a parent from its five elements. Leaves "result" out if that is gone;
 * but a task that runs however its parents end gets null. "locked" says why it
 * cannot be decrypted. */
static json_t *parent_read(const struct question *a, const char *name,
                           const struct redisReply *reply, size_t at)
{
    const struct worker *w = a->worker;
    struct held *h = a->held;
    struct task_state st;
    size_t len, task_len;
    const char *record = reply_str(reply, at, &len);
    const char *task = reply_str(reply, at + 1, &task_len);
    int is_there = strcmp(task, "+") == 0;
    int is_known = len > 0 && task_state_decode(&st, record, len) == 0;
    if (!is_known)
        task_state_decode(&st, NULL, 0);
    const char *outcome = reply_str(reply, at + 3, &len);
    json_t *payload = len > 0 ? json_loadb(outcome, len, 0, NULL) : NULL;
    json_t *one = json_object();
    char why[KEYRING_WHY];
    int64_t key = seal_lacked_key(&w->keys, payload);
    if (key != 0)
        h->parents.lacked_key = key;
    if (seal_open(&w->keys, "", payload, why))
        check(json_object_set_new(one, "locked", json_string(why)) == 0);
    json_t *result = json_object_get(payload, "result");
    int is_gone = !(is_there && strcmp(st.status, "COMPLETED") == 0) &&
                  !st.discard && !h->record.anyway;
    json_object_set_new(one, "status",
                        json_string(is_known || is_there ? st.status : "GONE"));
    if (!is_gone && large_digest(payload) != NULL)
        large_note(a, name, payload);
    else if (!is_gone)
        json_object_set(one, "result", result != NULL ? result : json_null());
    if (result != NULL)
        h->parents.given += result_size(result);
    json_decref(payload);
    return one;
}

static void on_task_status(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct question *a = arg;
    struct worker *w = a->worker;
    struct held *h = a->held;
    size_t n_read = reply != NULL ? (reply_n(reply) - 1) / 5 : 0;
    for (size_t i = 0; i < n_read && i < json_array_size(a->names); i++) {
        const char *name = json_string_value(json_array_get(a->names, i));
        json_object_set_new(h->run.parents, name,
                            parent_read(a, name, reply, 1 + 5 * i));
    }
    if (n_read < json_array_size(a->names))
        h->parents.withheld += (size_t)reply_i64(reply, 1 + 5 * n_read);
    if (reply == NULL) {
        log_debug(w->log, log_event("call"), log_text("verb", "task_status"),
                  log_text("group", a->group), log_text("error", err->text));
        w->redis.parents_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
    }
    json_decref(a->names);
    free(a);
    if (--h->parents.n_calls == 0) {
        round_end(w, h);
        worker_wake(w);
    }
}

/* ---- The calls ----------------------------------------------------------- */

static void question_ask(struct question *a)
{
    struct args args;
    const json_t *name;
    size_t i;
    args_init(&args);
    args_add_str(&args, "outcomes");
    json_array_foreach (a->names, i, name) {
        char group[STINT_NAME_LEN + 1];
        args_add_str(&args, parent_group(a->worker, a->held,
                                         json_string_value(name), group));
    }
    script_call(a->worker->redis.caller, SCRIPT_TASK_STATUS, a->group, &args,
                on_task_status, a);
    args_close(&args);
}

/* Begins a round: asks for all parents that have no answer yet. Returns the
 * number of calls. */
static int round_begin(struct worker *w, struct held *h)
{
    struct question *calls[DEPENDS_MAX];
    int n = 0;
    const char *name;
    json_t *one;
    json_object_foreach (h->run.parents, name, one) {
        char group[STINT_NAME_LEN + 1];
        int c = 0;
        if (!json_is_null(one))
            continue;
        parent_group(w, h, name, group);
        while (c < n && strcmp(calls[c]->group, group) != 0)
            c++;
        if (c == DEPENDS_MAX)
            break; /* no task has so many parents */
        if (c == n) {
            calls[n] = calloc(1, sizeof(*calls[n]));
            check(calls[n] != NULL);
            calls[n]->worker = w;
            calls[n]->held = h;
            memcpy(calls[n]->group, group, sizeof(group));
            calls[n++]->names = json_array();
        }
        json_array_append_new(calls[c]->names, json_string(name));
    }
    h->parents.stage = PARENTS_ASKED;
    h->parents.n_calls = n;
    h->parents.withheld = 0;
    for (int c = 0; c < n; c++)
        question_ask(calls[c]);
    return n;
}

/* ---- After a round ------------------------------------------------------- */

/* Replaces the results by a text that says why there are none. */
static void parents_refuse(struct held *h, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void parents_refuse(struct held *h, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    json_t *why = json_vsprintf(format, ap);
    va_end(ap);
    check(why != NULL);
    json_decref(h->run.parents);
    h->run.parents = why;
}

/* A child gets its task in the same frame as the results. */
static int parents_are_too_large(struct held *h)
{
    size_t most = h->type->runs_on == EXECUTOR_CHILDREN
                      ? FRAME_BYTES_MAX - h->run.json_len
                      : PARENTS_BYTES_MAX;
    if (h->parents.given <= most)
        return 0;
    parents_refuse(h,
                   "its parents returned %zu bytes%s, and a run is given %zu "
                   "at most: let them return names of files, or gather the "
                   "results in steps",
                   h->parents.given + h->parents.withheld,
                   h->parents.withheld > 0 ? ", with their output" : "", most);
    return 1;
}

/* Asks again for parents that were not found; only_ids: for those without a
 * group. Returns how many there are. */
static int missing_forget(struct held *h, int only_ids)
{
    const char *name;
    json_t *one;
    int n = 0;
    json_object_foreach (h->run.parents, name, one) {
        const char *is = json_string_value(json_object_get(one, "status"));
        if (strcmp(is, "GONE") != 0 || (only_ids && strchr(name, '/') != NULL))
            continue;
        json_object_set_new(h->run.parents, name, json_null());
        n++;
    }
    return n;
}

/* Looks further for parents that were not found: first in parts that this
 * worker did not know, then, for ids without a group, in each group of the
 * fleet. 1: there is more to ask. */
static int missing_look_further(struct worker *w, struct held *h)
{
    if (!h->parents.has_doubted) {
        h->parents.has_doubted = missing_forget(h, 0) > 0;
        if (h->parents.has_doubted)
            w->fleet.due_mono_ms = 0;
        return h->parents.has_doubted;
    }
    const char *name;
    do
        name = reaper_group_name(&w->reaper, h->parents.n_groups++);
    while (name != NULL && strchr(name, '~') != NULL); /* a part */
    return name != NULL && missing_forget(h, 1) > 0;
}

/* Refuses the results if one is missing. */
static void parents_judge(struct held *h)
{
    const char *name;
    json_t *one;
    json_object_foreach (h->run.parents, name, one) {
        const char *is = json_string_value(json_object_get(one, "status"));
        const char *locked = json_string_value(json_object_get(one, "locked"));
        if (locked == NULL && (json_object_get(one, "result") != NULL ||
                               json_object_get(h->parents.large, name) != NULL))
            continue;
        if (locked != NULL)
            parents_refuse(h, "the result of %s is %s", name, locked);
        else if (strcmp(is, "GONE") == 0 || strcmp(is, "COMPLETED") == 0)
            parents_refuse(h,
                           "the result of %s is gone: it was deleted, or its "
                           "time is over",
                           name);
        else
            parents_refuse(h, "there is no result of %s: it is %s", name, is);
        return;
    }
}

static int parents_are_open(const struct held *h)
{
    const char *name;
    json_t *one;
    json_object_foreach (h->run.parents, name, one)
        if (json_is_null(one))
            return 1;
    return 0;
}

/* ---- Large results ------------------------------------------------------- */

/* Returns the first large result that has not been loaded, or NULL. */
static json_t *large_next(const struct held *h, struct piece_name *next)
{
    const char *name;
    json_t *one;
    if (json_is_string(h->run.parents) || h->is_stopping)
        return NULL;
    json_object_foreach (h->parents.large, name, one) {
        if (json_object_get(one, "text") != NULL)
            continue;
        *next = (struct piece_name){
            .id = json_string_value(json_object_get(one, "id")),
            .step = "",
            .digest = json_string_value(json_object_get(one, "digest")),
            .k = h->parents.loading->k};
        return one;
    }
    return NULL;
}

static void large_take(struct worker *w, struct held *h,
                       const struct redisReply *reply,
                       const struct stint_err *err)
{
    struct large_value *v = h->parents.loading;
    struct stint_err why = reply == NULL ? *err : (struct stint_err){0};
    struct piece_name name;
    json_t *one = large_next(h, &name);
    if (one == NULL)
        return;
    int rc = reply != NULL ? piece_take(w, v, name, reply, &why) : -1;
    if (rc > 0) {
        json_t *text = json_stringn_nocheck(v->text.data, v->text.len);
        check(json_object_set_new(one, "text", text) == 0);
        buf_clear(&v->text);
        v->k = 0;
    } else if (rc < 0 && (reply != NULL || why.code == STINT_NOT_FOUND)) {
        parents_refuse(h, "the parent %s: %s", name.id, why.text);
    } else if (rc < 0) {
        w->redis.parents_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
    }
}

static void on_piece(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct question a = *(struct question *)arg;
    free(arg);
    a.held->parents.stage = PARENTS_WANTED;
    if (a.held->is_lost)
        held_free(a.worker, a.held);
    else
        large_take(a.worker, a.held, reply, err);
    worker_wake(a.worker);
}

/* Asks for the next piece, or else begins the run. */
static void large_load(struct worker *w, struct held *h)
{
    struct piece_name name;
    const json_t *one = large_next(h, &name);
    h->parents.stage = one != NULL ? PARENTS_ASKED : PARENTS_KNOWN;
    if (one == NULL) {
        held_run(w, h);
        return;
    }
    struct question *a = malloc(sizeof(*a));
    check(a != NULL);
    *a = (struct question){.worker = w, .held = h};
    call_get_piece(w, json_string_value(json_object_get(one, "part")), &name,
                   on_piece, a);
}

static void large_begin(const struct worker *w, struct held *h)
{
    const char *name;
    json_t *one;
    json_int_t bytes = 0;
    json_object_foreach (h->parents.large, name, one)
        bytes += json_integer_value(json_object_get(one, "bytes"));
    if (bytes > TASK_LARGE_BYTES_MAX)
        parents_refuse(h,
                       "its parents returned %lld bytes, and a run is given %d "
                       "at most: let them return names of files",
                       (long long)bytes, TASK_LARGE_BYTES_MAX);
    h->parents.loading = large_value_new(w, NULL, 0);
}

/* ---- The rounds ---------------------------------------------------------- */

static void round_end(struct worker *w, struct held *h)
{
    if (h->is_lost) {
        held_free(w, h);
        return;
    }
    if (!h->is_stopping && !parents_are_too_large(h)) {
        if (parents_are_open(h) || missing_look_further(w, h)) {
            h->parents.stage = PARENTS_WANTED;
            if (w->clock.mono_ms() >= w->redis.parents_mono_ms &&
                w->stop.n_asked == 0)
                call_task_status(w, h);
            return;
        }
        parents_judge(h);
    }
    if (h->parents.large != NULL)
        large_begin(w, h);
    large_load(w, h);
}

/* All that the task depends on, without answers. */
static json_t *parents_named(const struct held *h)
{
    json_t *task = json_loadb(h->run.json, h->run.json_len, 0, NULL);
    json_t *parents = json_object();
    const json_t *one;
    size_t i;
    json_array_foreach (json_object_get(task, "depends_on"), i, one)
        if (json_is_string(one))
            json_object_set_new(parents, json_string_value(one), json_null());
    json_decref(task);
    return parents;
}

void call_task_status(struct worker *w, struct held *h)
{
    int is_c = h->type->runs_on == EXECUTOR_THREAD ||
               h->type->runs_on == EXECUTOR_FORKS;
    if (is_c || h->is_stopping) { /* C functions cannot read them */
        h->parents.stage = PARENTS_KNOWN;
        held_run(w, h);
        return;
    }
    if (w->stop.n_asked > 0)
        return; /* it is about to be released */
    if (h->parents.loading != NULL) {
        large_load(w, h);
        return;
    }
    if (h->parents.has_doubted &&
        (w->fleet.is_beating || w->fleet.due_mono_ms == 0))
        return; /* that reply comes first */
    if (h->run.parents == NULL)
        h->run.parents = parents_named(h);
    if (round_begin(w, h) == 0)
        round_end(w, h);
}
