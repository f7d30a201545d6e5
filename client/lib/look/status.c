/* SPDX-License-Identifier: MIT */
/* Makes a task's status and its runs out of the records in Redis. */
#include "status.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "redis/part.h"
#include "task/large.h"
#include "task/seal.h"
#include "task/task_kind.h"
#include "text/buf.h"
#include "text/json_plain.h"
#include "text/json_text.h"
#include "text/time_text.h"

/* ---- A status and the memory of its strings ----------------------------- */

struct box_text {
    struct box_text *next;
    char at[];
};

/* Returns room for a string of this length, or NULL. */
static char *box_room(struct status_box *b, size_t len)
{
    struct box_text *t = malloc(sizeof(*t) + len + 1);
    if (t == NULL) {
        b->failed = 1;
        return NULL;
    }
    t->at[len] = '\0';
    t->next = b->texts;
    b->texts = t;
    return t->at;
}

static const char *box_keep(struct status_box *b, const char *s, size_t len)
{
    char *room = box_room(b, len);
    return room != NULL ? memcpy(room, s, len) : "";
}

static const char *box_printf(struct status_box *b, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

static const char *box_printf(struct status_box *b, const char *fmt, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    return box_keep(b, text, strlen(text));
}

/* Decrypts o. After -1, the status says why it cannot. */
static int box_unseal(struct status_box *b, const char *context, json_t *o)
{
    char why[KEYRING_WHY];
    if (seal_open(NULL, context, o, why) == 0)
        return 0;
    b->failed |= errno == ENOMEM;
    if (b->pub.locked == NULL)
        b->pub.locked = box_keep(b, why, strlen(why));
    return -1;
}

/* Parses what a run has left. Returns NULL if that is no JSON, or if b->failed
 * is set. */
static json_t *box_load(struct status_box *b, const char *text, size_t len)
{
    json_t *v = json_read(text, len, 0, NULL);
    if (v == NULL && errno == ENOMEM)
        b->failed = 1;
    box_unseal(b, "", v);
    return v;
}

/* Returns the value as JSON text, or NULL if there is no value. */
static const char *box_json(struct status_box *b, const json_t *v)
{
    char *s = v ? json_write(v, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    const char *kept = s ? box_keep(b, s, strlen(s)) : NULL;
    if (v != NULL && s == NULL)
        b->failed = 1;
    free(s);
    return kept;
}

static const char *box_string(struct status_box *b, const json_t *v)
{
    return json_is_string(v)
               ? box_keep(b, json_string_value(v), json_string_length(v))
               : NULL;
}

/* Spares a member that may be long from being parsed and written again. `text`
 * ends with an object, which begins at `from`. If that is plain and has the
 * member, this returns its value, and puts a 0 in its place in the text. */
static const char *box_lift(struct status_box *b, const char **text,
                            size_t *len, size_t from, const char *name)
{
    struct json_members all;
    if (!json_plain_object(*text + from, *len - from, &all) ||
        json_member_find(&all, "sealed") != NULL)
        return NULL;
    const struct json_member *m = json_member_find(&all, name);
    size_t rest_len = m != NULL ? *len - m->value_len + 1 : 0;
    char *rest = m != NULL ? box_room(b, rest_len) : NULL;
    if (rest == NULL)
        return NULL;
    size_t before = (size_t)(m->value - *text);
    memcpy(rest, *text, before);
    rest[before] = '0';
    memcpy(rest + before + 1, m->value + m->value_len, rest_len - before - 1);
    *text = rest;
    *len = rest_len;
    return box_keep(b, m->value, m->value_len);
}

void status_box_clear(struct status_box *b)
{
    while (b->texts != NULL) {
        struct box_text *next = b->texts->next;
        free(b->texts);
        b->texts = next;
    }
    free(b->runs);
    *b = (struct status_box){0};
}

void stint_status_free(struct stint_status *t)
{
    if (t == NULL)
        return;
    status_box_clear((struct status_box *)t);
    free(t);
}

#define CAST_MAX 1000 /* as in lua/base/bounds.lua */

/* ---- Runs --------------------------------------------------------------- */

/* Returns the evidence of how a run ended, as an object with these keys, or
 * NULL. */
static const char *outcome_evidence(struct status_box *b, const json_t *o)
{
    static const char *const keys[] = {"error_class", "exit_status",
                                       "signal",      "max_rss_kb",
                                       "stderr",      "worker_end"};
    json_t *e = json_object();
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        json_t *v = json_object_get(o, keys[i]);
        if (v != NULL && json_object_set(e, keys[i], v))
            b->failed = 1;
    }
    if (large_bytes(o) > 0)
        b->failed |= json_object_set_new(e, "result_bytes",
                                         json_integer(large_bytes(o))) != 0;
    const char *text = json_object_size(e) > 0 ? box_json(b, e) : NULL;
    json_decref(e);
    return text;
}

void run_outcome(struct status_box *b, struct stint_run_status *run,
                 const char *payload, size_t len)
{
    const char *result =
        len > 0 ? box_lift(b, &payload, &len, 0, "result") : NULL;
    json_t *o = len > 0 ? box_load(b, payload, len) : NULL;
    run->result =
        result != NULL ? result : box_json(b, json_object_get(o, "result"));
    run->output = box_string(b, json_object_get(o, "output"));
    run->error = box_string(b, json_object_get(o, "error"));
    run->evidence = o != NULL ? outcome_evidence(b, o) : NULL;
    json_decref(o);
}

/* Reads a run from a line "STATUS fence worker start stop payload". Returns the
 * fence. */
static uint64_t run_from_line(struct status_box *b,
                              struct stint_run_status *run, const char *line,
                              size_t len)
{
    char status[12] = "", fence[24] = "", worker[STINT_NAME_LEN + 1] = "";
    int64_t start = 0, stop = 0;
    int at = (int)len;
    if (sscanf(line, "%11s %23s %128s %" SCNd64 " %" SCNd64 "%n", status, fence,
               worker, &start, &stop, &at) < 5)
        at = (int)len;
    run->status = box_printf(b, "%s", status);
    run->run_id = box_printf(b, "%s@%s", b->pub.id, fence);
    run->worker = box_printf(b, "%s", strcmp(worker, "-") ? worker : "");
    run->start_time_ms = start;
    run->stop_time_ms = stop;
    if ((size_t)at < len) /* The payload follows the blank. */
        run_outcome(b, run, line + at + 1, len - (size_t)at - 1);
    return strtoull(fence, NULL, 10);
}

int status_has_ended(const char *status)
{
    return strcmp(status, "COMPLETED") == 0 || strcmp(status, "FAILED") == 0 ||
           strcmp(status, "TIMEOUT") == 0 || strcmp(status, "STOPPED") == 0 ||
           strcmp(status, "EXPIRED") == 0;
}

/* Returns 1 if the record holds a run, which is the current or the last one.
 * The record of a broadcast holds none, because its copies have the runs. */
static int state_is_run(const struct task_state *st)
{
    if (st->cast)
        return 0;
    if (strcmp(st->status, "RUNNING") == 0)
        return 1;
    return status_has_ended(st->status) && strcmp(st->status, "EXPIRED") != 0 &&
           st->start_ms != 0 && strstr(st->ticket, " -") == NULL;
}

static struct stint_run_status *box_run(struct status_box *b)
{
    return &b->runs[b->pub.n_runs++];
}

static void run_from_state(struct status_box *b, const struct task_state *st)
{
    struct stint_run_status *run = box_run(b);
    int runs = strcmp(st->status, "RUNNING") == 0;
    run->run_id = box_printf(b, "%s@%" PRIu64, b->pub.id, st->fence);
    run->status = b->pub.status;
    run->worker = b->pub.worker;
    run->start_time_ms = st->start_ms;
    run->stop_time_ms = runs ? 0 : st->stop_ms;
}

/* Adds the run of one copy of a broadcast, whose record is element i of the
 * reply. A copy that has ended has no record any more, and is a line of the
 * history instead. */
static void run_from_part(struct status_box *b, const struct redisReply *r,
                          size_t i, const char *id)
{
    struct task_state st;
    size_t len;
    const char *text = reply_str(r, i, &len);
    if (len == 0 || task_state_decode(&st, text, len))
        return;
    struct stint_run_status *run = box_run(b);
    run->run_id = box_printf(b, "%s@%" PRIu64, id, st.fence);
    run->status = box_printf(b, "%s", st.status);
    run->worker = box_printf(b, "%s", st.worker);
    run->start_time_ms = st.start_ms;
    if (st.live) {
        text = reply_str(r, i + 3, &len);
        run_outcome(b, run, text, len);
    }
}

/* Adds the running copies of a broadcast, which are tasks of their own. Each
 * call returns as many as fit into a reply. */
static int parts_ask(struct stint *s, struct status_box *b, const char *base,
                     const char *const *ids, size_t n, struct stint_err *err)
{
    while (n > 0) {
        struct redisReply *r = status_call(s, base, "outcomes", ids, n, err);
        if (r == NULL)
            return -1;
        size_t told = (reply_n(r) - 1) / 5;
        for (size_t i = 0; i < told && i < n; i++)
            run_from_part(b, r, 1 + 5 * i, ids[i]);
        client_reply_free(r);
        if (told == 0 || told > n)
            return err_set(err, STINT_PROTOCOL, "a reply that makes no sense");
        ids += told;
        n -= told;
    }
    return 0;
}

static int parts_read(struct stint *s, struct status_box *b, int64_t n,
                      struct stint_err *err)
{
    group_name base;
    parts_route(s, b->pub.group_name, b->pub.id, base);
    for (int64_t first = 1; first <= n; first += CHUNK_TASKS_MAX) {
        char names[CHUNK_TASKS_MAX][STINT_ID_LEN + 24];
        const char *ids[CHUNK_TASKS_MAX];
        size_t k = 0;
        for (int64_t i = first; i <= n && k < CHUNK_TASKS_MAX; i++, k++) {
            snprintf(names[k], sizeof(names[k]), "%s@%" PRId64, b->pub.id, i);
            ids[k] = names[k];
        }
        if (parts_ask(s, b, base, ids, k, err))
            return -1;
    }
    return 0;
}

/* Ended runs come in pages. A page that ends with MORE may have a next one. */
struct run_lines {
    /* The index of the run that the record holds. There may be no such run. */
    size_t own;
    size_t n; /* lines so far */
    int more;
};

/* Returns 1 if the run is among the first n. A run can come twice if others end
 * while the pages are read. */
static int run_is_known(const struct status_box *b, size_t n,
                        const struct stint_run_status *run)
{
    for (size_t i = 0; i < n; i++)
        if (b->runs[i].start_time_ms == run->start_time_ms &&
            strcmp(b->runs[i].run_id, run->run_id) == 0 &&
            strcmp(b->runs[i].worker, run->worker) == 0)
            return 1;
    return 0;
}

static int box_lines(struct status_box *b, const struct task_state *st,
                     struct run_lines *l, const struct redisReply *page)
{
    size_t n = reply_n(page), len, before = b->pub.n_runs;
    l->more = n > 0 && strcmp(reply_str(page, n - 1, &len), "MORE") == 0;
    n -= (size_t)l->more;
    struct stint_run_status *runs =
        realloc(b->runs, (before + n + 1) * sizeof(*runs));
    if (runs == NULL)
        return -1;
    b->pub.runs = b->runs = runs;
    memset(runs + before, 0, (n + 1) * sizeof(*runs));
    for (size_t i = 0; i < n; i++) {
        const char *line = reply_str(page, i, &len);
        struct stint_run_status *run = box_run(b);
        uint64_t fence = run_from_line(b, run, line, len);
        /* If the history also has the record's run, its line has the better
         * facts. */
        int is_own = l->n == 0 && i == 0 && l->own + 1 < b->pub.n_runs &&
                     fence == st->fence;
        if (is_own)
            b->runs[l->own] = *run;
        if (is_own || (l->n > 0 && run_is_known(b, before, run))) {
            memset(run, 0, sizeof(*run));
            b->pub.n_runs--;
        }
    }
    l->n += n;
    return 0;
}

/* Reads all runs, newest first. Without STINT_WITH_RUNS, it reads at least the
 * latest. `lines` is the first page of the runs that are over. */
static int box_runs(struct stint *s, struct status_box *b,
                    const struct task_state *st, unsigned flags,
                    const struct redisReply *lines, struct stint_err *err)
{
    int64_t parts = st->cast ? st->parts : 0;
    group_name base;
    if (!(flags & STINT_WITH_RUNS) || strcmp(st->status, "RUNNING") != 0 ||
        parts > CAST_MAX)
        parts = 0;
    b->runs = calloc((size_t)parts + 1, sizeof(*b->runs));
    if (b->runs == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    b->pub.runs = b->runs;
    if (parts > 0 && parts_read(s, b, parts, err))
        return -1;
    struct run_lines l = {.own = b->pub.n_runs};
    if (state_is_run(st))
        run_from_state(b, st);
    int rc = box_lines(b, st, &l, lines);
    parts_route(s, b->pub.group_name, b->pub.id, base);
    while (rc == 0 && l.more && (flags & STINT_WITH_RUNS || l.n == 0)) {
        char how[32];
        snprintf(how, sizeof(how), "runs %zu%s", l.n,
                 flags & STATUS_ERRORS_ONLY ? " brief" : "");
        struct redisReply *r = status_call(s, base, how, &b->pub.id, 1, err);
        if (r == NULL)
            return -1;
        rc = box_lines(b, st, &l, reply_at(r, 5));
        client_reply_free(r);
    }
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

/* ---- Why ---------------------------------------------------------------- */

static const char *queued_reason(struct status_box *b,
                                 const struct task_state *st, int64_t now_ms)
{
    if (st->disabled)
        return "disabled";
    if (st->waits > 0)
        return box_printf(b, "waits for %" PRId64 " task%s", st->waits,
                          st->waits == 1 ? "" : "s");
    if (st->parked == PARKED_BY_BREAKER)
        return box_printf(b, "held by the breaker of %s", b->pub.function);
    if (st->parked && st->zoned)
        return "no worker here has its time zone";
    if (st->parked && st->seal != 0)
        return box_printf(b, "no worker here knows %s and has key %" PRId64,
                          b->pub.function, st->seal);
    if (st->parked)
        return box_printf(b, "no worker here knows %s", b->pub.function);
    if (st->awaits == AWAITS_SIGNAL && st->next_ms > now_ms)
        return "waits for a signal";
    if (st->next_ms > now_ms) {
        char in[TIME_TEXT_LEN];
        return box_printf(b, "due in %s",
                          time_text_span(st->next_ms - now_ms + 50, in));
    }
    if (st->n_limits > 0 && st->slot_ms == 0)
        return "waiting for its limits";
    return "waiting for a worker";
}

static const char *running_reason(struct status_box *b,
                                  const struct task_state *st)
{
    if (st->stopping)
        return "being stopped";
    if (st->cast)
        return box_printf(
            b, "broadcast: %" PRId64 " of %" PRId64 " workers have ended",
            st->parts - st->open, st->parts);
    return "";
}

static const char *expired_reason(const struct task_state *st)
{
    if (st->lost > 0 || st->away > 0)
        return "a run was lost with its worker, and stop_time passed before it "
               "could run again";
    if (st->was_cut_off)
        return "a run was cut off, and stop_time passed before it could run "
               "again";
    return st->start_ms != 0 ? "its next run would be after stop_time"
                             : "stop_time passed before it could start";
}

static int is_overdue(const struct task_state *st, int64_t now_ms)
{
    int64_t deadline_ms = st->late ? st->late_stop_ms : st->expire_ms;
    return deadline_ms != 0 && deadline_ms < now_ms &&
           (strcmp(st->status, "QUEUED") == 0 ||
            strcmp(st->status, "ASSIGNED") == 0);
}

const char *status_reason(struct status_box *b, const struct task_state *st,
                          int64_t now_ms)
{
    if (st->is_ending && st->undos > 0 &&
        (strcmp(st->status, "QUEUED") == 0 ||
         strcmp(st->status, "ASSIGNED") == 0 ||
         strcmp(st->status, "RUNNING") == 0))
        return "undoing";
    if (is_overdue(st, now_ms))
        return "its stop_time has passed, so it will not run; it becomes "
               "EXPIRED when a worker or broker starts";
    if (strcmp(st->status, "QUEUED") == 0)
        return queued_reason(b, st, now_ms);
    if (strcmp(st->status, "RUNNING") == 0)
        return running_reason(b, st);
    if (strcmp(st->status, "EXPIRED") == 0)
        return expired_reason(st);
    if (strcmp(st->status, "STOPPED") == 0)
        return "stopped by a client";
    if ((strcmp(st->status, "FAILED") == 0 ||
         strcmp(st->status, "TIMEOUT") == 0) &&
        b->pub.error != NULL)
        return b->pub.error;
    return "";
}

/* ---- One task ----------------------------------------------------------- */

static void status_times(struct stint_status *p, const struct task_state *st)
{
    p->start_time_ms = st->begin_ms != 0 ? st->begin_ms : st->next_ms;
    int64_t made_ms = p->id != NULL ? task_id_time(p->id) : 0;
    p->queued_time_ms = st->queued_ms != 0 ? st->queued_ms
                        : made_ms != 0 && made_ms < p->start_time_ms
                            ? made_ms
                            : p->start_time_ms;
    p->stop_time_ms = st->expire_ms;
    p->last_run_time_ms = st->start_ms;
    p->next_run_time_ms = st->next_ms;
    if (status_has_ended(st->status) && st->begin_ms == 0)
        p->next_run_time_ms = st->start_ms != 0 ? st->start_ms + 60000 : 0;
    /* begin generated: counts */
    p->times_run = st->times_run;
    p->times_failed = st->times_failed;
    /* end generated: counts */
    p->has_steps = st->steps > 0;
    p->priority = st->priority;
    p->immediate = st->immediate;
    p->disabled = st->disabled;
    p->period_s = (double)st->period_ms / 1000;
    p->prevent_drift = st->prevent_drift;
    p->repeats = st->repeats;
    p->on_failure = st->onward ? "next" : "end";
}

/* Writes the task's options. `record` is the text from which st was decoded. */
static void status_options(struct status_box *b, const json_t *task,
                           const struct task_state *st, const char *record,
                           size_t len)
{
    char *text = task_options_write(task, st, record, len);
    b->pub.options = text != NULL ? box_keep(b, text, strlen(text)) : "{}";
    b->failed |= text == NULL;
    free(text);
}

/* Reads what was queued, which is the element behind the record at i. */
static void status_task(struct status_box *b, const struct task_state *st,
                        const struct redisReply *r, size_t i)
{
    struct stint_status *p = &b->pub;
    size_t record_len, len;
    const char *record = reply_str(r, i, &record_len);
    const char *task = reply_str(r, i + 1, &len);
    const char *blank = len > 0 ? memchr(task, ' ', len) : NULL;
    const char *args =
        blank != NULL
            ? box_lift(b, &task, &len, (size_t)(blank + 1 - task), "args")
            : NULL;
    json_t *o = task_text_load(task, len); /* NULL if pruned */
    if (o == NULL && errno == ENOMEM)
        b->failed = 1;
    const char *s = box_string(b, json_object_get(o, "function"));
    p->function = s != NULL ? s : "";
    s = box_string(b, json_object_get(o, "task_name"));
    p->task_name = s != NULL ? s : p->function;
    int is_locked = box_unseal(b, p->function, o) < 0;
    s = args != NULL ? args : box_json(b, json_object_get(o, "args"));
    p->args = s != NULL ? s : is_locked ? "null" : "[]";
    s = box_json(b, json_object_get(o, "vars"));
    p->vars = s != NULL ? s : is_locked ? "null" : "{}";
    s = box_json(b, json_object_get(o, "context"));
    p->context = s != NULL ? s : is_locked ? "null" : "{}";
    s = box_json(b, json_object_get(o, "tags"));
    p->tags = s != NULL ? s : "[]";
    p->traceparent = box_string(b, json_object_get(o, "traceparent"));
    p->cronline = box_string(b, json_object_get(o, "cronline"));
    p->timezone = box_string(b, json_object_get(o, "timezone"));
    b->failed |= task_inherited_add(o, record, record_len) != 0;
    status_options(b, o, st, record, record_len);
    json_decref(o);
}

int status_fill(struct status_box *b, struct task_state *st, const char *group,
                const char *id, const struct redisReply *r, size_t i)
{
    size_t len;
    const char *text = reply_str(r, i, &len);
    if (task_state_decode(st, text, len))
        snprintf(st->status, sizeof(st->status), "BROKEN");
    if (len == 0)
        st->next_ms = reply_i64(r, i + 2);
    b->pub.percent = -1;
    b->pub.id = box_printf(b, "%s", id);
    b->pub.group_name = box_keep(b, group, part_group_len(group));
    b->pub.status = box_printf(b, "%s", st->status);
    b->pub.kind = task_kind(st, reply_i64(r, 0) / 1000);
    b->pub.worker =
        box_printf(b, "%s", strcmp(st->worker, "-") ? st->worker : "");
    status_task(b, st, r, i);
    status_times(&b->pub, st);
    return b->failed ? -1 : 0;
}

/* Reads the progress that a run reports. */
static void status_progress(struct status_box *b, const struct task_state *st,
                            const char *payload, size_t len)
{
    struct stint_status *p = &b->pub;
    int is_live = st->live && !st->cast && strcmp(st->status, "RUNNING") == 0;
    if (!is_live && !st->keeps_progress)
        return;
    json_t *o = box_load(b, payload, len);
    const json_t *progress = json_object_get(o, "progress");
    const json_t *percent = json_object_get(progress, "percent");
    const json_t *text = json_object_get(progress, "text");
    if (json_is_number(percent))
        p->percent = json_number_value(percent);
    if (json_string_length(text) > 0)
        p->progress = box_string(b, text);
    json_decref(o);
}

/* Fills the task's result, output and error. `payload` comes from the record.
 * It has the outcome of the last run or of the whole broadcast, or the reason
 * why the task never ran. */
static void status_outcome(struct status_box *b, const struct task_state *st,
                           const char *payload, size_t len)
{
    struct stint_status *p = &b->pub;
    struct stint_run_status last = {0};
    int own = state_is_run(st);
    int of_record = status_has_ended(st->status) || st->live;
    if (p->n_runs > 0)
        last = b->runs[0];
    if (st->cast && strcmp(st->status, "RUNNING") == 0)
        /* Each copy has its own outcome. */
        last = (struct stint_run_status){0};
    if (of_record && len > 0)
        run_outcome(b, &last, payload, len);
    p->result = last.result;
    p->output = last.output;
    p->error = last.error;
    json_t *seen = last.evidence != NULL
                       ? box_load(b, last.evidence, strlen(last.evidence))
                       : NULL;
    p->error_class = box_string(b, json_object_get(seen, "error_class"));
    p->result_bytes = json_integer_value(json_object_get(seen, "result_bytes"));
    json_decref(seen);
    if (own && of_record && len > 0 && b->runs[0].result == NULL &&
        b->runs[0].output == NULL && b->runs[0].error == NULL) {
        b->runs[0].result = last.result;
        b->runs[0].output = last.output;
        b->runs[0].error = last.error;
        b->runs[0].evidence = last.evidence;
    }
}

void status_error(struct status_box *b, const char *payload, size_t len)
{
    json_t *o = len > 0 ? box_load(b, payload, len) : NULL;
    b->pub.error = box_string(b, json_object_get(o, "error"));
    json_decref(o);
}

struct redisReply *status_call(struct stint *s, const char *group,
                               const char *how, const char *const *ids,
                               size_t n, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, how);
    for (size_t i = 0; i < n; i++)
        args_add_str(&a, ids[i]);
    struct redisReply *r = client_call(s, SCRIPT_TASK_STATUS, group, &a, err);
    args_close(&a);
    return r;
}

int status_is_there(const struct redisReply *r, size_t i)
{
    size_t len;
    const char *task = reply_str(r, i, &len);
    return len > 0 && strcmp(task, "-") != 0;
}

/* The saved state is the element behind the runs. */
static void status_state(struct status_box *b, const struct redisReply *r)
{
    size_t len;
    const char *text = reply_str(r, 6, &len);
    json_t *o = len > 0 ? box_load(b, text, len) : NULL;
    b->pub.state = box_json(b, json_object_get(o, "state"));
    json_decref(o);
}

/* The names of the unread signals are the element behind the state. */
static void status_unread(struct status_box *b, const struct task_state *st,
                          const struct redisReply *r)
{
    static const char warning[] =
        "stint: warning: the task has ended, and has not read all its "
        "signals. See unread_signals.\n";
    const struct redisReply *names = reply_n(r) > 7 ? reply_at(r, 7) : NULL;
    const char *output = b->pub.output != NULL ? b->pub.output : "";
    struct buf all;
    size_t len;
    if (names == NULL)
        return;
    json_t *list = json_array();
    for (size_t i = 0; i < reply_n(names); i++) {
        json_t *name = json_string(reply_str(names, i, &len));
        b->failed |= json_array_append_new(
                         list, name != NULL ? name : json_string("?")) != 0;
    }
    b->pub.unread_signals = box_json(b, list);
    json_decref(list);
    if (!status_has_ended(st->status))
        return;
    len = strlen(output);
    buf_init(&all, SIZE_MAX / 2);
    if (buf_printf(&all, "%s%s%s", output,
                   len > 0 && output[len - 1] != '\n' ? "\n" : "",
                   warning) == 0)
        b->pub.output = box_keep(b, all.data, all.len);
    else
        b->failed = 1;
    buf_close(&all);
}

/* Sets `locked` if the key file lacks the key of a signal that the task keeps. */
static void status_signals(struct status_box *b, const struct task_state *st,
                           const struct redisReply *r)
{
    static const char field[] = " sigkey=";
    char why[KEYRING_WHY];
    struct keyring keys = {0};
    size_t len;
    const char *at = strstr(reply_str(r, 1, &len), field);
    if (at == NULL || b->pub.locked != NULL ||
        (st->sent == st->heard && !st->woken && st->named_kept == 0))
        return;
    int64_t id = strtoll(at + strlen(field), NULL, 10);
    if (keyring_load(&keys, keyring_path(), why)) {
        b->failed |= errno == ENOMEM;
        b->pub.locked = box_keep(b, why, strlen(why));
    } else if (keyring_find(&keys, id) == NULL) {
        b->pub.locked = box_printf(b,
                                   "a signal is encrypted with key %lld, which "
                                   "STINT_KEY_FILE lacks",
                                   (long long)id);
    }
    keyring_close(&keys);
}

/* Fills the whole status from the reply. After -1, err or b->failed is set. */
static int status_build(struct stint *s, struct status_box *b,
                        const char *group, const char *id, unsigned flags,
                        const struct redisReply *r, struct stint_err *err)
{
    struct task_state st;
    size_t len;
    const char *payload = reply_str(r, 4, &len);
    if (status_fill(b, &st, group, id, r, 1) ||
        box_runs(s, b, &st, flags, reply_at(r, 5), err))
        return -1;
    status_outcome(b, &st, payload, len);
    status_progress(b, &st, payload, len);
    b->pub.reason = status_reason(b, &st, reply_i64(r, 0) / 1000);
    if (flags & STINT_WITH_OUTPUT) {
        status_state(b, r);
        status_unread(b, &st, r);
        status_signals(b, &st, r);
    } else {
        b->pub.result = b->pub.output = b->pub.error = NULL;
        b->pub.result_bytes = 0;
    }
    if (!(flags & STINT_WITH_RUNS)) {
        b->pub.n_runs = 0;
        b->pub.runs = NULL;
    }
    return b->failed ? -1 : 0;
}

struct stint_status *status_of_reply(struct stint *s, const char *in,
                                     const char *id, unsigned flags,
                                     const struct redisReply *r,
                                     struct stint_err *err)
{
    struct status_box *b = NULL;
    int rc = -1;
    if (!status_is_there(r, 2))
        err_set(err, STINT_NOT_FOUND, "there is no task %.128s", id);
    else if ((b = calloc(1, sizeof(*b))) != NULL)
        rc = status_build(s, b, in, id, flags, r, err);
    if (rc == 0)
        return &b->pub;
    err_set(err, STINT_NOMEM, "out of memory"); /* An earlier error stays. */
    stint_status_free(b != NULL ? &b->pub : NULL);
    return NULL;
}

int status_load_result(struct stint *s, struct stint_status *t,
                       struct stint_err *err)
{
    struct status_box *b = (struct status_box *)t;
    group_name part;
    if (t->result_bytes == 0)
        return 0;
    parts_route(s, t->group_name, t->id, part);
    char *text = large_result_load(s, part, t->id, err);
    if (text == NULL)
        return -1;
    t->result = box_keep(b, text, strlen(text));
    free(text);
    return b->failed ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static struct stint_status *status_look(stint *s, const char *group,
                                        const char *id, unsigned flags,
                                        struct stint_err *err)
{
    group_name in;
    if (status_locate(s, group, id, in, err))
        return NULL;
    const char *how = flags & STATUS_ERRORS_ONLY ? "runs 0 brief"
                      : flags & (STINT_WITH_OUTPUT | STINT_WITH_RUNS)
                          ? "runs 0"
                          : "runs 0 bare";
    struct redisReply *r = status_call(s, in, how, &id, 1, err);
    if (r == NULL)
        return NULL;
    struct stint_status *t = status_of_reply(s, in, id, flags, r, err);
    client_reply_free(r);
    return t;
}

struct stint_status *stint_task_status(stint *s, const char *group,
                                       const char *id, unsigned flags,
                                       struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL) {
        err_null(err, "s, id");
        return NULL;
    }
    group_name named;
    task_ref_split(&group, &id, named);
    struct stint_status *t = status_look(s, group, id, flags, err);
    if (t == NULL && parts_look_again(s, group, err))
        t = status_look(s, group, id, flags, err);
    return t;
}
