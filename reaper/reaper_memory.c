/* SPDX-License-Identifier: MIT */
/* The reaper deletes ended tasks early when Redis is short of memory. Once in
 * each period, this file reads the limits that an operator has set, finds the
 * shards that have groups, and tells the log and the fleet which of them are
 * short of memory. shard.c does the rest. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "shard.h"

#define SHARDS_MAX 256
/* A shortage is forgotten if no reaper confirms it for this many periods. */
#define LASTS_PERIODS 10
#define WARN_AGAIN_MS 600000

/* What the log was last told of a shard. */
enum told { TOLD_NOTHING, TOLD_SHORTENED, TOLD_STUCK, TOLD_FAILED };

struct watched {
    struct shard shard;
    enum told told;
    /* The log does not repeat each warning before this time. */
    int64_t warn_mono_ms[TOLD_FAILED + 1];
};

struct reaper_memory {
    struct shard_limits limits; /* The share is 0 until they are read. */
    struct watched *shards[SHARDS_MAX]; /* owned */
    int n_shards;
    int64_t n_sweeps;
    int busy;             /* calls to the fleet that are under way */
    int64_t read_mono_ms; /* when the next period begins */
    int has_shortages;    /* The fleet lists some shortages. */
    int has_read;
};

void reaper_watch_memory(struct reaper *r)
{
    r->memory = calloc(1, sizeof(*r->memory));
    check(r->memory != NULL);
}

void reaper_memory_close(struct reaper *r)
{
    for (int i = 0; r->memory != NULL && i < r->memory->n_shards; i++)
        free(r->memory->shards[i]);
    free(r->memory);
    r->memory = NULL;
}

/* ---- The shards ------------------------------------------------------------- */

/* Returns the shard with this name, which may be new, or NULL if there are too
 * many. */
static struct shard *memory_shard(struct reaper *r, const char *name)
{
    struct reaper_memory *m = r->memory;
    for (int i = 0; i < m->n_shards; i++)
        if (strcmp(m->shards[i]->shard.name, name) == 0)
            return &m->shards[i]->shard;
    if (m->n_shards == SHARDS_MAX)
        return NULL;
    struct watched *w = calloc(1, sizeof(*w));
    check(w != NULL);
    w->shard = (struct shard){
        .reaper = r, .limits = &m->limits, .n_sweeps = &m->n_sweeps};
    snprintf(w->shard.name, sizeof(w->shard.name), "%s", name);
    m->shards[m->n_shards++] = w;
    return &w->shard;
}

static void memory_find_shards(struct reaper *r)
{
    struct reaper_memory *m = r->memory;
    for (int i = 0; i < m->n_shards; i++)
        m->shards[i]->shard.group[0] = '\0';
    for (int i = 0; i < r->n_groups && (r->apart || i == 0); i++) {
        char name[SHARD_NAME_CAP];
        const char *group = r->groups[i]->name;
        if (script_shard_of(r->caller, group, name, sizeof(name)))
            continue;
        struct shard *s = memory_shard(r, name);
        if (s != NULL)
            memcpy(s->group, group, sizeof(s->group));
    }
    int n = 0;
    for (int i = 0; i < m->n_shards; i++) {
        const struct shard *s = &m->shards[i]->shard;
        if (s->group[0] != '\0' || s->busy > 0)
            m->shards[n++] = m->shards[i];
        else
            free(m->shards[i]);
    }
    m->n_shards = n;
}

/* ---- Telling ---------------------------------------------------------------- */

static enum told memory_state(const struct shard *s, int64_t now_ms)
{
    return s->limits->share == 0              ? TOLD_NOTHING
           : s->stuck == SHARD_FULL_OF_FAILED ? TOLD_FAILED
           : s->stuck == SHARD_STUCK          ? TOLD_STUCK
           : shard_kept_ms(s, now_ms) > 0     ? TOLD_SHORTENED
                                              : TOLD_NOTHING;
}

static void memory_log(struct watched *w, int64_t now_ms)
{
    static const char *const texts[] = {
        "Redis has enough memory again",
        "Redis is short of memory, so finished tasks and their results are "
        "kept only for kept_s seconds",
        "Redis is short of memory, and deleting finished tasks does not help: "
        "unfinished tasks, needed results or other data fill it",
        "failed tasks fill Redis, and it will refuse new tasks when it is "
        "full: "
        "requeue or delete them"};
    const struct shard *s = &w->shard;
    enum told state = memory_state(s, now_ms);
    int64_t kept_ms = shard_kept_ms(s, now_ms);
    if (state == TOLD_NOTHING ? w->told == TOLD_NOTHING
                              : now_ms < w->warn_mono_ms[state])
        return;
    w->told = state;
    w->warn_mono_ms[state] = now_ms + WARN_AGAIN_MS;
    log_at(s->reaper->log,
           state == TOLD_NOTHING ? STINT_LOG_INFO : STINT_LOG_WARN,
           log_event("memory"),
           log_text("shard", s->reaper->apart ? s->name : NULL),
           log_n("used_bytes", s->used_bytes),
           log_n("limit_bytes", s->limit_bytes),
           log_n_if(kept_ms > 0, "kept_s", (kept_ms + 999) / 1000),
           log_text("text", texts[state]));
}

static void memory_on_told(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct reaper_memory *m = arg;
    /* After a failure, the next period reports it again. */
    (void)reply, (void)err;
    m->busy--;
}

static void memory_tell(struct reaper *r, int64_t now_ms)
{
    struct reaper_memory *m = r->memory;
    int n = 0;
    struct args a;
    args_init(&a);
    args_add_str(&a, "short");
    args_add_i64(&a, LASTS_PERIODS * r->period_ms);
    for (int i = 0; i < m->n_shards; i++) {
        const struct shard *s = &m->shards[i]->shard;
        memory_log(m->shards[i], now_ms);
        if (memory_state(s, now_ms) == TOLD_NOTHING)
            continue;
        args_add_str(&a, s->name);
        args_add_i64(&a, s->used_bytes);
        args_add_i64(&a, s->limit_bytes);
        args_add_i64(&a, shard_kept_ms(s, now_ms));
        args_add_i64(&a, s->stuck);
        n++;
    }
    if (n > 0 || m->has_shortages) {
        m->busy++;
        r->n_calls++;
        script_call(r->caller, SCRIPT_FLEET_SET_MEMORY, NULL, &a,
                    memory_on_told, m);
    }
    args_close(&a);
}

/* ---- The period ------------------------------------------------------------- */

static void memory_on_limits(const struct redisReply *reply,
                             const struct stint_err *err, void *arg)
{
    enum { SHARE = 1, BUDGET, SHORTAGES }; /* in the reply */
    struct reaper *r = arg;
    struct reaper_memory *m = r->memory;
    m->busy--;
    if (reply != NULL) {
        m->limits = (struct shard_limits){reply_i64(reply, SHARE),
                                          reply_i64(reply, BUDGET)};
        m->has_shortages = reply_n(reply) > SHORTAGES;
    } else if (err->code == STINT_AUTH && !m->has_read) {
        log_warn(r->log, log_event("memory"), log_text("error", err->text),
                 log_text("text",
                          "finished tasks cannot be deleted early when "
                          "Redis is short of memory: load today's users.acl"));
    }
    m->has_read |= reply != NULL || err->code == STINT_AUTH;
    if (r->want_tick != NULL)
        r->want_tick(r->want_arg);
}

int64_t reaper_memory_tick(struct reaper *r, int64_t now_ms)
{
    struct reaper_memory *m = r->memory;
    if (m == NULL || r->n_groups == 0)
        return INT64_MAX;
    if (now_ms >= m->read_mono_ms) {
        m->read_mono_ms = now_ms + r->period_ms;
        memory_find_shards(r);
        if (m->busy == 0) {
            struct args none;
            args_init(&none);
            memory_tell(r, now_ms);
            m->busy++;
            r->n_calls++;
            script_call(r->caller, SCRIPT_FLEET_MEMORY, NULL, &none,
                        memory_on_limits, r);
            args_close(&none);
        }
    }
    int64_t next = m->read_mono_ms;
    for (int i = 0; i < m->n_shards && m->limits.share > 0; i++) {
        struct shard *s = &m->shards[i]->shard;
        int64_t due_ms = s->group[0] != '\0' ? shard_tick(s, now_ms) : next;
        next = due_ms < next ? due_ms : next;
    }
    return next;
}
