/* SPDX-License-Identifier: MIT */
/* While a shard uses more than its share, sweeps go through its ended tasks
 * (lua/features/retention/trimming.lua). Each sweep measures the tasks that it
 * leaves, and that decides what the next sweep deletes. It deletes the
 * completed tasks that ended in the oldest quarter of their time span, or else
 * cuts the output of such failed runs. So the first sweep deletes nothing. A
 * sweep stands still while the shard is below its share.
 *
 * Under a policy volatile-*, Redis makes room by evicting keys that expire. So
 * nothing is deleted while more of these exist than Stint may have, because the
 * others are a cache.
 *
 * The memory comes from INFO, because hosted servers refuse CONFIG, and some
 * refuse INFO within a script. A reply only stores its news. All calls begin in
 * shard_tick, so they stop when the reaper loses its election. */
#include "shard.h"

#include <hiredis/hiredis.h>
#include <string.h>

#include "redis/info.h"

/* Each kind may always keep this percentage of the limit. If it
 * takes less, other things have filled Redis, and deleting it would gain next
 * to nothing. */
#define FLOOR_PERCENT 3
/* Failed tasks count as what fills Redis from this percentage of the limit. */
#define OWED_PERCENT 25
/* A sweep deletes one of this many parts of the time span. */
#define SPAN_PARTS 4
#define FLIGHT     8         /* groups that take a step at once */
#define RANK_END   INT32_MAX /* behind the last ended task */

/* An allowance for our keys that expire, besides those of kept ids: charts, the
 * election, and the keys of waiting clients. */
#define EXPIRING_OF_FLEET 50
#define EXPIRING_OF_GROUP 10

/* The reaper looks at the memory once in a period if this many bytes are free.
 * If fewer are, it looks proportionally more often, up to LOOKS_MAX times. */
#define ROOM_BYTES (INT64_C(512) << 20)
#define LOOKS_MAX  60

#define REST_MS_PER_CALL 10 /* the pause after a sweep that gained nothing */
#define LATELY_MS        3600000 /* how long an early deletion is reported */
#define WARN_AGAIN_MS    600000

static int64_t shard_line(const struct shard *s)
{
    return s->limit_bytes / 100 * s->limits->share;
}

/* Returns how many bytes the shard uses above its share. The result is 0 or
 * less if it is not above. */
static int64_t shard_excess(const struct shard *s)
{
    return shard_line(s) > 0 ? s->used_bytes - shard_line(s) : 0;
}

int64_t shard_kept_ms(const struct shard *s, int64_t now_ms)
{
    return s->deleted_mono_ms != 0 && now_ms - s->deleted_mono_ms < LATELY_MS
               ? s->kept_ms + now_ms - s->deleted_mono_ms
               : 0;
}

static void shard_answered(struct shard *s)
{
    s->busy--;
    if (s->reaper->want_tick != NULL)
        s->reaper->want_tick(s->reaper->want_arg);
}

static void shard_refused(struct shard *s, const char *error)
{
    int64_t now_ms = s->reaper->clock();
    if (now_ms < s->refused_mono_ms)
        return;
    s->refused_mono_ms = now_ms + WARN_AGAIN_MS;
    log_warn(s->reaper->log, log_event("memory"), log_text("error", error),
             log_text("text", "finished tasks cannot be deleted early when "
                              "Redis is short of memory"));
}

/* ---- Looking at the memory -------------------------------------------------- */

static int64_t shard_look_again_ms(const struct shard *s)
{
    int64_t period_ms = s->reaper->period_ms;
    int64_t room = s->limit_bytes - s->used_bytes;
    if (shard_line(s) == 0 || room >= ROOM_BYTES)
        return period_ms;
    if (room < ROOM_BYTES / LOOKS_MAX)
        room = ROOM_BYTES / LOOKS_MAX;
    return period_ms * room / ROOM_BYTES + 1;
}

static void shard_read_info(struct shard *s, const char *info)
{
    /* Redis leaves the buffers of its replicas and its log out of the count. */
    s->used_bytes = info_count(info, "used_memory") -
                    info_count(info, "mem_not_counted_for_evict");
    s->limit_bytes = info_count(info, "maxmemory");
    if (s->limit_bytes == 0)
        s->limit_bytes = s->limits->budget_bytes;
    s->is_fresh = 1;
    s->n_evictable = info_evictable(info);
    if (s->sweep.only_counts && s->n_evictable <= s->n_own)
        s->rest_mono_ms = 0; /* The cache is gone. */
    if (shard_excess(s) <= 0)
        s->stuck = SHARD_NOT_STUCK;
    /* Early deletion holds a shard just below its share. If it is further
     * below, the shortage is over. */
    if (shard_line(s) == 0 || s->used_bytes < shard_line(s) / 10 * 9)
        s->deleted_mono_ms = 0;
}

static void shard_on_info(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct shard *s = arg;
    (void)err; /* After a failure, it asks again later. */
    s->limit_bytes = 0;
    if (reply != NULL && reply->type == REDIS_REPLY_STRING)
        shard_read_info(s, reply->str);
    else if (reply != NULL && reply->type == REDIS_REPLY_ERROR &&
             (strncmp(reply->str, "NOPERM", 6) == 0 ||
              reply_lacks_command(reply)))
        shard_refused(s, reply->str);
    s->look_mono_ms = s->reaper->clock() + shard_look_again_ms(s);
    shard_answered(s);
}

static void shard_look(struct shard *s)
{
    s->busy++;
    s->reaper->n_calls++;
    script_ask_info(s->reaper->caller, s->group, "default", shard_on_info, s);
}

/* ---- Sweeps ----------------------------------------------------------------- */

static void sweep_begin(struct shard *s, enum shard_kind kind,
                        int64_t spare_bytes)
{
    s->sweep = (struct shard_sweep){
        .number = ++*s->n_sweeps, .kind = kind, .spare_bytes = spare_bytes};
}

/* Begins the next sweep, based on what the last one has measured. */
static void sweep_follow(struct shard *s, int64_t now_ms)
{
    const struct shard_sweep last = s->sweep;
    int64_t floor_bytes = s->limit_bytes / 100 * FLOOR_PERCENT;
    enum shard_kind kind = SHARD_COMPLETED;
    s->n_own = last.n_expiring + EXPIRING_OF_FLEET;
    if (s->n_evictable > s->n_own || last.only_counts) {
        sweep_begin(s, SHARD_NONE, 0);
        s->sweep.only_counts = s->n_evictable > s->n_own;
        s->rest_mono_ms =
            s->sweep.only_counts ? now_ms + s->reaper->period_ms : 0;
        s->stuck = SHARD_NOT_STUCK;
        s->deleted_mono_ms = 0;
        return;
    }
    while (kind < SHARD_NONE && last.bytes[kind] <= floor_bytes)
        kind++;
    s->stuck = kind != SHARD_NONE ? SHARD_NOT_STUCK
               : last.owed_bytes >= s->limit_bytes / 100 * OWED_PERCENT
                   ? SHARD_FULL_OF_FAILED
                   : SHARD_STUCK;
    if (s->stuck || (last.kind != SHARD_NONE && last.freed_bytes == 0))
        s->rest_mono_ms = now_ms + s->reaper->period_ms / LOOKS_MAX +
                          last.n_calls * REST_MS_PER_CALL;
    if (s->stuck) {
        sweep_begin(s, SHARD_NONE, 0);
        return;
    }
    int64_t oldest_ms = last.oldest_ms[kind];
    int64_t by_ms = oldest_ms + (s->redis_ms - oldest_ms) / SPAN_PARTS;
    /* The time never moves back. Tasks that ended before it and are still there
     * were found to be needed. With an earlier time, they would be measured as
     * if they could be deleted. */
    if (by_ms > s->ended_by_ms[kind])
        s->ended_by_ms[kind] = by_ms;
    sweep_begin(s, kind, last.bytes[kind] - floor_bytes);
}

static void sweep_note(struct shard *s, const struct redisReply *reply)
{
    static const size_t sizes[] = {TRIM_REPLY_COMPLETED_BYTES,
                                   TRIM_REPLY_FAILED_BYTES};
    static const size_t ends[] = {TRIM_REPLY_COMPLETED_OLDEST,
                                  TRIM_REPLY_FAILED_OLDEST};
    struct shard_sweep *sweep = &s->sweep;
    s->redis_ms = reply_i64(reply, 0) / 1000;
    for (int kind = 0; kind < SHARD_NONE; kind++) {
        int64_t end_ms = reply_i64(reply, ends[kind]);
        sweep->bytes[kind] += reply_i64(reply, sizes[kind]);
        if (end_ms > 0 &&
            (sweep->oldest_ms[kind] == 0 || end_ms < sweep->oldest_ms[kind]))
            sweep->oldest_ms[kind] = end_ms;
        if (s->ended_by_ms[kind] > s->redis_ms)
            /* Redis's clock has gone back. */
            s->ended_by_ms[kind] = 0;
    }
    sweep->owed_bytes += reply_i64(reply, TRIM_REPLY_OWED);
    sweep->freed_bytes += reply_i64(reply, TRIM_REPLY_FREED);
    sweep->spare_bytes -= reply_i64(reply, TRIM_REPLY_FREED);
    int64_t n = reply_i64(reply, TRIM_REPLY_DELETED);
    if (n == 0)
        return;
    s->reaper->n_reaped += n;
    int64_t age_ms = s->redis_ms - reply_i64(reply, TRIM_REPLY_NEWEST);
    int64_t before_ms = shard_kept_ms(s, s->step_mono_ms);
    s->kept_ms = before_ms > 0 && before_ms < age_ms ? before_ms : age_ms;
    s->deleted_mono_ms = s->step_mono_ms;
}

static void sweep_on_step(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    struct shard *s = g->trimming;
    size_t len = 0;
    g->trimming = NULL;
    s->step_mono_ms = s->reaper->clock();
    if (reply != NULL) {
        sweep_note(s, reply);
        reply_str(reply, TRIM_REPLY_NEXT, &len);
        if (len == 0)
            s->sweep.n_expiring +=
                reply_i64(reply, TRIM_REPLY_EXPIRING) + EXPIRING_OF_GROUP;
        if (reply_i64(reply, TRIM_REPLY_ASKED) == 1)
            /* The group has messages to deliver. */
            g->look_mono_ms = s->step_mono_ms;
    } else if (err->code == STINT_AUTH) {
        shard_refused(s, err->text);
    }
    g->sweep_rank = len > 0 ? reply_i64(reply, TRIM_REPLY_NEXT) : -1;
    shard_answered(s);
}

static void sweep_send(struct shard *s, struct reaper_group *g, int n_groups)
{
    static const char *const kinds[] = {"completed", "failed", "none"};
    /* Ask for one percent of the limit more than the excess, so that steps are
     * few and large. */
    int64_t bytes = shard_excess(s) + s->limit_bytes / 100;
    if (bytes > s->sweep.spare_bytes)
        bytes = s->sweep.spare_bytes;
    struct args a;
    args_init(&a);
    args_add_str(&a, kinds[bytes > 0 ? s->sweep.kind : SHARD_NONE]);
    args_add_i64(&a, g->sweep_rank);
    args_add_i64(&a, bytes > 0 ? bytes / n_groups : 0);
    args_add_i64(&a, s->ended_by_ms[SHARD_COMPLETED]);
    args_add_i64(&a, s->ended_by_ms[SHARD_FAILED]);
    g->trimming = s;
    s->busy++;
    s->sweep.n_calls++;
    s->reaper->n_calls++;
    script_call(s->reaper->caller, SCRIPT_TRIM, g->name, &a, sweep_on_step, g);
    args_close(&a);
}

/* Returns whether the sweep has more to do in the group. */
static int sweep_is_open(struct shard *s, struct reaper_group *g)
{
    char name[SHARD_NAME_CAP];
    if (g->trimming != NULL ||
        script_shard_of(s->reaper->caller, g->name, name, sizeof(name)) ||
        strcmp(name, s->name) != 0)
        return 0;
    if (g->sweep != s->sweep.number) {
        g->sweep = s->sweep.number;
        g->sweep_rank = s->sweep.only_counts ? RANK_END : 0;
    }
    return g->sweep_rank >= 0;
}

/* Takes a step in the next groups. Returns 0 if the sweep is over. */
static int sweep_step(struct shard *s)
{
    const struct reaper *r = s->reaper;
    struct reaper_group *flight[FLIGHT];
    int n = 0;
    for (int i = s->sweep.turn; i < r->n_groups && n < FLIGHT; i++) {
        if (sweep_is_open(s, r->groups[i]))
            flight[n++] = r->groups[i];
        else if (n == 0)
            s->sweep.turn = i + 1;
    }
    for (int i = 0; i < n; i++)
        sweep_send(s, flight[i], n);
    return n;
}

int64_t shard_tick(struct shard *s, int64_t now_ms)
{
    if (s->busy > 0)
        return INT64_MAX;
    int is_short = s->is_fresh && shard_excess(s) > 0;
    s->is_fresh = 0;
    if (is_short && now_ms >= s->rest_mono_ms) {
        /* What a sweep has measured before a long pause may be wrong by now. */
        int64_t since_ms = s->step_mono_ms > s->rest_mono_ms ? s->step_mono_ms
                                                             : s->rest_mono_ms;
        if (s->sweep.number == 0 ||
            now_ms - since_ms > 2 * s->reaper->period_ms)
            sweep_begin(s, SHARD_NONE, 0);
        if (sweep_step(s) == 0) {
            sweep_follow(s, now_ms);
            if (now_ms >= s->rest_mono_ms)
                (void)sweep_step(s);
        }
    }
    /* After a step, the look follows on the same connection, and sees its effect. */
    if (s->busy > 0 || now_ms >= s->look_mono_ms)
        shard_look(s);
    return s->busy > 0 ? INT64_MAX : s->look_mono_ms;
}
