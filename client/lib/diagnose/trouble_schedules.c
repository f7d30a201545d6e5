/* SPDX-License-Identifier: MIT */
/* The troubles of schedules. Redis knows which ones are failing, late or overdue
 * (lua/features/schedules/schedules.lua), and which ones their owners
 * declare. */
#include <hiredis/hiredis.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "fleet/outbox.h"
#include "text/last_line.h"
#include "trouble.h"

static_assert(OWNED_SCHEDULES_MAX == STINT_SYNC_MAX,
              "the manual has the former");

struct watched {
    struct trouble_look *look;
    const struct trouble_group *group;
};

static int schedule_tell(const struct stint_schedule *c, void *arg)
{
    const struct watched *w = arg;
    const struct stint_status *t = c->task;
    char error[300];
    struct trouble_facts f = {TROUBLE_SCHEDULE_OVERDUE, .group = t->group_name,
                              .subject = t->id, .name = t->function,
                              .schedule = c};
    if (strcmp(c->trouble, "failing") == 0) {
        f.code = TROUBLE_SCHEDULE_FAILING;
        error_line(error, sizeof(error), t->error);
        f.error = error;
        int has_ended =
            !strcmp(t->status, "FAILED") || !strcmp(t->status, "TIMEOUT");
        f.detail = has_ended ? "and has ended" : NULL;
        /* In a workflow that has paused, run-now would end the wait. */
        if (has_ended || !t->has_steps ||
            (t->kind != NULL && strcmp(t->kind, "retrying") == 0)) {
            f.command = has_ended ? "requeue-task" : "run-now";
            f.action = has_ended ? "requeue" : "run-now";
            f.filter.id = t->id;
        }
    } else if (strcmp(c->trouble, "late") == 0) {
        f.code = TROUBLE_SCHEDULE_LATE;
        f.detail = w->group->stats.paused ? "the group is paused" : t->reason;
    }
    trouble_tell(w->look, &f);
    return w->look->is_stopped;
}

/* An outbox_report_fn. */
static void outbox_tell(const struct outbox_report *o, void *look)
{
    const char *why = !o->is_relayed ? "no worker relays it"
                      : o->is_paused ? "its relay is paused"
                                     : NULL;
    if (why != NULL || *o->error)
        trouble_tell(look, &(struct trouble_facts){
                               TROUBLE_OUTBOX_STOPPED, .group = o->group,
                               .detail = why,
                               .error = why == NULL ? o->error : NULL});
}

int trouble_look_schedules(struct trouble_look *l,
                           const struct trouble_group *g)
{
    struct watched w = {l, g};
    int complete = 0;
    if (g->stats.outbox_refused > 0)
        trouble_tell(l, &(struct trouble_facts){TROUBLE_OUTBOX_REFUSED,
                                                .group = g->name,
                                                .n = g->stats.outbox_refused});
    if (g->stats.has_outbox &&
        stint_private_outboxes(l->s, g->name, outbox_tell, l, l->err))
        return -1;
    if (stint_schedules(l->s, g->name, STINT_ONLY_TROUBLE | STINT_FEW_SCHEDULES,
                        schedule_tell, &w, &complete, l->err))
        return -1;
    if (!complete)
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_UNCHECKED, .group = g->name,
                            .subject = "schedules",
                            .detail = "there are too many to read at once, so "
                                      "more may have problems"});
    return 0;
}

/* ---- Declared schedules ---------------------------------------------------- */

/* The schedules of one owner, or without an owner those that functions of a
 * worker ask for. Once a schedule is checked, its entry in `groups`
 * is NULL. */
struct declared {
    const char *owner;
    int is_emptied; /* Its workers declare none any more. */
    size_t n;
    const char *ids[STINT_SYNC_MAX], *groups[STINT_SYNC_MAX];
    const char *asked[STINT_SYNC_MAX];
    unsigned char exists[STINT_SYNC_MAX];
    char text[]; /* the ids and groups point into it */
};

/* Checks all schedules that are in the same group as the one at index
 * `first`. */
static int group_check(struct trouble_look *l, struct declared *d, size_t first)
{
    const char *group = d->groups[first];
    size_t n = 0;
    for (size_t i = first; i < d->n; i++)
        if (d->groups[i] != NULL && strcmp(d->groups[i], group) == 0) {
            d->asked[n++] = d->ids[i];
            d->groups[i] = NULL;
        }
    if (stint_ids_exist(l->s, group, d->asked, n, d->exists, l->err))
        return -1;
    enum trouble_code code = d->owner == NULL ? TROUBLE_CRONLINE_UNUSED
                             : d->is_emptied  ? TROUBLE_OWNER_EMPTIED
                                              : TROUBLE_SCHEDULE_MISSING;
    for (size_t i = 0; i < n; i++)
        if (!d->exists[i] == !d->is_emptied)
            trouble_tell(l, &(struct trouble_facts){code, .group = group,
                                                    .subject = d->asked[i],
                                                    .name = d->owner});
    return 0;
}

/* `refs` has ID/GROUP of each schedule, with blanks between. */
static int owner_check(struct trouble_look *l, const char *owner,
                       const char *refs)
{
    struct declared *d = calloc(1, sizeof(*d) + strlen(refs) + 1);
    char *rest = NULL;
    int rc = 0;
    if (d == NULL)
        return err_set(l->err, STINT_NOMEM, "out of memory");
    d->owner = owner;
    d->is_emptied = strncmp(refs, "emptied ", strlen("emptied ")) == 0;
    memcpy(d->text, refs, strlen(refs));
    for (char *id = strtok_r(d->text, " ", &rest);
         id != NULL && d->n < STINT_SYNC_MAX; id = strtok_r(NULL, " ", &rest)) {
        char *slash = strchr(id, '/');
        if (slash == NULL)
            continue;
        *slash = '\0';
        d->ids[d->n] = id;
        d->groups[d->n++] = slash + 1;
    }
    for (size_t i = 0; i < d->n && rc == 0; i++)
        if (d->groups[i] != NULL)
            rc = group_check(l, d, i);
    free(d);
    return rc;
}

int trouble_look_declared(struct trouble_look *l)
{
    enum { FIRST = 4 };
    char cursor[FLEET_AT] = "";
    do {
        struct redisReply *r = client_fleet(l->s, "declared", cursor, l->err);
        size_t len;
        int rc = r == NULL ? -1 : 0;
        for (size_t i = FIRST; rc == 0 && i + 2 < reply_n(r); i += 2)
            rc = owner_check(l, reply_str(r, i, &len),
                             reply_str(r, i + 1, &len));
        snprintf(cursor, sizeof(cursor), "%s",
                 rc == 0 ? reply_str(r, reply_n(r) - 1, &len) : "");
        client_reply_free(r);
        if (rc != 0)
            return -1;
    } while (*cursor != '\0');
    return 0;
}

/* Checks the refs that a worker's record lists, except those in `checked`. */
static int cronlines_check(struct trouble_look *l, const char *record,
                           json_t *checked)
{
    if (strstr(record, "\"cronlines\":") == NULL)
        return 0;
    json_t *o = json_loads(record, 0, NULL);
    const json_t *refs = json_object_get(o, "cronlines");
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(refs); i++) {
        const char *ref = json_string_value(json_array_get(refs, i));
        if (ref != NULL && json_object_get(checked, ref) == NULL &&
            json_object_set_new(checked, ref, json_true()) == 0)
            rc = owner_check(l, NULL, ref);
    }
    json_decref(o);
    return rc;
}

int trouble_look_cronlines(struct trouble_look *l)
{
    enum { FIRST = 4 };
    char cursor[FLEET_AT] = "";
    json_t *checked = json_object();
    int rc;
    do {
        struct redisReply *r = client_fleet(l->s, "workers", cursor, l->err);
        size_t len;
        rc = r == NULL ? -1 : 0;
        for (size_t i = FIRST; rc == 0 && i + 3 < reply_n(r); i += 3)
            if (reply_i64(r, i + 1) >= reply_i64(r, 0) / 1000) /* its lease */
                rc = cronlines_check(l, reply_str(r, i + 2, &len), checked);
        snprintf(cursor, sizeof(cursor), "%s",
                 rc == 0 ? reply_str(r, reply_n(r) - 1, &len) : "");
        client_reply_free(r);
    } while (*cursor != '\0');
    json_decref(checked);
    return rc;
}
