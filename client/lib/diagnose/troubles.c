/* SPDX-License-Identifier: MIT */
/* stint_troubles: reads the counts of all groups, and then takes each look. A
 * group whose tasks have all ended well costs only two small calls. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "sized.h"
#include "trouble.h"

enum { OF_A_CODE_MAX = 500, TEXT_CAP = 1000 };

static const char *or_null(const char *text)
{
    return text != NULL && *text != '\0' ? text : NULL;
}

/* Returns the code of the trouble from which this one follows, or NULL. These
 * troubles follow from a lack of workers. */
static const char *cause_of(const struct trouble_look *l,
                            const struct trouble_facts *f)
{
    static const char follows[TROUBLE_CODES] = {
        [TROUBLE_NO_WORKERS] = 1,        [TROUBLE_WORKER_DEAD] = 1,
        [TROUBLE_GROUP_UNSERVED] = 1,    [TROUBLE_GROUP_STUCK] = 1,
        [TROUBLE_FUNCTION_UNSERVED] = 1, [TROUBLE_WORKERS_BEHIND] = 1,
        [TROUBLE_LIMIT_CLOGGED] = 1,     [TROUBLE_PARENTS_LATE] = 1,
        [TROUBLE_SCHEDULE_LATE] = 1,     [TROUBLE_SCHEDULE_OVERDUE] = 1,
        [TROUBLE_WORKFLOW_STRANDED] = 1};
    /* Schedules that a rollback to Celery has left need no worker. */
    if (!follows[f->code] || f->words == &trouble_beat_unserved)
        return NULL;
    const struct trouble_group *g =
        f->group ? trouble_group_find(l, f->group, strlen(f->group)) : NULL;
    return g != NULL && g->cause != NULL ? g->cause : l->cause;
}

static int has_filter(const struct trouble_facts *f)
{
    const struct stint_search_options *o = &f->filter;
    return o->status || o->kind || o->waits_for || o->limit_key || o->id ||
           o->owing;
}

void trouble_tell(struct trouble_look *l, const struct trouble_facts *given)
{
    struct trouble_facts whole = *given;
    const struct trouble_facts *f = &whole;
    whole.filter.size = sizeof(whole.filter);
    whole.filter.group = f->group;
    whole.filter.function = or_null(f->filter.function);
    whole.filter.limit_key = or_null(f->filter.limit_key);
    const struct trouble_row *row = &trouble_table[f->code];
    char text[TEXT_CAP], remedy[TEXT_CAP];
    if (l->is_stopped || (f->is_fading && !l->o.with_fading) ||
        l->n_told[f->code]++ >= OF_A_CODE_MAX)
        return;
    struct trouble_words own = f->words ? *f->words : (struct trouble_words){0};
    trouble_write(text, sizeof(text), own.text ? own.text : row->text, f);
    trouble_write(remedy, sizeof(remedy), own.remedy ? own.remedy : row->remedy,
                  f);
    const struct stint_trouble t = {.size = sizeof(t),
                                    .code = row->code,
                                    .severity =
                                        row->is_fault ? "fault" : "warning",
                                    .check = row->check,
                                    .shard = or_null(f->shard),
                                    .group_name = or_null(f->group),
                                    .subject = or_null(f->subject),
                                    .name = or_null(f->name),
                                    .summary = row->summary,
                                    .text = text,
                                    .remedy = remedy,
                                    .error = or_null(f->error),
                                    .value = f->value,
                                    .schedule = f->schedule,
                                    .is_fading = f->is_fading,
                                    .cause = cause_of(l, f),
                                    .filter = has_filter(f) ? &f->filter : NULL,
                                    .action = f->action};
    l->is_stopped = l->fn(&t, l->arg) != 0;
}

int trouble_has_told(const struct trouble_look *l, const char *check)
{
    for (size_t i = 0; i < TROUBLE_CODES; i++)
        if (l->n_told[i] > 0 && strcmp(trouble_table[i].check, check) == 0)
            return 1;
    return 0;
}

int trouble_read_clock(struct trouble_look *l)
{
    if (l->now_ms <= 0)
        l->now_ms = client_redis_now_ms(l->s, l->err);
    return l->now_ms < 0 ? -1 : 0;
}

/* Takes the result of a look at `what`, and turns its error into a trouble.
 * Returns -1 only if no further look can succeed. */
static int look_end(struct trouble_look *l, const char *what, const char *group,
                    int rc)
{
    if (rc == 0)
        return 0;
    enum stint_code code = l->err->code;
    struct trouble_facts f = {TROUBLE_SHARD_AWAY, .detail = l->err->text};
    if (code == STINT_REDIS) {
        f.code = TROUBLE_UNCHECKED;
        f.group = group;
        f.subject = what;
        trouble_tell(l, &f);
    } else if ((code == STINT_UNREACHABLE || code == STINT_UNKNOWN) &&
               store_is_cluster(l->s->store)) {
        if (!l->is_partial)
            trouble_tell(l, &f);
        l->is_partial = 1;
    } else if (code != STINT_AUTH || strstr(l->err->text, "NOPERM") == NULL) {
        return -1;
    }
    *l->err = (struct stint_err){0};
    return 0;
}

/* ---- The counts of groups -------------------------------------------------- */

static int group_keep(const struct stint_stats *t, void *arg)
{
    struct trouble_look *l = arg;
    if (ARRAY_RESERVE(&l->groups, &l->groups_cap, l->n_groups + 1))
        return l->lacks_memory = 1;
    struct trouble_group *g = &l->groups[l->n_groups++];
    *g = (struct trouble_group){.stats = *t};
    g->stats.group = NULL;
    snprintf(g->name, sizeof(g->name), "%s", t->group);
    return 0;
}

static int group_read(stint *s, const char *group, void *arg,
                      struct stint_err *err)
{
    int rc = stint_stats(s, group, group_keep, arg, err);
    return rc != 0 && err->code == STINT_REDIS
               ? look_end(arg, "counts", group, rc)
               : rc;
}

/* Reads the groups one by one if one of them is damaged. */
static int groups_read(struct trouble_look *l)
{
    int rc = stint_stats(l->s, NULL, group_keep, l, l->err);
    if (rc == 0 || l->err->code != STINT_REDIS)
        return rc;
    l->n_groups = 0;
    *l->err = (struct stint_err){0};
    return missing_each_group(l->s, NULL, group_read, l, l->err);
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(a, b); /* The name is the first member of a group. */
}

struct trouble_group *trouble_group_find(const struct trouble_look *l,
                                         const char *name, size_t len)
{
    group_name key;
    snprintf(key, sizeof(key), "%.*s", (int)len, name);
    return l->n_groups == 0 ? NULL
                            : bsearch(key, l->groups, l->n_groups,
                                      sizeof(*l->groups), name_compare);
}

/* Only a group with unfinished tasks, failed runs, an outbox or unarchived tasks
 * needs a closer look. */
static int may_have_trouble(const struct stint_stats *t)
{
    return t->queued + t->unknown + t->due_held + t->disabled + t->assigned +
               t->running + t->waiting + t->broadcasts + t->failed_runs +
               t->failed_kept + t->has_outbox + t->unarchived >
           0;
}

/* ---- The looks -------------------------------------------------------------- */

static const struct {
    const char *what;
    int (*look)(struct trouble_look *l);
    int needs_all_groups;
} fleet_looks[] = {
    {"retention", trouble_look_retention, 0},
    {"parts", trouble_look_parts, 1},
    {"workers", trouble_look_workers, 0},
    {"releases", trouble_look_releases, 0},
    {"notices", trouble_look_notices, 0},
    {"limits", trouble_look_strays, 1},
    {"declared schedules", trouble_look_declared, 1},
    {"cronlines", trouble_look_cronlines, 1},
};

#define ARCHIVE_LAG_MS 60000

static int archive_look(struct trouble_look *l, const struct trouble_group *g)
{
    int64_t lag_ms = g->stats.archive_lag_ms;
    if (lag_ms > ARCHIVE_LAG_MS)
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_ARCHIVE_BEHIND, .group = g->name,
                            .n = g->stats.unarchived, .time_ms = lag_ms,
                            .value = (double)lag_ms / 1000});
    return 0;
}

static const struct {
    const char *what;
    int (*look)(struct trouble_look *l, const struct trouble_group *g);
} group_looks[] = {
    {"waits", trouble_look_waits},
    {"paused limits", trouble_look_pauses},
    {"runs", trouble_look_runs},
    {"retries", trouble_look_retries},
    {"failed tasks", trouble_look_failed},
    {"archive", archive_look},
    {"schedules", trouble_look_schedules},
    {"workflows", trouble_look_workflows},
    {"patches", trouble_look_patches},
    {"undos", trouble_look_undos},
};

static int group_look(struct trouble_look *l, const struct trouble_group *g)
{
    size_t n = sizeof(group_looks) / sizeof(*group_looks);
    if (!may_have_trouble(&g->stats))
        n = 2; /* It may still be paused, or have paused limits. */
    for (size_t i = 0; i < n && !l->is_stopped; i++)
        if (look_end(l, group_looks[i].what, g->name,
                     group_looks[i].look(l, g)))
            return -1;
    return 0;
}

static int looks_take(struct trouble_look *l)
{
    for (size_t i = 0; i < sizeof(fleet_looks) / sizeof(*fleet_looks); i++)
        if (!(l->is_partial && fleet_looks[i].needs_all_groups) &&
            look_end(l, fleet_looks[i].what, NULL, fleet_looks[i].look(l)))
            return -1;
    for (size_t i = 0; i < l->n_groups; i++)
        if (group_look(l, &l->groups[i]))
            return -1;
    return 0;
}

int troubles_find(struct trouble_look *l)
{
    struct missing m;
    int rc = groups_read(l);
    /* All other looks build on the groups. So a user who may not read them gets
     * the error, and not an empty list. */
    if (rc != 0 && l->err->code != STINT_AUTH)
        rc = look_end(l, "groups", NULL, rc);
    if (l->n_groups > 1)
        qsort(l->groups, l->n_groups, sizeof(*l->groups), name_compare);
    /* A Redis that loads its data answers only INFO. */
    if (rc != 0 && l->err->code == STINT_LOADING) {
        *l->err = (struct stint_err){0};
        return trouble_look_shards(l);
    }
    missing_init(&m, l->s, 1); /* a silent primary is not waited for long */
    if (rc == 0 && !l->is_partial)
        rc = look_end(l, "state of Redis", NULL, trouble_look_shards(l));
    if (rc == 0)
        rc = looks_take(l);
    if (rc == 0 && l->lacks_memory)
        rc = err_set(l->err, STINT_NOMEM, "out of memory");
    return missing_end(&m, rc, l->err);
}

int stint_troubles(stint *s, const struct stint_trouble_options *o,
                   stint_trouble_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_err why = {0};
    struct trouble_look l = {s, STINT_TROUBLE_OPTIONS_INIT, fn, arg,
                             .err = &why};
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    if (sized_read(&l.o, o, "stint_trouble_options", err))
        return -1;
    if (!(l.o.late_s >= 0 && l.o.failure_rate > 0 && l.o.window_s > 0 &&
          l.o.window_s <= 3600))
        return err_set(err, STINT_INVALID,
                       "late_s must be at least 0, failure_rate above 0, and "
                       "window_s above 0 and at most 3600");
    int rc = troubles_find(&l);
    free(l.groups);
    return rc ? err_set(err, why.code, "%s", why.text) : 0;
}
