/* SPDX-License-Identifier: MIT */
/* The troubles of tasks that are due and do not start. A cause that only a
 * person can mend is a trouble at once. A wait that may end by itself becomes a
 * trouble when it is long. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "fleet/backlog.h"
#include "groups/stray_limits.h"
#include "look/search.h"
#include "names/key_text.h"
#include "text/time_text.h"
#include "trouble.h"

#define LATE_S 60.0 /* as in lua/features/schedules/schedules.lua */

enum { LIMITS_MAX = 2000 }; /* of a group, among which pauses are found */

enum reason { WORKER, FUNCTION, BREAKER, LIMIT, PARENT, REASONS };

/* The late tasks of a group that wait for one thing. */
struct wait {
    int64_t tasks, wait_ms;
    /* The function or key with the most tasks, or "". */
    char name[LIMIT_TEXT_CAP];
    int64_t tasks_of_name, wait_of_name_ms;
    bool is_left;    /* A worker stands back from that function. */
    int64_t late_ms; /* From this wait on, a limit's tasks count as late. */
    /* The longest wait of those that no worker has left to others. */
    int64_t any_wait_ms;
};

/* Returns 1 if `key` is NAME/KEY of the limit `name`. */
static int is_key_of(const char *key, const char *name)
{
    return strncmp(key, name, strlen(name)) == 0 && key[strlen(name)] == '/';
}

/* Returns 1 if the row of a limit says more than the one that `w` has. Rows
 * come with the largest first, so the fullest key of a limit follows that
 * limit. A row without late tasks is not to blame for those of another. */
static int says_more(const struct stint_late *row, const struct wait *w)
{
    int is_late = row->wait_ms >= w->late_ms;
    return is_late == (w->wait_of_name_ms >= w->late_ms)
               ? is_key_of(row->name, w->name)
               : is_late;
}

static int wait_keep(const struct stint_late *row, void *arg)
{
    static const char *const words[REASONS] = {"worker", "function", "breaker",
                                               "limit", "parent"};
    const char *word = strcmp(row->reason, "paused") ? row->reason : "worker";
    for (enum reason i = 0; i < REASONS; i++) {
        struct wait *w = (struct wait *)arg + i;
        if (strcmp(words[i], word) != 0)
            continue;
        if (*row->name == '\0') {
            w->tasks += row->tasks;
            w->wait_ms = row->wait_ms > w->wait_ms ? row->wait_ms : w->wait_ms;
        } else if (*w->name == '\0' || (i == LIMIT && says_more(row, w))) {
            snprintf(w->name, sizeof(w->name), "%s", row->name);
            w->tasks_of_name = row->tasks;
            w->wait_of_name_ms = row->wait_ms;
            w->is_left = row->has_standing_back;
        }
    }
    return 0;
}

static double late_ms(const struct trouble_look *l)
{
    return 1000 * (l->o.late_s > 0 ? l->o.late_s : LATE_S);
}

static struct trouble_facts facts_of(enum trouble_code code,
                                     const struct trouble_group *g,
                                     const struct wait *w)
{
    return (struct trouble_facts){code,
                                  .group = g->name,
                                  .name = w->name,
                                  .n = w->tasks_of_name,
                                  .of = w->tasks,
                                  .time_ms = w->wait_ms,
                                  .value = (double)w->wait_ms / 1000,
                                  .is_fading = g->stats.paused != 0};
}

/* Reports the trouble if the wait is long. */
static void wait_judge(struct trouble_look *l, struct trouble_facts f)
{
    f.is_fading |= (double)f.time_ms < late_ms(l);
    if (f.of > 0 && (double)f.time_ms >= late_ms(l) / 2)
        trouble_tell(l, &f);
}

static int rate_keep(const struct stint_rate *r, void *arg)
{
    *(struct stint_rate *)arg = *r;
    return 0;
}

/* Returns how many tasks at limits only lack workers. */
static int64_t behind_limits(const struct stint_stats *t)
{
    return t->demand > t->due ? t->demand - t->due : 0;
}

/* Returns 1 if one key of a limit has most of the tasks that lack workers. */
static int is_one_key(const struct trouble_group *g,
                      const struct wait waits[static REASONS])
{
    const struct wait *w = &waits[LIMIT];
    int64_t n_held = w->tasks - behind_limits(&g->stats);
    return strchr(w->name, '/') != NULL &&
           w->tasks_of_name - (n_held > 0 ? n_held : 0) >
               waits[WORKER].tasks / 2;
}

static int workers_judge(struct trouble_look *l, const struct trouble_group *g,
                         const struct wait waits[static REASONS])
{
    const struct wait *w = &waits[WORKER];
    struct trouble_facts f = facts_of(TROUBLE_GROUP_UNSERVED, g, w);
    struct stint_rate rate = {0};
    f.filter.status = "QUEUED";
    if (w->tasks > 0 && g->stats.workers == 0) {
        f.is_fading |= l->n_awaited > 0;
        if (trouble_is_beat_group(g->name))
            f.words = &trouble_beat_unserved;
        trouble_tell(l, &f);
        if (!f.is_fading && g->cause == NULL && l->cause == NULL)
            trouble_group_find(l, g->name, strlen(g->name))->cause =
                trouble_table[f.code].code;
        return 0;
    }
    if (w->tasks == 0 || (double)w->wait_ms < late_ms(l) / 2)
        return 0;
    if (stint_rates(l->s, g->name, rate_keep, &rate, l->err))
        return -1;
    int is_stuck = g->has_room && (double)w->any_wait_ms >= late_ms(l) / 2 &&
                   rate.window_s > 0 && rate.queue_time.count == 0;
    int will_be_late =
        rate.window_s > 0 &&
        (rate.time_to_clear_s < 0 || rate.time_to_clear_s >= LATE_S / 2);
    f.code = is_stuck ? TROUBLE_GROUP_STUCK : TROUBLE_WORKERS_BEHIND;
    f.is_fading |=
        (double)f.time_ms < late_ms(l) && (l->o.late_s > 0 || !will_be_late);
    if (is_stuck) {
        wait_judge(l, f);
    } else if (is_one_key(g, waits)) {
        f.name = waits[LIMIT].name;
        f.n = waits[LIMIT].tasks_of_name;
        f.filter =
            (struct stint_search_options){.kind = "due", .limit_key = f.name};
        trouble_tell_flood(l, f);
    } else if (behind_limits(&g->stats) == 0) {
        f.words = w->is_left ? &trouble_behind_left : NULL;
        f.filter = (struct stint_search_options){.waits_for = "worker",
                                                 .function = f.name};
        trouble_tell_flood(l, f);
    } else {
        f.words = w->is_left ? &trouble_behind_left : &trouble_behind_limits;
        f.filter.kind = "due";
        trouble_tell(l, &f);
    }
    return 0;
}

/* Writes when the limit's hold ends, to the second. */
static const char *hold_end(const struct stint_limit *t,
                            char text[static TIME_TEXT_LEN])
{
    return time_text_write((t->held_until_ms + 999) / 1000 * 1000, text);
}

static int limit_keep(const struct stint_limit *t, void *arg)
{
    *(struct stint_limit *)arg = *t;
    return 0;
}

/* While workers are lacking, no limit is to blame: a key whose tasks all run is
 * only having its turn. */
static void limits_judge(struct trouble_look *l, const struct trouble_group *g,
                         const struct wait *w)
{
    struct trouble_facts f = facts_of(TROUBLE_LIMIT_CLOGGED, g, w);
    char name[LIMIT_TEXT_CAP], until[TIME_TEXT_LEN];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(w->name, "/"), w->name);
    const char *const limits[] = {name, w->name};
    for (size_t i = 0; i < 2 && *name != '\0' && f.action == NULL; i++) {
        struct stint_limit t = {0};
        if (stint_limits(l->s, g->name, limits[i], limit_keep, &t, NULL) ||
            !(t.is_paused || t.held_s > 0))
            continue;
        f.words = t.is_paused ? &trouble_limit_paused : &trouble_limit_held;
        f.action = t.is_paused ? "resume-limit" : "lift-hold";
        f.detail = hold_end(&t, until);
        f.name = limits[i];
    }
    int is_closed = f.action != NULL;
    f.filter.waits_for = "limit";
    f.filter.limit_key = f.name;
    if (!is_closed && behind_limits(&g->stats) > 0)
        return;
    if (!is_closed && strchr(f.name, '/') != NULL &&
        trouble_is_swamped(l, &f)) {
        f.action = "stop";
        f.filter.kind = "due"; /* Schedules and begun workflows are no flood. */
    }
    size_t n_before = l->n_told[f.code];
    wait_judge(l, f);
    if (is_closed && l->n_told[f.code] > n_before)
        snprintf(l->closed, sizeof(l->closed), "%s", f.name);
}

/* An encrypted task that workers have set aside. */
struct keyed {
    struct search q;
    char text[STINT_ID_LEN + STINT_NAME_LEN + 80];
};

static int keyed_see(const struct stint_status *t, void *arg)
{
    struct keyed *k = arg;
    const struct task_state *st = k->q.st;
    if (st->parked != PARKED_UNKNOWN || st->seal == 0 || st->zoned)
        return 0;
    snprintf(k->text, sizeof(k->text),
             "Task %s needs one with key %" PRId64 " and function %s", t->id,
             (int64_t)st->seal, t->function);
    return 1;
}

/* If one page of a search finds an encrypted task among those that workers have
 * set aside, the trouble names its key. */
static void functions_judge(struct trouble_look *l,
                            const struct trouble_group *g, const struct wait *w)
{
    struct trouble_facts f = facts_of(TROUBLE_FUNCTION_UNSERVED, g, w);
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct stint_err ignored = {0};
    struct keyed k = {.text = ""};
    f.filter.function = f.name;
    f.filter.waits_for = "function";
    if (g->stats.unknown == 0) {
        f.words = w->is_left ? &trouble_function_left : &trouble_function_busy;
        wait_judge(l, f);
        return;
    }
    o.group = g->name;
    o.status = "QUEUED";
    if (search_open(&k.q, l->s, &o, keyed_see, &k, &ignored) == 0)
        (void)search_page(&k.q, &ignored);
    trouble_name_lacked_undo(l, g, k.text, sizeof(k.text));
    f.of = f.of > 0 ? f.of : g->stats.unknown;
    f.detail = k.text;
    trouble_tell(l, &f);
}

int trouble_look_waits(struct trouble_look *l, const struct trouble_group *g)
{
    const struct stint_stats *t = &g->stats;
    struct wait waits[REASONS] = {0};
    *l->closed = '\0';
    if (t->paused != 0)
        trouble_tell(l, &(struct trouble_facts){TROUBLE_GROUP_PAUSED,
                                                .group = g->name,
                                                .of = t->due + t->due_held,
                                                .filter.status = "QUEUED"});
    if ((double)t->oldest_due_ms < late_ms(l) / 2 && t->unknown == 0 &&
        t->breakers_open == 0 && (t->due == 0 || t->workers > 0) &&
        (t->waiting == 0 || !l->o.with_parents))
        return 0;
    waits[LIMIT].late_ms = (int64_t)(late_ms(l) / 2);
    if (backlog_all(l->s, g->name, wait_keep, waits, &waits[WORKER].any_wait_ms,
                    l->err))
        return -1;
    waits[WORKER].tasks += behind_limits(t);
    if (behind_limits(t) > 0 && t->oldest_demand_ms > waits[WORKER].wait_ms)
        waits[WORKER].wait_ms = t->oldest_demand_ms;
    if (workers_judge(l, g, waits))
        return -1;
    functions_judge(l, g, &waits[FUNCTION]);
    struct trouble_facts f = facts_of(TROUBLE_BREAKER_OPEN, g, &waits[BREAKER]);
    f.filter.function = f.name;
    f.filter.waits_for = "breaker";
    if (*f.name != '\0')
        trouble_tell(l, &f);
    struct wait held[REASONS] = {[LIMIT].late_ms = waits[LIMIT].late_ms};
    if (waits[LIMIT].tasks > 0 &&
        (trouble_read_clock(l) ||
         backlog_held(l->s, g->name, wait_keep, held, l->err)))
        return -1;
    limits_judge(l, g, &held[LIMIT]);
    /* A late parent has a trouble of its own, so this one is reported only on
     * request. */
    f = facts_of(TROUBLE_PARENTS_LATE, g, &waits[PARENT]);
    f.filter.waits_for = "parent";
    if (l->o.with_parents)
        wait_judge(l, f);
    return 0;
}

/* ---- Limits that are paused or held ---------------------------------------- */

struct pauses {
    struct trouble_look *look;
    const char *group;
    size_t n_seen;
    json_t
        *due; /* The due tasks of each limit in the backlog, once it is read. */
    json_t *is_held; /* for each NAME that it has asked about */
};

static int due_keep(const struct stint_late *row, void *due)
{
    if (strcmp(row->reason, "limit") == 0)
        json_object_set_new(due, row->name, json_integer(row->tasks));
    return 0;
}

/* Returns 0 if the backlog does not name the limit. */
static int64_t due_at(struct pauses *p, const struct stint_limit *t)
{
    if (p->due == NULL && t->n_waiting > 0) {
        struct stint_err ignored = {0};
        p->due = json_object();
        (void)backlog_held(p->look->s, p->group, due_keep, p->due, &ignored);
    }
    return json_integer_value(json_object_get(p->due, t->name));
}

/* A key is also held while its NAME is, and then only that has a reminder. */
static int has_own_hold(const struct pauses *p, const struct stint_limit *t)
{
    struct stint_limit of_name = {0};
    char name[LIMIT_TEXT_CAP];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(t->name, "/"), t->name);
    if (t->held_s <= 0 || strcmp(name, t->name) == 0)
        return t->held_s > 0;
    if (json_object_get(p->is_held, name) == NULL &&
        stint_limits(p->look->s, p->group, name, limit_keep, &of_name, NULL) ==
            0)
        json_object_set_new(p->is_held, name, json_boolean(of_name.held_s > 0));
    return !json_is_true(json_object_get(p->is_held, name));
}

static int pause_tell(const struct stint_limit *t, void *arg)
{
    struct pauses *p = arg;
    char until[TIME_TEXT_LEN];
    if ((t->is_paused || has_own_hold(p, t)) &&
        strcmp(t->name, p->look->closed) != 0) {
        struct trouble_facts f = {
            t->is_paused ? TROUBLE_LIMIT_PAUSED : TROUBLE_LIMIT_HELD,
            .group = p->group,
            .subject = t->name,
            .name = t->name,
            .detail = hold_end(t, until),
            .n = due_at(p, t),
            .action = t->is_paused ? "resume-limit" : "lift-hold",
            .filter.limit_key = t->name};
        f.filter.waits_for = f.n > 0 ? "limit" : NULL;
        f.filter.status = f.n > 0 ? NULL : "QUEUED";
        trouble_tell(p->look, &f);
    }
    return ++p->n_seen == LIMITS_MAX;
}

int trouble_look_pauses(struct trouble_look *l, const struct trouble_group *g)
{
    struct pauses p = {l, g->name, 0, NULL, json_object()};
    int failed = l->o.with_reminders &&
                 (trouble_read_clock(l) ||
                  stint_limits(l->s, g->name, NULL, pause_tell, &p, l->err));
    json_decref(p.due);
    json_decref(p.is_held);
    return -failed;
}

/* ---- Limits that are not set ----------------------------------------------- */

static int stray_tell(const struct stint_stray_limit *t, void *arg)
{
    trouble_tell(
        arg, &(struct trouble_facts){TROUBLE_LIMIT_STRAY, .group = t->group,
                                     .subject = t->name, .detail = t->set_in,
                                     .filter.limit_key = t->name});
    return 0;
}

static void foreign_tell(const struct foreign_limit *t, void *arg)
{
    trouble_tell(arg, &(struct trouble_facts){
                          t->has_waiting ? TROUBLE_LIMIT_ELSEWHERE
                                         : TROUBLE_LIMIT_DOUBLED,
                          .group = t->group, .subject = t->name,
                          .detail = t->homes, .filter.limit_key = t->name});
}

int trouble_look_strays(struct trouble_look *l)
{
    return unset_limits_find(l->s, stray_tell, l, l->err) != 0
               ? -1
               : foreign_limits_find(l->s, foreign_tell, l, l->err);
}
