/* SPDX-License-Identifier: MIT */
/* The second half of stint_doctor: each trouble becomes a finding, and each
 * check without a trouble gets one that says what was seen. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"
#include "fleet/large_values.h"
#include "text/plural.h"
#include "text/time_text.h"
#include "trouble.h"

#define OK  STINT_FINDING_OK
#define MIB (1024.0 * 1024)

static void role_say(const struct doctor *d, const struct trouble_look *l,
                     struct finding *f)
{
    (void)l;
    if (info_find(d->info, "role") != NULL)
        finding_say(f, OK, NULL, "primary, %lld replicas connected",
                    (long long)info_count(d->info, "connected_slaves"));
}

static void memory_say(const struct doctor *d, const struct trouble_look *l,
                       struct finding *f)
{
    double used = (double)info_count(d->info, "used_memory") / MIB;
    double max = (double)info_count(d->info, "maxmemory") / MIB;
    (void)l;
    if (used > 0 && max > 0)
        finding_say(f, OK, NULL, "%.1f MiB used of maxmemory %.1f MiB", used,
                    max);
    else if (used > 0)
        finding_say(f, OK,
                    "set maxmemory below the host's memory: then queueing is "
                    "refused in time, and workers can drain",
                    "%.1f MiB used, no maxmemory", used);
}

static void large_values_say(const struct doctor *d,
                             const struct trouble_look *l, struct finding *f)
{
    struct large_user top[LARGE_USERS_MAX];
    int n = stint_private_large_users(d->s, top, NULL);
    (void)l;
    for (int i = 0; i < n && i < 3; i++) {
        size_t len = strlen(f->text);
        snprintf(f->text + len, sizeof(f->text) - len,
                 "%s%.60s in %.60s (%.1f MiB)",
                 i == 0 ? "most room is taken by those of " : ", ",
                 top[i].function, top[i].group, (double)top[i].bytes / MIB);
    }
}

static void connections_say(const struct doctor *d,
                            const struct trouble_look *l, struct finding *f)
{
    int64_t n = info_count(d->info, "connected_clients");
    int64_t max = info_count(d->info, "maxclients");
    int64_t refused = info_count(d->info, "rejected_connections");
    (void)l;
    if (n > 0 && max > 0)
        finding_say(f, OK,
                    refused > 0
                        ? "raise maxclients, if Redis has refused them recently"
                        : NULL,
                    "%" PRId64 " connections of maxclients %" PRId64
                    ", %" PRId64 " refused since its start",
                    n, max, refused);
}

static void workers_say(const struct doctor *d, const struct trouble_look *l,
                        struct finding *f)
{
    (void)d;
    if (l->n_active > 0)
        finding_say(f, OK, NULL, "%zu %s tasks, %zu %s not", l->n_active,
                    plural(l->n_active, "worker takes", "workers take"),
                    l->n_resting, plural(l->n_resting, "does", "do"));
}

static void groups_say(const struct doctor *d, const struct trouble_look *l,
                       struct finding *f)
{
    int64_t queued = 0, oldest_ms = 0;
    (void)d;
    for (size_t i = 0; i < l->n_groups; i++) {
        const struct stint_stats *t = &l->groups[i].stats;
        queued += t->queued;
        oldest_ms = t->oldest_due_ms > oldest_ms ? t->oldest_due_ms : oldest_ms;
    }
    if (l->n_groups > 0 || !l->is_partial)
        finding_say(f, OK, NULL,
                    "%zu %s, %" PRId64 " %s queued; the oldest is due for %s",
                    l->n_groups, plural(l->n_groups, "group", "groups"), queued,
                    plural(queued, "task", "tasks"),
                    time_text_span(oldest_ms, (char[TIME_TEXT_LEN]){0}));
}

/* What a check says if it has no trouble. A row with a fixed `text` is about
 * all groups. */
static const struct {
    const char *name;
    void (*say)(const struct doctor *d, const struct trouble_look *l,
                struct finding *f);
    const char *text;
} checks[] = {
    {"role", role_say, NULL},
    {"memory", memory_say, NULL},
    {"large values", large_values_say, NULL},
    {"connections", connections_say, NULL},
    {"workers", workers_say, NULL},
    {"groups", groups_say, NULL},
    {"limits", NULL, "each limit that tasks name is set in their group"},
    {"backlog", NULL, "no breaker is open, and no task waits for long"},
};

static int trouble_show(const struct stint_trouble *t, void *arg)
{
    const struct stint_finding told = {sizeof(told),
                                       t->check,
                                       strcmp(t->severity, "fault") == 0
                                           ? STINT_FINDING_FAULT
                                           : STINT_FINDING_WARNING,
                                       t->text,
                                       t->remedy,
                                       t};
    return doctor_tell(arg, &told);
}

int doctor_show_health(struct doctor *d)
{
    struct trouble_look l = {d->s, STINT_TROUBLE_OPTIONS_INIT, trouble_show, d,
                             .err = d->err};
    int rc = troubles_find(&l) ? -1 : l.is_stopped;
    for (size_t i = 0; i < sizeof(checks) / sizeof(*checks) && rc == 0; i++) {
        struct finding f = {OK, "", ""};
        if (trouble_has_told(&l, checks[i].name))
            continue;
        if (checks[i].say != NULL)
            checks[i].say(d, &l, &f);
        else if (!l.is_partial && l.n_told[TROUBLE_UNCHECKED] == 0)
            finding_say(&f, OK, NULL, "%s", checks[i].text);
        rc = doctor_tell_own(d, checks[i].name, &f);
    }
    free(l.groups);
    return rc;
}
