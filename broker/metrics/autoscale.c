/* SPDX-License-Identifier: MIT */
/* Computes how many workers a group should have. It needs slots for the tasks
 * that arrive (their rate times the mean run time, Little's law) and slots to
 * start its demand within the target time. The number of workers is the
 * number of slots divided by the concurrency of one worker. */
#include <math.h>
#include <string.h>

#include "metrics.h"
#include "snapshot.h"

#define TARGET_S     30
#define WORKERS_MOST 1000000
#define STAY         0.1 /* a change that is smaller is none */

static int64_t at_least(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t workers_for(double slots, double concurrency)
{
    /* Rounds up, but not for rounding errors: 3.0000001 is 3. */
    double n = ceil(slots / concurrency - 1e-6);
    return n > WORKERS_MOST ? WORKERS_MOST : n > 0 ? (int64_t)n : 0;
}

/* Returns the slots for what arrives, and for starting `tasks` in time. A task
 * needs at most one slot. So these are no more than the tasks that could run
 * now, or that the arrivals of the last window keep busy. While tasks are held,
 * only those count that the limits have let through. */
static double slots_for(const struct scale_input *in, int64_t tasks)
{
    double slots =
        (in->arrivals_per_s + (double)tasks / in->target_s) * in->run_mean_s;
    double per_s = in->held > 0 ? in->started_per_s : in->arrivals_per_s;
    double busy_s =
        in->window_s > 0 ? fmin(in->run_mean_s, in->window_s) : in->run_mean_s;
    double present = (double)in->due + (double)(in->running + in->assigned);
    return fmin(slots, fmax(present, per_s * busy_s));
}

/* Without the bounds on the workers. */
static int64_t scale_wanted(const struct scale_input *in, double concurrency,
                            const char **reason)
{
    int64_t held =
        workers_for((double)(in->running + in->assigned), concurrency);
    if (in->run_mean_s <= 0) {
        *reason = in->due > 0 ? "tasks are due, and how long one takes is not "
                                "known yet"
                              : "nothing is known of its runs";
        return at_least(held, in->due > 0 ? at_least(in->workers, 1) : 0);
    }
    int64_t steady = workers_for(slots_for(in, 0), concurrency);
    int64_t wanted =
        workers_for(slots_for(in, in->due + in->behind), concurrency);
    *reason = wanted > steady ? "what is due is to be started in time"
                              : "for what comes";
    if (in->due > 0)
        wanted = at_least(wanted, 1);
    if (held > wanted)
        *reason = "so many hold what they run";
    return at_least(held, wanted);
}

int64_t scale_recommend(const struct scale_input *in, const char **reason)
{
    double concurrency = in->concurrency > 0 ? in->concurrency : 1;
    int64_t n = scale_wanted(in, concurrency, reason);
    int64_t held =
        workers_for((double)(in->running + in->assigned), concurrency);
    double change = fabs((double)(n - in->workers));
    if (n != in->workers && in->workers > 0 &&
        change <= STAY * (double)in->workers) {
        n = in->workers;
        *reason = "it is close to what there is";
    }
    if (in->most > 0 && n > in->most) {
        n = in->most;
        *reason = "no more are allowed";
    }
    if (n < in->least) {
        n = in->least;
        *reason = "so many are wanted at least";
    }
    if (n < held) { /* nobody's work is cut off */
        n = held;
        *reason = "so many hold what they run";
    }
    return n;
}

/* ---- /api/v1/autoscale ------------------------------------------------------ */

/* The mean of the group's live workers, or else that of its last worker. */
static double concurrency_of(const struct snapshot *s,
                             const struct snapshot_group *g)
{
    double sum = 0;
    int n = 0;
    for (size_t i = 0; i < s->n_workers; i++) {
        const struct snapshot_worker *w = &s->workers[i];
        if (strcmp(w->status, "DEAD") == 0 ||
            !snapshot_lists(w->groups, g->name))
            continue;
        sum += (double)w->is.concurrency;
        n++;
    }
    return n > 0 ? sum / n : (double)g->rate.worker_slots;
}

/* The mean of the last minute, or of all time if no run ended in it. */
static double ended_mean_s(const struct snapshot_group *g)
{
    int64_t n = 0;
    if (g->rate.run_time.count > 0)
        return g->rate.run_time.sum_s / (double)g->rate.run_time.count;
    for (size_t i = 0; i < SNAPSHOT_BUCKETS; i++)
        n += g->in_all.run[i];
    return n > 0 ? g->in_all.run_sum_s / (double)n : 0;
}

/* A run counts with the time that it has taken so far. It will take longer
 * than that, so it never lowers the mean. */
static double run_mean_s(const struct snapshot_group *g)
{
    const struct stint_rate *r = &g->rate;
    int64_t n = r->run_time.count + r->running;
    return fmax(ended_mean_s(g),
                n > 0 ? (r->run_time.sum_s + r->running_s) / (double)n : 0);
}

static struct scale_input input_of(const struct snapshot_group *g)
{
    const struct stint_stats *t = &g->stats;
    int64_t due = t->paused != 0 ? 0 : t->due;
    /* Without a worker, nobody knows whether an outbox has rows. */
    int64_t relay = t->workers == 0 ? t->relay_due : 0;
    return (struct scale_input){.due = due + relay,
                                .running = t->running,
                                .assigned = t->assigned,
                                .workers = t->workers,
                                .arrivals_per_s = g->rate.due_per_s,
                                .window_s = g->rate.window_s,
                                .run_mean_s = run_mean_s(g),
                                .target_s = TARGET_S,
                                .held = t->due_held + t->due - due,
                                .behind = at_least(t->demand - due, 0),
                                .started_per_s = g->rate.started_per_s};
}

/* Until a run has ended, each task that could start asks for a slot. */
int64_t scale_slots(const struct snapshot_group *g)
{
    const struct scale_input in = input_of(g);
    int64_t taken = in.running + in.assigned;
    if (ended_mean_s(g) <= 0)
        return taken + in.due;
    return at_least(at_least(taken, in.due > 0),
                    workers_for(slots_for(&in, in.due + in.behind), 1));
}

struct scale_asked {
    int64_t target_s, least, most;
};

static json_t *group_json(const struct snapshot *s,
                          const struct snapshot_group *g,
                          const struct scale_asked *asked, int64_t *recommended)
{
    const char *reason;
    struct scale_input in = input_of(g);
    in.concurrency = concurrency_of(s, g);
    in.target_s = (double)asked->target_s;
    in.least = asked->least;
    in.most = asked->most;
    *recommended = scale_recommend(&in, &reason);
    return json_pack("{s:s, s:I, s:I, s:f, s:I, s:f, s:f, s:f, s:s, s:I}",
                     "group_name", g->name, "workers", (json_int_t)in.workers,
                     "recommended", (json_int_t)*recommended,
                     "queue_time_p95_s", g->rate.queue_time.p95_s, "due",
                     (json_int_t)g->stats.due, "rate_per_s", in.arrivals_per_s,
                     "run_mean_s", in.run_mean_s, "concurrency", in.concurrency,
                     "reason", reason, "demand", (json_int_t)g->stats.demand);
}

int autoscale_get(stint *s, struct http_call *c, struct stint_err *err)
{
    struct scale_asked asked;
    struct snapshot snap = {.only = call_query(c, "group_name")};
    if (call_query_count(c, "target_s", 1, 86400, TARGET_S, &asked.target_s,
                         err) ||
        call_query_count(c, "min", 0, WORKERS_MOST, 1, &asked.least, err) ||
        call_query_count(c, "max", 1, WORKERS_MOST, WORKERS_MOST, &asked.most,
                         err))
        return -1;
    int rc = snapshot_take(
        &snap, s, SNAPSHOT_RATES | SNAPSHOT_MEASURES | SNAPSHOT_WORKERS, err);
    json_t *groups = json_array(), *answer = json_object();
    int64_t recommended = 0;
    for (size_t i = 0; i < snap.n_groups && rc == 0; i++)
        json_array_append_new(
            groups, group_json(&snap, &snap.groups[i], &asked, &recommended));
    if (rc == 0 && snap.only != NULL)
        json_object_set_new(answer, "recommended",
                            json_integer((json_int_t)recommended));
    json_object_set_new(answer, "groups", groups);
    if (snap.missing.code != STINT_OK)
        json_object_set_new(answer, "missing", json_string(snap.missing.text));
    snapshot_close(&snap);
    if (rc)
        json_decref(answer);
    else
        call_json(c, 200, answer);
    return rc;
}
