/* SPDX-License-Identifier: MIT */
/* The fleet: its workers as of their last heartbeats, commands for them, and
 * the counts of each group. */
#include <errno.h>
#include <hiredis/hiredis.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/client.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "redis/url/conf.h"
#include "sized.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/json_text.h"

/* ---- A worker ------------------------------------------------------------ */

static const char *record_text(const json_t *o, const char *key)
{
    const char *s = json_string_value(json_object_get(o, key));
    return s != NULL ? s : "";
}

static int64_t record_i64(const json_t *o, const char *key)
{
    return json_integer_value(json_object_get(o, key));
}

/* Joins names with commas, and leaves out those beyond a worker's limits.
 * Returns -1 without memory. */
static int names_join(struct buf *b, const json_t *names)
{
    size_t i;
    const json_t *v;
    buf_init(b, (STINT_NAME_LEN + 2) * FUNCTIONS_MAX);
    json_array_foreach (names, i, v) {
        if (!json_is_string(v) || json_string_length(v) + 1 > b->max - b->len)
            continue;
        if ((b->len > 0 && buf_add_str(b, ",")) ||
            buf_add_str(b, json_string_value(v)))
            return -1;
    }
    return 0;
}

/* Returns how many troubles the record names; the texts are borrowed from it. */
static int64_t record_troubles(const json_t *o, const char *texts[TROUBLES_MAX])
{
    size_t i;
    const json_t *v;
    int64_t n = 0;
    json_array_foreach (json_object_get(o, "troubles"), i, v) {
        if (json_is_string(v) && n < TROUBLES_MAX)
            texts[n++] = json_string_value(v);
    }
    return n;
}

/* Does the same for the functions that the worker keeps failing. */
static int64_t record_standings(const json_t *o,
                                struct stint_standing all[STANDINGS_MAX])
{
    size_t i;
    const json_t *v;
    int64_t n = 0;
    json_array_foreach (json_object_get(o, "standing"), i, v) {
        if (n < STANDINGS_MAX)
            all[n++] = (struct stint_standing){
                .function = record_text(v, "function"),
                .stands_back = json_is_true(json_object_get(v, "stands_back")),
                .is_problem = json_is_true(json_object_get(v, "is_problem")),
                .is_unready = json_is_true(json_object_get(v, "is_unready")),
                .trial_group = record_text(v, "trial_group"),
                .trial_id = record_text(v, "trial_id")};
    }
    return n;
}

/* ---- All workers ----------------------------------------------------------- */

/* Where a worker's three elements begin in a page. */
struct worker_location {
    const struct redisReply *page;
    size_t at;
};

/* All rows of fleet_list, each worker once. */
struct workers {
    struct redisReply **pages; /* owned */
    size_t n_pages;
    struct worker_location *rows; /* owned */
    size_t n, cap;
    struct name_map seen; /* names in the pages */
};

static void workers_close(struct workers *w)
{
    for (size_t i = 0; i < w->n_pages; i++)
        client_reply_free(w->pages[i]);
    free(w->pages);
    free(w->rows);
    name_map_close(&w->seen);
}

/* Returns -1 without memory. */
static int workers_add(struct workers *w, const struct redisReply *page,
                       size_t at)
{
    size_t len;
    const char *name = reply_str(page, at, &len);
    if (name_map_get(&w->seen, name) != NULL)
        return 0;
    if (ARRAY_RESERVE(&w->rows, &w->cap, w->n + 1))
        return -1;
    w->rows[w->n++] = (struct worker_location){page, at};
    return name_map_put(&w->seen, name, w);
}

/* Adds the workers of a page, and takes the page. Returns -1 without memory. */
static int workers_take(struct workers *w, struct redisReply *page)
{
    struct redisReply **more =
        realloc(w->pages, (w->n_pages + 1) * sizeof(*more));
    if (more == NULL) {
        client_reply_free(page);
        return -1;
    }
    w->pages = more;
    w->pages[w->n_pages++] = page;
    for (size_t i = 4; i + 3 < reply_n(page); i += 3)
        if (workers_add(w, page, i))
            return -1;
    return 0;
}

static int workers_read(struct stint *s, struct workers *w,
                        struct stint_err *err)
{
    char cursor[FLEET_AT] = "";
    int more;
    *w = (struct workers){0};
    do {
        struct redisReply *page = client_fleet(s, "workers", cursor, err);
        if (page == NULL)
            return -1;
        more = client_fleet_next(page, cursor);
        if (workers_take(w, page))
            return err_set(err, STINT_NOMEM, "out of memory");
    } while (more);
    return 0;
}

/* ---- One of them ----------------------------------------------------------- */

struct worker_row {
    const char *name; /* borrowed from the reply */
    int64_t lease_end_ms;
    int64_t now_ms; /* Redis's time when it sent the page */
    json_t *record;
};

/* Fills the row, which the caller closes with worker_close. Returns -1 without
 * memory. */
static int worker_read(struct worker_row *row,
                       const struct worker_location *from,
                       struct stint_err *err)
{
    size_t len;
    row->name = reply_str(from->page, from->at, &len);
    row->lease_end_ms = reply_i64(from->page, from->at + 1);
    row->now_ms = reply_i64(from->page, 0) / 1000;
    const char *record = reply_str(from->page, from->at + 2, &len);
    row->record = json_read(record, len, 0, NULL);
    return row->record == NULL && errno == ENOMEM
               ? err_set(err, STINT_NOMEM, "out of memory")
               : 0;
}

static void worker_close(struct worker_row *row)
{
    json_decref(row->record);
}

/* Passes the worker to fn. Returns 1 if fn wants no more, and -1 without
 * memory. */
static int worker_show(const struct worker_row *row, stint_workers_fn fn,
                       void *arg, struct stint_err *err)
{
    const json_t *o = row->record, *load = json_object_get(o, "load");
    struct buf groups, functions;
    int failed = names_join(&groups, json_object_get(o, "groups"));
    failed |= names_join(&functions, json_object_get(o, "functions"));
    int64_t age = row->now_ms - (row->lease_end_ms - record_i64(o, "lease_ms"));
    int dead = row->lease_end_ms < row->now_ms;
    const json_t *shown = json_object_get(o, "runs");
    char *runs = json_is_array(shown) ? json_write(shown, JSON_COMPACT) : NULL;
    failed |= json_is_array(shown) && runs == NULL;
    const char *busy = json_object_get(o, "busy") ? "busy" : "running";
    const char *troubles[TROUBLES_MAX];
    struct stint_standing standings[STANDINGS_MAX];
    struct stint_worker_status w = {
        .name = row->name,
        .host = record_text(o, "host"),
        .pid = record_i64(o, "pid"),
        .groups = groups.data != NULL ? groups.data : "",
        .status = dead ? "DEAD" : record_text(o, "status"),
        .concurrency = record_i64(o, "concurrency"),
        .running = dead ? 0 : record_i64(o, "running"),
        .version = record_text(o, "version"),
        .started_ms = record_i64(o, "started_ms"),
        .heartbeat_age_ms = age > 0 ? age : 0,
        .shown = record_text(o, "name"),
        .functions = functions.data != NULL ? functions.data : "",
        .load = json_is_number(load) ? json_number_value(load) : -1,
        .skew_ms = record_i64(o, "skew_ms"),
        .reconnects = record_i64(o, "reconnects"),
        .leases_lost = record_i64(o, "leases_lost"),
        .outbox = record_i64(o, "outbox"),
        .calls = record_i64(o, "calls"),
        .calls_us = record_i64(o, "calls_us"),
        .reaped = record_i64(o, "reaped"),
        .reaper_calls = record_i64(o, "reaper_calls"),
        .rss_kb = record_i64(o, "rss_kb"),
        .runs = runs != NULL ? runs : "[]",
        .busy = dead ? 0 : record_i64(o, busy),
        .data_lost_ms = record_i64(o, "data_lost_ms"),
        .run_lost_ms = record_i64(o, "run_lost_ms"),
        .is_loading = !dead && json_is_true(json_object_get(o, "loading")),
        .was_replaced = json_is_true(json_object_get(o, "replaced")),
        .standings = standings,
        .n_standings = record_standings(o, standings),
        .troubles = troubles,
        .n_troubles = record_troubles(o, troubles)};
    int stop =
        failed ? err_set(err, STINT_NOMEM, "out of memory") : fn(&w, arg) != 0;
    free(runs);
    buf_close(&groups);
    buf_close(&functions);
    return stop;
}

int stint_workers(stint *s, stint_workers_fn fn, void *arg,
                  struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct workers w;
    int stop = workers_read(s, &w, err);
    for (size_t i = 0; i < w.n && !stop; i++) {
        struct worker_row row;
        stop = worker_read(&row, &w.rows[i], err);
        if (stop == 0)
            stop = worker_show(&row, fn, arg, err);
        worker_close(&row);
    }
    workers_close(&w);
    return stop < 0 ? -1 : 0;
}

/* ---- Commands ------------------------------------------------------------ */

struct commanding {
    struct stint *s;
    const char *verb;
    const struct stint_command_options *o;
    stint_workers_fn fn;
    void *arg;
    struct workers workers;
    size_t at; /* the next row */
    size_t told;
    /* Workers that are gone now, but which an earlier try may have reached. */
    size_t perhaps;
    int deaf; /* fn wants no more */
};

static int worker_fits(const struct worker_row *row,
                       const struct stint_command_options *o)
{
    const json_t *groups = json_object_get(row->record, "groups"), *v;
    size_t i;
    if (o->worker != NULL && strcmp(o->worker, row->name) != 0 &&
        strcmp(o->worker, record_text(row->record, "name")) != 0)
        return 0;
    if (o->group == NULL)
        return 1;
    json_array_foreach (groups, i, v) {
        if (json_is_string(v) && strcmp(json_string_value(v), o->group) == 0)
            return 1;
    }
    return 0;
}

/* Fills `rows` with the next live workers that fit. Returns how many, or -1. */
static int command_pick(struct commanding *c, size_t *rows,
                        struct stint_err *err)
{
    size_t most = CHUNK_TASKS_MAX, left = c->o->limit - c->told - c->perhaps;
    int n = 0;
    if (c->o->limit != 0 && left < most)
        most = left;
    for (; (size_t)n < most && c->at < c->workers.n; c->at++) {
        struct worker_row row;
        if (worker_read(&row, &c->workers.rows[c->at], err))
            return -1;
        if (row.lease_end_ms >= row.now_ms && worker_fits(&row, c->o))
            rows[n++] = c->at;
        worker_close(&row);
    }
    return n;
}

/* Calls fn for a worker that got the command. Returns -1 without memory. */
static int command_tell(struct commanding *c, size_t at, struct stint_err *err)
{
    struct worker_row row;
    if (c->fn == NULL || c->deaf)
        return 0;
    int rc = worker_read(&row, &c->workers.rows[at], err);
    if (rc == 0)
        rc = worker_show(&row, c->fn, c->arg, err);
    c->deaf = rc > 0;
    worker_close(&row);
    return rc < 0 ? -1 : 0;
}

/* Sends the command to the next chunk of workers. Returns 0 if there are no
 * more. */
static int command_step(struct commanding *c, struct stint_err *err)
{
    size_t rows[CHUNK_TASKS_MAX], len;
    int n = command_pick(c, rows, err), rc = 1;
    struct args a;
    if (n <= 0)
        return n;
    args_init(&a);
    args_add_str(&a, c->verb);
    for (int i = 0; i < n; i++)
        args_add_str(&a, reply_str(c->workers.rows[rows[i]].page,
                                   c->workers.rows[rows[i]].at, &len));
    struct redisReply *r =
        client_call(c->s, SCRIPT_FLEET_COMMAND, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    int is_repeated = c->s->tries > 1;
    for (int i = 0; i < n; i++) {
        if (strcmp(reply_str(r, (size_t)i + 1, &len), "OK") != 0) {
            c->perhaps += is_repeated;
            continue; /* The worker has gone since we listed it. */
        }
        c->told++;
        if (rc > 0 && command_tell(c, rows[i], err))
            rc = -1;
    }
    client_reply_free(r);
    return rc;
}

int stint_command(stint *s, const char *verb,
                  const struct stint_command_options *o, stint_workers_fn fn,
                  void *arg, size_t *n, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    struct stint_command_options full = STINT_COMMAND_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_command_options", err))
        return -1;
    struct commanding c = {
        .s = s, .verb = verb, .o = &full, .fn = fn, .arg = arg};
    int rc = -1;
    if (verb == NULL ||
        (strcmp(verb, "disable") != 0 && strcmp(verb, "resume") != 0 &&
         strcmp(verb, "terminate") != 0 && strcmp(verb, "kill") != 0))
        err_set(err, STINT_INVALID, "no such command: %.60s",
                verb != NULL ? verb : "");
    else
        rc = workers_read(s, &c.workers, err) ? -1 : 1;
    while (rc > 0)
        rc = command_step(&c, err);
    workers_close(&c.workers);
    if (n != NULL)
        *n = c.told;
    if (rc >= 0 && c.perhaps > 0)
        return err_set(err, STINT_UNKNOWN,
                       "a worker has gone while Redis did not answer, and may "
                       "have got the command");
    if (rc >= 0 && c.told == 0)
        return err_set(err, STINT_NOT_FOUND, "there is no such live worker");
    return audit_change(
        s, rc < 0 ? -1 : 0,
        (struct audited){verb, "workers", full.worker,
                         .details = json_pack("{s:s*}", "group", full.group)});
}

/* ---- Counts -------------------------------------------------------------- */

static void demand_add(struct stint_stats *t, const struct redisReply *r)
{
    if (reply_i64(r, STATS_REPLY_PAUSED) != 0)
        return;
    t->demand +=
        reply_i64(r, STATS_REPLY_DUE) + reply_i64(r, STATS_REPLY_BEHIND);
    if (reply_i64(r, STATS_REPLY_BEHIND_WAIT) > t->oldest_demand_ms)
        t->oldest_demand_ms = reply_i64(r, STATS_REPLY_BEHIND_WAIT);
    if (t->oldest_ready_ms > t->oldest_demand_ms)
        t->oldest_demand_ms = t->oldest_ready_ms;
}

/* Adds a reply of stats.lua. Workers and settings of a group are the same in
 * each part; all other counts are summed. */
static void stats_add(struct stint_stats *t, const struct redisReply *r)
{
    t->queued += reply_i64(r, STATS_REPLY_QUEUED);
    t->unknown += reply_i64(r, STATS_REPLY_PARKED);
    t->disabled += reply_i64(r, STATS_REPLY_DISABLED);
    t->assigned += reply_i64(r, STATS_REPLY_ASSIGNED);
    t->running += reply_i64(r, STATS_REPLY_RUNNING);
    t->due += reply_i64(r, STATS_REPLY_DUE);
    t->completed += reply_i64(r, STATS_REPLY_COMPLETED);
    t->failed += reply_i64(r, STATS_REPLY_FAILED);
    t->timeout += reply_i64(r, STATS_REPLY_TIMEOUT);
    t->stopped += reply_i64(r, STATS_REPLY_STOPPED);
    t->expired += reply_i64(r, STATS_REPLY_EXPIRED);
    t->retained += reply_i64(r, STATS_REPLY_RETAINED);
    t->failed_kept += reply_i64(r, STATS_REPLY_COUNTED);
    int64_t oldest = reply_i64(r, STATS_REPLY_OLDEST_DUE);
    int64_t now_ms = reply_i64(r, 0) / 1000;
    if (oldest != 0 && now_ms - oldest > t->oldest_due_ms)
        t->oldest_due_ms = now_ms - oldest;
    int64_t next = reply_i64(r, STATS_REPLY_NEXT_DUE);
    if (next != 0 && now_ms - next > t->oldest_ready_ms)
        t->oldest_ready_ms = now_ms - next;
    if (reply_i64(r, STATS_REPLY_BREAKERS) > t->breakers_open)
        t->breakers_open = reply_i64(r, STATS_REPLY_BREAKERS);
    if (reply_i64(r, STATS_REPLY_WORKERS) > t->workers)
        t->workers = reply_i64(r, STATS_REPLY_WORKERS);
    t->waiting += reply_i64(r, STATS_REPLY_WAITING);
    t->failed_runs += reply_i64(r, STATS_REPLY_FAILED_RUNS);
    t->idle &= reply_i64(r, STATS_REPLY_IDLE);
    t->due_held += reply_i64(r, STATS_REPLY_DUE_HELD);
    t->broadcasts += reply_i64(r, STATS_REPLY_BROADCASTS);
    t->has_archive |= reply_n(r) > STATS_REPLY_UNARCHIVED;
    t->unarchived += reply_i64(r, STATS_REPLY_UNARCHIVED);
    if (reply_i64(r, STATS_REPLY_ARCHIVE_LAG) > t->archive_lag_ms)
        t->archive_lag_ms = reply_i64(r, STATS_REPLY_ARCHIVE_LAG);
    t->outbox_wait_ms += reply_i64(r, STATS_REPLY_OUTBOX_WAIT);
    t->outbox_refused += reply_i64(r, STATS_REPLY_OUTBOX_REFUSED);
    t->relay_due += reply_i64(r, STATS_REPLY_RELAY_DUE);
    t->relay_taken += reply_i64(r, STATS_REPLY_RELAY_TAKEN);
    if (reply_i64(r, STATS_REPLY_PAUSED) > t->paused)
        t->paused = reply_i64(r, STATS_REPLY_PAUSED);
    size_t len;
    reply_str(r, STATS_REPLY_OUTBOX_WAIT, &len);
    t->has_outbox |= len > 0;
    reply_str(r, STATS_REPLY_EVENTS, &len);
    t->events = len > 0 ? reply_i64(r, STATS_REPLY_EVENTS) : -1;
}

/* Adds the counts of one part to *t. `counted` is NULL for all parts but part
 * 0. It gets the result of parts_learn_counted. */
static int stats_part(stint *s, const char *group, int part,
                      struct stint_stats *t, int *counted,
                      struct stint_err *err)
{
    group_name base;
    struct args a;
    part_name(base, group, part);
    args_init(&a);
    args_add_str(&a, "breakers");
    struct redisReply *r = client_call(s, SCRIPT_STATS, base, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    stats_add(t, r);
    demand_add(t, r);
    if (counted != NULL)
        *counted = parts_learn_counted(s, group, r);
    client_reply_free(r);
    return 0;
}

struct stats_teller {
    stint_stats_fn fn;
    void *arg;
};

/* Returns 1 if fn wants no more. */
static int stats_group(stint *s, const char *group, void *arg,
                       struct stint_err *err)
{
    const struct stats_teller *to = arg;
    struct stint_stats t = {.group = group, .idle = 1};
    int parts = 1;
    if (stats_part(s, group, 0, &t, &parts, err))
        return -1;
    int64_t events = t.events;
    for (int k = 1; k < parts; k++)
        if (stats_part(s, group, k, &t, NULL, err))
            return -1;
    t.events = events;
    t.parts = parts_of(s, group);
    return to->fn(&t, to->arg) != 0;
}

int stint_parts(stint *s, const char *group, stint_part_fn fn, void *arg,
                struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || group == NULL || fn == NULL)
        return err_null(err, "s, group, fn");
    size_t n = 0;
    int rc = 0;
    group_name *one = client_groups_wanted(s, group, &n, err);
    if (one == NULL)
        return -1;
    int parts = parts_of(s, group);
    for (int k = 0; k < parts && rc == 0; k++) {
        struct stint_stats t = {.group = group, .idle = 1, .parts = parts};
        char shard[sizeof(struct conf_node) + 8];
        group_name part;
        rc = stats_part(s, group, k, &t, NULL, err);
        part_name(part, group, k);
        t.slot = script_slot_of(&s->caller, part);
        if (store_is_cluster(s->store) &&
            script_shard_of(&s->caller, part, shard, sizeof(shard)) == 0)
            t.shard = shard;
        if (rc == 0)
            rc = fn(k, parts, &t, arg) != 0;
    }
    free(one);
    return rc < 0 ? -1 : 0;
}

int stint_stats(stint *s, const char *group, stint_stats_fn fn, void *arg,
                struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct stats_teller to = {fn, arg};
    return missing_each_group(s, group, stats_group, &to, err);
}
