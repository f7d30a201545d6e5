/* SPDX-License-Identifier: MIT */
/* GET /readyz. The broker is ready if Redis takes calls. Any other trouble is only
 * a warning: people need the dashboard then, and another broker would be no
 * better. A process that answers is alive (/healthz): restarting it would not
 * bring Redis back.
 *
 * Everybody may ask, so the answer names no task, function, key or worker. */
#include <stdio.h>
#include <string.h>

#include "metrics.h"
#include "text/json_build.h"

struct health {
    json_t *reasons, *warnings;
    json_t *missing; /* NULL, or why a primary of a cluster is missing */
};

static int stops_writes(const struct stint_trouble *t)
{
    return strcmp(t->severity, "fault") == 0 &&
           (strcmp(t->check, "role") == 0 || strcmp(t->check, "disk") == 0 ||
            strcmp(t->check, "replicas") == 0);
}

static int trouble_add(const struct stint_trouble *t, void *arg)
{
    struct health *h = arg;
    json_t *to = stops_writes(t) ? h->reasons : h->warnings;
    char text[1200];
    if (strcmp(t->code, "shard_away") == 0 && h->missing == NULL)
        h->missing = json_of_text(t->text);
    if (stops_writes(t) || strcmp(t->code, "unchecked") == 0)
        snprintf(text, sizeof(text), "Redis: %s [%s]", t->text, t->code);
    else if (t->group_name != NULL)
        snprintf(text, sizeof(text), "group %s: %s [%s]", t->group_name,
                 t->summary, t->code);
    else
        snprintf(text, sizeof(text), "%s [%s]", t->summary, t->code);
    const char *last =
        json_string_value(json_array_get(to, json_array_size(to) - 1));
    if (last == NULL || strcmp(last, text) != 0)
        json_add(to, json_of_text(text));
    return 0;
}

static int group_note(const struct stint_stats *t, void *arg)
{
    (void)t;
    return *(int *)arg = 1;
}

/* Returns -1 if so much of a cluster is away that no group can be read. */
static int cluster_check(stint *s, struct stint_err *err)
{
    int has_group = 0;
    int rc = stint_stats(s, NULL, group_note, &has_group, err);
    return has_group ? 0 : rc;
}

int health_ready(stint *s, struct http_call *c, struct stint_err *err)
{
    struct health h = {json_new_array(), json_new_array(), NULL};
    struct stint_err why = {0};
    char text[STINT_ERROR_LEN + 10];
    (void)err;
    if (stint_troubles(s, NULL, trouble_add, &h, &why) ||
        (h.missing != NULL && cluster_check(s, &why))) {
        snprintf(text, sizeof(text), "Redis: %s", why.text);
        json_add(h.reasons, json_of_text(text));
    }
    int is_ready = json_array_size(h.reasons) == 0;
    json_t *answer = json_new_object();
    json_put(answer, "status", json_of_text(is_ready ? "ready" : "unready"));
    json_put(answer, "reasons", h.reasons);
    json_put(answer, "warnings", h.warnings);
    if (h.missing != NULL)
        json_put(answer, "missing", h.missing);
    call_json(c, is_ready ? 200 : 503, answer);
    return 0;
}
