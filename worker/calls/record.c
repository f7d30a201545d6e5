/* SPDX-License-Identifier: MIT */
/* Writes the record that a worker sends to the fleet with each heartbeat. It is
 * stored in {stint}:workers: see docs/keys.md. */
#include "calls/calls.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "run/base/proc_tree.h"
#include "text/json_text.h"
#include "text/time_text.h"

#define RUNS_SHOWN_MAX   20
#define CRONLINES_MAX    20
#define RECORD_BYTES_MAX 8192 /* runs that do not fit are left out */

int64_t record_rss_kb(void)
{
    return proc_tree_rss(getpid()) / 1024;
}

static json_t *record_run(const struct held *h)
{
    char since[TIME_TEXT_LEN];
    time_text_write(h->run.deadline_wall_ms - h->run.timeout_ms, since);
    return json_pack("{s:s, s:s, s:s}", "id", h->run.id, "function",
                     h->run.function, "since", since);
}

/* Returns the oldest runs, as many as fit. */
static json_t *record_runs(const struct worker *w, size_t room)
{
    json_t *runs = json_array();
    static const enum held_state lists[] = {HELD_OVERSTAYED, HELD_RUNNING};
    for (int i = 0; i < 2; i++)
        for (const struct held *h = w->held.in [lists[i]].first;
             h != NULL && json_array_size(runs) < RUNS_SHOWN_MAX; h = h->next) {
            json_t *run = record_run(h);
            size_t len = json_dumpb(run, NULL, 0, JSON_COMPACT) + 1;
            if (len > room) {
                json_decref(run);
                return runs;
            }
            room -= len;
            json_array_append_new(runs, run);
        }
    return runs;
}

/* Returns the module of each function, or NULL if no function has one. */
static json_t *record_modules(const struct config *c)
{
    json_t *modules = NULL;
    for (int i = 0; i < c->n_types; i++) {
        if (c->types[i].module[0] == '\0')
            continue;
        if (modules == NULL)
            modules = json_object();
        json_object_set_new(modules, c->types[i].name,
                            json_string(c->types[i].module));
    }
    return modules;
}

/* Adds the schedules that functions ask for, so that doctor can miss them. */
static void record_cronlines(const struct config *c, json_t *o)
{
    json_t *refs = json_array();
    for (int i = 0; i < c->n_types; i++)
        if (*c->types[i].schedule && json_array_size(refs) < CRONLINES_MAX)
            json_array_append_new(refs, json_string(c->types[i].schedule));
    if (json_array_size(refs) > 0)
        json_object_set(o, "cronlines", refs);
    json_decref(refs);
}

static json_t *record_sources(const struct config *c)
{
    json_t *sources = json_object();
    for (int i = 0; i < c->n_types; i++)
        if (c->types[i].source != 0)
            json_object_set_new(sources, c->types[i].module,
                                json_integer(c->types[i].source));
    return sources;
}

static json_t *record_names(const struct worker *w)
{
    json_t *groups = json_array(), *functions = json_array();
    for (int i = 0; i < w->config->n_groups; i++)
        json_array_append_new(groups, json_string(w->config->groups[i]));
    for (int i = 0; i < w->config->n_types; i++)
        json_array_append_new(functions, json_string(w->config->types[i].name));
    /* fleet_heartbeat.lua looks for load_error as the first member. */
    const char *error = w->record.load_error;
    return json_pack("{s:s*, s:o*, s:s, s:s, s:I, s:o, s:o}", "load_error",
                     *error != '\0' ? error : NULL, "deserted",
                     *error != '\0' && w->stop.is_deserted ? json_true() : NULL,
                     "name", w->record.shown, "host", w->record.host, "pid",
                     (json_int_t)w->record.pid, "groups", groups, "functions",
                     functions);
}

static void record_add(json_t *o, const char *key, int64_t n)
{
    json_object_set_new(o, key, json_integer(n));
}

/* Adds the counts since the worker's start. The unsent reports, whose public
 * name is "outbox", and the memory are current values. */
static void record_counts(const struct worker *w, json_t *o)
{
    record_add(o, "reconnects", w->record.reconnects);
    record_add(o, "leases_lost", w->record.leases_lost);
    record_add(o, "outbox", w->held.in[HELD_DONE].n + w->held.in[HELD_SENT].n);
    record_add(o, "calls", w->redis.meter.calls);
    record_add(o, "calls_us", w->redis.meter.us);
    record_add(o, "reaped", w->reaper.n_reaped);
    record_add(o, "reaper_calls", w->reaper.n_calls);
    record_add(o, "rss_kb", w->record.rss_kb != NULL ? w->record.rss_kb() : 0);
}

static void record_troubles(const struct worker *w, json_t *o)
{
    if (w->troubles.n == 0)
        return;
    json_t *texts = json_array();
    for (int i = 0; i < w->troubles.n; i++)
        json_array_append_new(texts, json_string(w->troubles.at[i].text));
    json_object_set_new(o, "troubles", texts);
}

static json_t *record_standing(const struct task_type *t)
{
    const struct standing *s = &t->standing;
    return json_pack("{s:s, s:b, s:b, s:b, s:s*, s:s*}", "function", t->name,
                     "stands_back", s->stage == STANDING_BACK, "is_problem",
                     s->is_problem, "is_unready", s->is_unready, "trial_id",
                     s->is_problem ? s->trial_id : NULL, "trial_group",
                     s->is_problem ? s->trial_group : NULL);
}

/* Returns how much people need to know of a function, from 0 to 3. */
static int standing_weight(const struct standing *s)
{
    return s->is_problem ? 3 : s->is_unready ? 2 : s->stage == STANDING_BACK;
}

/* The error is left out: not all who may read the fleet may read tasks. */
static void record_standings(const struct worker *w, json_t *o)
{
    const struct config *c = w->config;
    json_t *all = json_array();
    for (int weight = 3; weight > 0 && w->config->standings.has_rows; weight--)
        for (int i = 0; i < c->n_types && json_array_size(all) < STANDINGS_MAX;
             i++)
            if (standing_weight(&c->types[i].standing) == weight)
                json_array_append_new(all, record_standing(&c->types[i]));
    if (json_array_size(all) > 0)
        json_object_set(o, "standing", all);
    json_decref(all);
}

char *record_write(const struct worker *w)
{
    json_t *o = record_names(w);
    json_object_set_new(o, "status", json_string(worker_status(w)));
    if (!w->has_loaded)
        json_object_set_new(o, "loading", json_true());
    record_add(o, "concurrency", w->config->concurrency);
    record_add(o, "running", w->held.in[HELD_RUNNING].n + worker_overstays(w));
    int used = worker_used_slots(w), all = w->config->concurrency;
    record_add(o, "busy", used < all ? used : all);
    json_object_set_new(o, "version", json_string(stint_version()));
    record_add(o, "started_ms", w->record.started_wall_ms);
    record_add(o, "lease_ms", w->times.lease_ms);
    record_add(o, "heartbeat_ms", w->times.heartbeat_ms);
    if (w->fleet.is_known)
        record_add(o, "skew_ms", w->fleet.skew_ms);
    if (w->record.load != NULL && w->record.load() >= 0)
        json_object_set_new(o, "load", json_real(w->record.load()));
    record_counts(w, o);
    record_troubles(w, o);
    record_standings(w, o);
    if (w->fleet.is_known) /* see data_lost.c */
        record_add(o, "heard_ms", w->fleet.heard_redis_ms);
    if (*w->fleet.note.path != '\0')
        record_add(o, "host_heard_ms",
                   w->fleet.is_known ? 0 : w->fleet.note.heard_ms);
    if (w->record.run_lost_ms != 0)
        record_add(o, "run_lost_ms", w->record.run_lost_ms);
    if (w->fleet.data_lost_ms != 0)
        record_add(o, "data_lost_ms", w->fleet.data_lost_ms);
    size_t len = json_dumpb(o, NULL, 0, JSON_COMPACT) + sizeof(",'runs':[]");
    size_t names =
        json_dumpb(json_object_get(o, "functions"), NULL, 0, JSON_COMPACT);
    /* Long lists of names count only in part, or no run would ever be shown. */
    if (names > RECORD_BYTES_MAX / 2)
        len -= names - RECORD_BYTES_MAX / 2;
    json_object_set_new(
        o, "runs",
        record_runs(w, len < RECORD_BYTES_MAX ? RECORD_BYTES_MAX - len : 0));
    /* They are added last, so that they take no room from the runs. */
    json_t *modules = record_modules(w->config);
    if (modules != NULL) {
        json_object_set_new(o, "modules", modules);
        json_object_set_new(o, "sources", record_sources(w->config));
    }
    record_cronlines(w->config, o);
    char *text = json_write(o, JSON_COMPACT);
    check(text != NULL);
    json_decref(o);
    return text;
}
