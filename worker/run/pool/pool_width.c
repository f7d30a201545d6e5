/* SPDX-License-Identifier: MIT */
/* Over how many processes a pool spreads the runs that can share one, if the
 * user has not said that. This number, its width, is 1 at first. It grows, up to
 * the cores, when all these processes are saturated: their main threads compute
 * nearly all the time, or they answer a ping late.
 *
 * A run that blocks its process must not have many others wait behind it. So a
 * process that has rested is trusted with one run, and with more each time that
 * it has answered a ping in time. */
#include "pools.h"
#include "run/base/proc_file.h"
#include "text/log.h"
#include "time/clock.h"

#define LATE_MS      100 /* a pong */
#define RESTED_MS    20  /* without a run */
#define SAMPLE_MS    500
#define BUSY_PERCENT 85
#define TRUST_FACTOR 16

/* ---- One process --------------------------------------------------------- */

static void probe_send(struct place *p, int64_t now_ms)
{
    if (p->load.probe != 0)
        return;
    p->load.probe = ++p->n_pings;
    p->load.probe_ms = now_ms;
    pools_look_at(p->pool->pools, now_ms + LATE_MS);
    place_tell(p, "ping", p->load.probe);
}

static int probe_is_late(const struct place *p, int64_t now_ms)
{
    return p->load.probe != 0 && now_ms >= p->load.probe_ms + LATE_MS;
}

void width_on_pong(struct place *p)
{
    if (p->load.probe == 0 || p->n_pongs < p->load.probe)
        return;
    if (!probe_is_late(p, clock_mono_ms()) && p->load.trust < CONCURRENCY_MAX)
        p->load.trust *= TRUST_FACTOR;
    p->load.probe = 0;
    pool_feed(p->pool);
}

void width_on_take(struct place *p, int64_t now_ms)
{
    if (p->load.trust == 0 ||
        (p->n_held == 0 && now_ms - p->load.answered_ms >= RESTED_MS))
        p->load.trust = 1;
}

static void load_sample(struct place *p, int64_t now_ms)
{
    int64_t ms = now_ms - p->load.sampled_ms;
    if (ms < SAMPLE_MS)
        return;
    int64_t cpu_ms =
        (int64_t)(proc_file_number(p->resident.kid.pid, "schedstat", "", 10) /
                  1000000);
    p->load.is_busy = (cpu_ms - p->load.cpu_ms) * 100 >= ms * BUSY_PERCENT;
    p->load.cpu_ms = cpu_ms;
    p->load.sampled_ms = now_ms;
    probe_send(p, now_ms);
}

/* ---- The pool ------------------------------------------------------------ */

int width_spare(const struct pool *pool)
{
    int n = pool->width;
    for (const struct place *p = pool->places;
         n > 0 && p < pool->places + pool->n_places; p++)
        n -= !place_is_unused(p) &&
             (p->state != PLACE_BUSY || sharing_room(p) > 0);
    return n;
}

/* Has the timer start n more processes. */
static void places_add(struct pool *pool, int n)
{
    for (struct place *p = pool->places;
         n > 0 && p < pool->places + pool->n_places; p++) {
        if (!place_is_unused(p))
            continue;
        place_set_due(p, clock_mono_ms());
        n--;
    }
}

static void pool_widen(struct pool *pool)
{
    pool->width++;
    log_info(pool->pools->o.log, log_event("child"),
             log_text("program", pool_name(pool)),
             log_n("processes", pool->width),
             log_text("text", "its runs saturate fewer processes"));
    places_add(pool, width_spare(pool));
}

/* The processes that a run could join. */
struct choice {
    int n, n_saturated;
    struct place *emptiest, *trusted; /* the emptiest that is trusted with it */
};

static struct choice choice_take(struct pool *pool, const struct pool_run *e)
{
    struct choice c = {0};
    int64_t now_ms = clock_mono_ms();
    for (struct place *p = pool->places;
         c.n < pool->width && p < pool->places + pool->n_places; p++) {
        if (sharing_room(p) == 0 || !sharing_is_concurrent(p, e))
            continue;
        load_sample(p, now_ms);
        if (p->n_held >= p->load.trust)
            probe_send(p, now_ms);
        c.n++;
        c.n_saturated += p->load.is_busy || probe_is_late(p, now_ms);
        if (p->state != PLACE_BUSY || resident_is_behind(&p->resident))
            continue;
        if (c.emptiest == NULL || p->n_held < c.emptiest->n_held)
            c.emptiest = p;
        if (p->n_held < p->load.trust && !probe_is_late(p, now_ms) &&
            (c.trusted == NULL || p->n_held < c.trusted->n_held))
            c.trusted = p;
    }
    return c;
}

struct place *width_find_place(struct pool *pool, const struct pool_run *e)
{
    if (pool->idle != NULL && !sharing_is_concurrent(pool->idle, e))
        return pool->idle;
    const struct choice c = choice_take(pool, e);
    int may_start = pool->fault[0] == '\0' && !pool->pools->is_retiring;
    if (c.n_saturated == pool->width && pool->width < pool->how->widest &&
        may_start)
        pool_widen(pool);
    if (c.n < pool->width && pool->idle != NULL)
        return pool->idle;
    if (c.trusted != NULL)
        return c.trusted;
    return c.n >= pool->how->widest || !may_start ? c.emptiest : NULL;
}

int64_t width_tick(struct pool *pool, int64_t now_ms)
{
    if (pool->how->widest > 0)
        pool_feed(pool);
    return pool->how->widest > 0 && pool->first != NULL ? now_ms + LATE_MS
                                                        : INT64_MAX;
}

/* Forks are cheap, but each calls the start hooks. */
void width_warm_up(struct pool *pool, int n_shared, int n_alone)
{
    int n = pool->how->preloads && n_shared == 0 ? pool->n_places
                                                 : pool->how->widest;
    if (pool->how->widest > 0 && n_alone > 0)
        places_add(pool, n - 1);
}
