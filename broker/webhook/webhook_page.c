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

/* Adds fields of the task, if its status is still that of the event, or it has
 * opened a breaker. */
static int body_complete(json_t *o, stint *s, int hides_error,
                         struct stint_err *err)
{
    struct stint_err why = {0};
    struct stint_status *t = stint_task_status(
        s, json_string_value(json_object_get(o, "group_name")),
        json_string_value(json_object_get(o, "id")), STINT_WITH_OUTPUT, &why);
    if (t == NULL && why.code == STINT_NOT_FOUND)
        return 0;
    if (t == NULL) {
        *err = why;
        return -1;
    }
    const char *status = json_string_value(json_object_get(o, "status"));
    if (strcmp(t->status, status) == 0 || strcmp(status, "BREAKER_OPEN") == 0) {
        json_object_set_new(o, "task_name", json_string(t->task_name));
        json_object_set_new(o, "times_run", json_integer(t->times_run));
        json_object_set_new(o, "times_failed", json_integer(t->times_failed));
        if (t->traceparent != NULL)
            json_object_set_new(o, "traceparent", json_string(t->traceparent));
        if (t->error != NULL)
            json_object_set_new(
                o, "error", json_string(hides_error ? JSON_HIDDEN : t->error));
    }
    stint_status_free(t);
    return 0;
}

static int bodies_write(struct found *f, stint *s, struct stint_err *err)
{
    for (size_t i = 0; i < f->page->n; i++) {
        if (body_complete(f->bodies[i], s, f->c->hides_error, err))
            return -1;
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
