/* SPDX-License-Identifier: MIT */
/* GET /readyz. The broker is ready if Redis takes calls. It stays ready if only
 * a part of a Redis Cluster is away, or if a group is stuck: people need the
 * dashboard then, and another broker would be no better. A process that answers
 * is alive (/healthz): restarting it would not bring Redis back. */
#include <stdio.h>
#include <string.h>

#include "metrics.h"
#include "snapshot.h"

#define STUCK_MS 60000 /* due so long, and nothing was started meanwhile */

/* Counts the live workers of the group, and tells whether one has a free
 * slot. */
static int can_be_done(const struct snapshot *s, const char *group)
{
    for (size_t i = 0; i < s->n_workers; i++) {
        const struct snapshot_worker *w = &s->workers[i];
        if (strcmp(w->status, "ACTIVE") == 0 &&
            w->is.busy < w->is.concurrency && snapshot_lists(w->groups, group))
            return 1;
    }
    return 0;
}

/* Scripts count tasks of unknown functions apart once a worker has met them. So
 * live workers can run all that is due here. */
int health_is_stuck(const struct snapshot *s, const struct snapshot_group *g)
{
    return !g->stats.paused && g->stats.due > 0 &&
           g->stats.oldest_ready_ms >= STUCK_MS && g->rate.window_s > 0 &&
           g->rate.queue_time.count == 0 && can_be_done(s, g->name);
}

static void reason_add(json_t *reasons, const char *format, const char *what,
                       double number)
{
    char text[400];
    snprintf(text, sizeof(text), format, what, number);
    json_array_append_new(reasons, json_string(text));
}

/* What keeps Redis from taking writes. */
static int see_finding(const struct stint_finding *f, void *arg)
{
    int is_about_writes = strcmp(f->name, "role") == 0 ||
                          strcmp(f->name, "disk") == 0 ||
                          strcmp(f->name, "replicas") == 0;
    if (is_about_writes && f->state == STINT_FINDING_FAULT)
        reason_add(arg, "Redis: %s", f->text, 0);
    return 0;
}

/* Has a group a key of the wrong type? Redis and the other groups work then. */
static int is_damage(int rc, const struct stint_err *why)
{
    return rc != 0 && strstr(why->text, "WRONGTYPE") != NULL;
}

int health_ready(stint *s, struct http_call *c, struct stint_err *err)
{
    struct snapshot snap = {0};
    struct stint_err why = {0};
    json_t *reasons = json_array(), *warnings = json_array();
    size_t n_faults;
    (void)err;
    int rc = snapshot_take(&snap, s, SNAPSHOT_RATES | SNAPSHOT_WORKERS, &why);
    if (is_damage(rc, &why) || (rc == 0 && snap.missing.code == STINT_OK)) {
        why = (struct stint_err){0};
        rc |= stint_doctor(s, 0, see_finding, reasons, NULL, &n_faults, &why);
    }
    if (why.code != STINT_OK)
        reason_add(is_damage(rc, &why) ? warnings : reasons, "Redis: %s",
                   why.text, 0);
    for (size_t i = 0; i < snap.n_groups && rc == 0; i++)
        if (health_is_stuck(&snap, &snap.groups[i]))
            reason_add(warnings,
                       "group %s: due tasks and free workers, but none has "
                       "been assigned for %.0f s",
                       snap.groups[i].name,
                       (double)snap.groups[i].stats.oldest_ready_ms / 1000);
    int is_ready = json_array_size(reasons) == 0;
    json_t *answer =
        json_pack("{s:s, s:o, s:o}", "status", is_ready ? "ready" : "unready",
                  "reasons", reasons, "warnings", warnings);
    if (snap.missing.code != STINT_OK)
        json_object_set_new(answer, "missing", json_string(snap.missing.text));
    snapshot_close(&snap);
    call_json(c, is_ready ? 200 : 503, answer);
    return 0;
}
