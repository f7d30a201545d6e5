/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* asprintf */
#include "webhook_page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "task/public_json.h"
#include "text/json_text.h"

struct found {
    struct webhook_page *page;
    const struct webhook_config *c;
    json_t *bodies[WEBHOOK_PAGE]; /* without what the task says */
    int failed;
};

void webhook_page_close(struct webhook_page *p)
{
    for (size_t i = 0; i < p->n; i++) {
        free(p->items[i].id);
        free(p->items[i].body);
    }
    p->n = 0;
}

static int page_add(const struct stint_event *e, void *arg)
{
    struct found *f = arg;
    struct webhook_page *p = f->page;
    if (!webhook_config_fits(f->c, e))
        return 0;
    char *id = NULL;
    if (asprintf(&id, "%s/%s", e->group_name, e->cursor) < 0) {
        f->failed = 1;
        return 1;
    }
    f->bodies[p->n] = event_json(e);
    p->items[p->n++] = (struct webhook_item){.id = id};
    return p->n == WEBHOOK_PAGE;
}

/* Returns the run of a schedule that the event `o` is about, or NULL. The runs of
 * a broadcast have their own fences, so its newest failed run stands for it. */
static const struct stint_run_status *failed_run(const struct stint_status *t,
                                                 const json_t *o)
{
    const char *status = json_string_value(json_object_get(o, "status"));
    json_int_t fence = json_integer_value(json_object_get(o, "fence"));
    int is_broadcast = strstr(t->options, "\"broadcast\":true") != NULL;
    for (size_t i = 0; i < t->n_runs; i++) {
        const struct stint_run_status *run = &t->runs[i];
        if (strcmp(run->status, status) == 0 &&
            (is_broadcast ||
             strtoll(strrchr(run->run_id, '@') + 1, NULL, 10) == fence))
            return run;
    }
    return NULL;
}

static int is_failed_run(const struct stint_status *t, const char *status)
{
    return (t->cronline != NULL || t->repeats != 1) &&
           strcmp(t->status, status) != 0 &&
           (strcmp(status, "FAILED") == 0 || strcmp(status, "TIMEOUT") == 0);
}

/* Returns the task of the event, with its runs if the event is about a failed
 * run of a schedule that has gone on. */
static struct stint_status *task_read(const json_t *o, stint *s,
                                      struct stint_err *err)
{
    const char *group = json_string_value(json_object_get(o, "group_name"));
    const char *id = json_string_value(json_object_get(o, "id"));
    struct stint_status *t =
        stint_task_status(s, group, id, STINT_WITH_OUTPUT, err);
    if (t == NULL ||
        !is_failed_run(t, json_string_value(json_object_get(o, "status"))))
        return t;
    stint_status_free(t);
    return stint_task_status(s, group, id, STINT_WITH_RUNS, err);
}

/* Adds fields of the task, if its status is still that of the event, if it has
 * opened a breaker, or if it is a schedule whose run has failed. */
static int body_complete(json_t *o, stint *s, struct stint_err *err)
{
    struct stint_err why = {0};
    struct stint_status *t = task_read(o, s, &why);
    if (t == NULL && why.code == STINT_NOT_FOUND)
        return 0;
    if (t == NULL) {
        *err = why;
        return -1;
    }
    const char *status = json_string_value(json_object_get(o, "status"));
    const struct stint_run_status *run = failed_run(t, o);
    const char *error = !is_failed_run(t, status) ? t->error
                        : run != NULL             ? run->error
                                                  : NULL;
    if (strcmp(t->status, status) == 0 || strcmp(status, "BREAKER_OPEN") == 0 ||
        is_failed_run(t, status)) {
        json_object_set_new(o, "task_name", json_string(t->task_name));
        json_object_set_new(o, "times_run", json_integer(t->times_run));
        json_object_set_new(o, "times_failed", json_integer(t->times_failed));
        if (t->traceparent != NULL)
            json_object_set_new(o, "traceparent", json_string(t->traceparent));
        if (error != NULL)
            json_object_set_new(o, "error", json_string(error));
    }
    stint_status_free(t);
    return 0;
}

static int bodies_write(struct found *f, stint *s, struct stint_err *err)
{
    for (size_t i = 0; i < f->page->n; i++) {
        if (body_complete(f->bodies[i], s, err))
            return -1;
        hide_json(f->c->hide, f->bodies[i], NULL, NULL);
        f->page->items[i].body = json_write(f->bodies[i], JSON_COMPACT);
        f->failed |= f->page->items[i].body == NULL;
    }
    return 0;
}

static int page_fill(struct webhook_page *p, stint *s,
                     const struct webhook_config *c, struct stint_err *err)
{
    struct found f = {.page = p, .c = c};
    struct stint_events_options o = STINT_EVENTS_OPTIONS_INIT;
    char after[STINT_CURSOR_LEN + 1];
    memcpy(after, p->cursor, sizeof(after));
    after[STINT_CURSOR_LEN] = '\0';
    o.after = *after ? after : "$";
    o.limit = 10 * WEBHOOK_PAGE;
    o.ended = 2; /* and breakers */
    if (json_array_size(c->groups) == 1)
        o.group = json_string_value(json_array_get(c->groups, 0));
    int rc = stint_events(s, &o, page_add, &f, p->cursor, err);
    if (rc == 0)
        rc = bodies_write(&f, s, err);
    for (size_t i = 0; i < p->n; i++)
        json_decref(f.bodies[i]);
    if (rc == 0 && f.failed) {
        err->code = STINT_NOMEM;
        snprintf(err->text, sizeof(err->text), "out of memory");
        rc = -1;
    }
    return rc;
}

/* ---- Groups without events ---------------------------------------------------- */

struct silent {
    const struct webhook_config *c;
    json_t *groups; /* name -> true if the group keeps events */
};

static int silent_add(const struct stint_stats *t, void *arg)
{
    struct silent *x = arg;
    if (webhook_list_has(x->c->groups, t->group))
        json_object_set_new(x->groups, t->group, json_boolean(t->events > 0));
    return 0;
}

int webhook_events_check(char warning[static WEBHOOK_WARNING_CAP], stint *s,
                         const struct webhook_config *c, struct stint_err *err)
{
    struct silent x = {c, json_object()};
    const char *name, *first = NULL;
    size_t i, n = 0;
    json_t *v;
    int rc = c->groups == NULL ? stint_stats(s, NULL, silent_add, &x, err) : 0;
    /* The fleet does not list a group that has had neither a task nor a worker. */
    if (rc == 0 && c->groups == NULL && json_object_size(x.groups) == 0)
        rc = stint_stats(s, "main", silent_add, &x, err);
    json_array_foreach (c->groups, i, v)
        if (rc == 0)
            rc = stint_stats(s, json_string_value(v), silent_add, &x, err);
    json_object_foreach (x.groups, name, v)
        if (json_is_false(v) && n++ == 0)
            first = name;
    *warning = '\0';
    if (rc == 0 && n > 0)
        snprintf(
            warning, WEBHOOK_WARNING_CAP,
            "it posts nothing about the group %s%s, because no events are kept "
            "there; to keep them: stint group %s --events 2000",
            first, n > 1 ? " and others" : "", first);
    json_decref(x.groups);
    return rc;
}

int webhook_page_read(struct webhook_page *p, stint *s,
                      const struct webhook_config *c, const char *who,
                      const char *at, int more, struct stint_err *err)
{
    char name[WEBHOOK_NAME_MAX + 16];
    snprintf(name, sizeof(name), "%s:%s", c->has_alerts ? "alerts" : "webhook",
             c->name);
    p->n = 0;
    int held = stint_reader_notes(s, name, who, WEBHOOK_LEASE_MS, at, p->cursor,
                                  &p->now_ms, err);
    if (held < 0)
        return -1;
    p->is_held = held;
    return held && more ? page_fill(p, s, c, err) : 0;
}
