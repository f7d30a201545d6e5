/* SPDX-License-Identifier: MIT */
/* Tasks whose cronline is in a time zone that this host lacks. The worker could
 * not tell when they run next, so it releases them unrun, and Redis parks them
 * for other workers (release.lua). For a while it then asks for no task
 * that is parked so. After that it tries them again, as it may have the zones of
 * some.
 *
 * Meanwhile it does not wait on the markers of parked tasks, or it would take
 * the wake-up from a worker that has the zone. It polls for such tasks. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "held/held.h"

#define AVOID_MS 60000
#define LOOK_MS  2000 /* for the zone, and for parked tasks */

/* Without memory nothing is known about the zone. */
static int zone_is_missing(const char *name, struct stint_err *err)
{
    zone_close(zone_open(name, err));
    return err->code != STINT_OK && err->code != STINT_NOMEM;
}

int zones_lack(struct worker *w, const struct held *h)
{
    struct missing_zone *z = &w->missing_zone;
    struct stint_err err = {0};
    if (!h->record.cron)
        return 0;
    json_t *task = task_text_load(h->queued, strlen(h->queued));
    const char *name = json_string_value(json_object_get(task, "timezone"));
    int is_missing = name != NULL && zone_is_missing(name, &err);
    if (is_missing) {
        snprintf(z->name, sizeof(z->name), "%s", name);
        z->avoid_mono_ms = w->clock.mono_ms() + AVOID_MS;
        z->look_mono_ms = w->clock.mono_ms() + LOOK_MS;
        trouble_set(w, "zone", "it leaves tasks to other workers: %s",
                    err.text);
    }
    json_decref(task);
    return is_missing;
}

int zones_are_avoided(const struct worker *w)
{
    return w->missing_zone.avoid_mono_ms != 0;
}

int64_t zones_tick(struct worker *w, int64_t now_ms)
{
    struct missing_zone *z = &w->missing_zone;
    struct stint_err err = {0};
    if (z->look_mono_ms == 0)
        return INT64_MAX;
    if (now_ms < z->look_mono_ms)
        return z->look_mono_ms;
    int is_missing = zone_is_missing(z->name, &err);
    for (int i = 0; zones_are_avoided(w) && i < w->groups.n; i++)
        w->groups.at[i].is_hungry = 1;
    if (!is_missing || now_ms >= z->avoid_mono_ms)
        z->avoid_mono_ms = 0;
    if (!is_missing)
        trouble_clear(w, "zone");
    z->look_mono_ms = is_missing ? now_ms + LOOK_MS : 0;
    return is_missing ? z->look_mono_ms : INT64_MAX;
}
