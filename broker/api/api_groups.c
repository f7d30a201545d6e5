/* SPDX-License-Identifier: MIT */
/* Groups: their counts, and changes to a whole group. */
#include "api_groups.h"

#include <string.h>

#include "api.h"
#include "api_json.h"
#include "bounds.h"

enum { PARTS_MOST = 256, EVENTS_MOST = 1000000 };

/* ---- Looking --------------------------------------------------------------- */

/* The counts of a group, by their names in JSON and stint_stats. */
static const struct {
    const char *name;
    size_t at;
} counts[] = {
#define COUNT(member) {#member, offsetof(struct stint_stats, member)}
    COUNT(queued),    COUNT(due),        COUNT(unknown),  COUNT(disabled),
    COUNT(waiting),   COUNT(broadcasts), COUNT(assigned), COUNT(running),
    COUNT(completed), COUNT(failed),     COUNT(timeout),  COUNT(stopped),
    COUNT(expired),   COUNT(retained),   COUNT(workers),  COUNT(failed_runs),
    COUNT(due_held),
#undef COUNT
};
#define COUNTS (sizeof counts / sizeof *counts)

static int64_t count_of(const struct stint_stats *t, size_t i)
{
    return *(const int64_t *)(const void *)((const char *)t + counts[i].at);
}

static json_t *totals_new(void)
{
    json_t *o = json_new_object();
    for (size_t i = 0; i < COUNTS; i++)
        if (strcmp(counts[i].name, "workers"))
            json_put(o, counts[i].name, json_of_number(0));
    json_put(o, "scheduled", json_of_number(0));
    return o;
}

static void total_add(json_t *totals, const char *name, int64_t n)
{
    json_t *v = json_object_get(totals, name);
    if (v)
        json_integer_set(v, json_integer_value(v) + n);
}

static int stats_add(const struct stint_stats *t, void *arg)
{
    struct api_groups *to = arg;
    json_t *o = json_new_object();
    json_put(o, "group_name", json_of_text(t->group));
    for (size_t i = 0; i < COUNTS; i++) {
        json_put(o, counts[i].name, json_of_number(count_of(t, i)));
        total_add(to->totals, counts[i].name, count_of(t, i));
    }
    int64_t later = t->queued > t->due ? t->queued - t->due : 0;
    json_put(o, "scheduled", json_of_number(later));
    total_add(to->totals, "scheduled", later);
    json_put(o, "oldest_due_s", json_of_seconds(t->oldest_due_ms));
    json_put(o, "paused", json_boolean(t->paused != 0));
    json_put(o, "paused_since", json_of_time(t->paused));
    json_put(o, "breakers_open", json_of_number(t->breakers_open));
    json_put(o, "events", json_of_number(t->events < 0 ? 0 : t->events));
    json_put(o, "parts", json_of_number(t->parts));
    if (t->has_archive) {
        json_put(o, "unarchived", json_of_number(t->unarchived));
        json_put(o, "archive_lag_s", json_of_seconds(t->archive_lag_ms));
    }
    json_add(to->groups, o);
    if (t->idle)
        json_put(to->idle, t->group, json_true());
    to->n_known += t->queued || t->assigned || t->running || t->retained ||
                   t->workers || t->unknown || t->disabled || t->waiting ||
                   t->paused;
    return 0;
}

/* Adds the rates. Of many groups, Redis is asked only about those that are not
 * idle. */
static int groups_complete(stint *s, const char *group, struct api_groups *to,
                           struct stint_err *err)
{
    size_t i;
    json_t *o, *rates = json_new_object();
    bool are_many = json_array_size(to->groups) > GROUPS_MANY;
    int rc = !are_many && api_rates(s, group, rates, err) &&
             api_spare(&to->missing, !group, err);
    json_array_foreach (to->groups, i, o) {
        const char *name = json_string_value(json_object_get(o, "group_name"));
        if (are_many && json_object_get(to->idle, name))
            api_rates_idle(name, rates);
        else if (are_many && !rc && !to->missing)
            rc = api_rates(s, name, rates, err) &&
                 api_spare(&to->missing, true, err);
        json_object_update_missing(o, json_object_get(rates, name));
    }
    json_decref(rates);
    return rc ? -1 : 0;
}

int api_groups_look(stint *s, const char *group, struct api_groups *to,
                    struct stint_err *err)
{
    *to = (struct api_groups){.groups = json_new_array(),
                              .idle = json_new_object(),
                              .totals = totals_new()};
    if ((stint_stats(s, group, stats_add, to, err) &&
         api_spare(&to->missing, !group && json_array_size(to->groups), err)) ||
        groups_complete(s, group, to, err)) {
        api_groups_free(to);
        return -1;
    }
    return 0;
}

void api_groups_free(struct api_groups *g)
{
    json_decref(g->groups);
    json_decref(g->idle);
    json_decref(g->totals);
    json_decref(g->missing);
    *g = (struct api_groups){0};
}

int api_groups(stint *s, struct http_call *c, struct stint_err *err)
{
    struct api_groups g;
    if (api_groups_look(s, NULL, &g, err))
        return -1;
    json_t *o = json_new_object();
    json_put(o, "groups", json_incref(g.groups));
    if (g.missing)
        json_put(o, "missing", json_incref(g.missing));
    api_groups_free(&g);
    call_json(c, 200, o);
    return 0;
}

struct finding_group {
    const char *name;
    bool found;
};

static int group_is(const struct stint_stats *t, void *arg)
{
    struct finding_group *f = arg;
    f->found |= !strcmp(t->group, f->name);
    return f->found;
}

/* Fails with NOT_FOUND if the group is empty and the fleet does not know it. */
static int group_known(stint *s, const char *name, const struct api_groups *g,
                       struct stint_err *err)
{
    struct finding_group f = {name, g->n_known > 0};
    if (!f.found && stint_stats(s, NULL, group_is, &f, err))
        return -1;
    if (f.found)
        return 0;
    err->code = STINT_NOT_FOUND;
    snprintf(err->text, sizeof err->text, "there is no group %.100s", name);
    return -1;
}

int api_group(stint *s, struct http_call *c, struct stint_err *err)
{
    struct api_groups g;
    const char *name = call_segment(c, "group");
    if (api_groups_look(s, name, &g, err))
        return -1;
    int rc = group_known(s, name, &g, err);
    if (!rc)
        call_json(c, 200, json_incref(json_array_get(g.groups, 0)));
    api_groups_free(&g);
    return rc;
}

/* ---- Changing -------------------------------------------------------------- */

static int group_answer(struct http_call *c, const char *key, json_t *v)
{
    json_t *o = json_new_object();
    json_put(o, "group_name", json_of_text(call_segment(c, "group")));
    json_put(o, key, v);
    call_json(c, 200, o);
    return 0;
}

int api_group_pause(stint *s, struct http_call *c, struct stint_err *err)
{
    int is_new;
    if (!member_flag(c, call_body(c), "new", &is_new))
        return 0;
    if ((is_new ? stint_pause_new_group
                : stint_pause_group)(s, call_segment(c, "group"), err))
        return -1;
    return group_answer(c, "paused", json_boolean(true));
}

int api_group_resume(stint *s, struct http_call *c, struct stint_err *err)
{
    if (stint_resume_group(s, call_segment(c, "group"), err))
        return -1;
    return group_answer(c, "paused", json_boolean(false));
}

int api_group_events(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t keep;
    if (!member_number(c, call_body(c), "keep", 0, EVENTS_MOST, -1, &keep))
        return 0;
    if (keep < 0) {
        input_refuse(c, "keep", "is required");
        return 0;
    }
    if (stint_keep_events(s, call_segment(c, "group"), keep, err))
        return -1;
    return group_answer(c, "events", json_of_number(keep));
}

int api_group_parts(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t parts;
    if (!member_number(c, call_body(c), "parts", 1, PARTS_MOST, 0, &parts))
        return 0;
    if (parts == 0) {
        input_refuse(c, "parts", "is required");
        return 0;
    }
    if (stint_set_parts(s, call_segment(c, "group"), (int)parts, err))
        return -1;
    return group_answer(c, "parts", json_of_number(parts));
}
