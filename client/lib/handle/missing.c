/* SPDX-License-Identifier: MIT */
#include "missing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "parts.h"
#include "time/clock.h"

/* So long the first is waited for that does not answer. The others are asked
 * once, and so are all for a while, with less time for a reply: who looks again
 * sees the rest at once. */
#define MISSING_MS      1000
#define MISSING_SOON_MS 200
#define MISSING_REST_MS 10000

void missing_init(struct missing *m, struct stint *s, int all)
{
    *m = (struct missing){.s = s, .timeout_ms = s->timeout_ms};
    if (!all || !store_is_cluster(s->store))
        return;
    int is_known = clock_mono_ms() < s->learnt->missing_until_ms;
    store_hurry(s->store, is_known ? MISSING_SOON_MS : MISSING_MS);
    if (is_known)
        s->timeout_ms = 0;
    else if (s->timeout_ms > MISSING_MS)
        s->timeout_ms = MISSING_MS;
}

static int is_named(const struct missing *m, const char *group)
{
    for (const char *at = m->names; *at != '\0';) {
        size_t n = strcspn(at, " ");
        if (n == strlen(group) && memcmp(at, group, n) == 0)
            return 1;
        at += n + (at[n] == ' ');
    }
    return 0;
}

int missing_note(struct missing *m, const char *group, int rc,
                 struct stint_err *err)
{
    if (rc >= 0 || !store_is_cluster(m->s->store) ||
        (err->code != STINT_UNREACHABLE && err->code != STINT_UNKNOWN))
        return rc;
    size_t len = strlen(m->names);
    int is_new = !is_named(m, group);
    if (is_new && m->n++ == 0)
        m->first = *err;
    if (is_new && len + strlen(group) + 2 < sizeof(m->names))
        snprintf(m->names + len, sizeof(m->names) - len, "%s%s",
                 len > 0 ? " " : "", group);
    m->s->timeout_ms = 0;
    m->s->learnt->missing_until_ms = clock_mono_ms() + MISSING_REST_MS;
    *err = (struct stint_err){0};
    return 0;
}

int missing_end(struct missing *m, int rc, struct stint_err *err)
{
    m->s->timeout_ms = m->timeout_ms;
    store_hurry(m->s->store, 0);
    if (rc < 0 || m->n == 0)
        return rc;
    return err_set(err, m->first.code,
                   "%d group%s of the cluster %s missing "
                   "here: %s: %.80s",
                   m->n, m->n > 1 ? "s" : "", m->n > 1 ? "are" : "is", m->names,
                   m->first.text);
}

int missing_each_group(struct stint *s, const char *group,
                       int (*each)(struct stint *s, const char *group,
                                   void *arg, struct stint_err *err),
                       void *arg, struct stint_err *err)
{
    size_t n = 0;
    int rc = 0;
    group_name *groups = client_groups_wanted(s, group, &n, err);
    if (groups == NULL)
        return -1;
    struct missing m;
    missing_init(&m, s, group == NULL);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = missing_note(&m, groups[i], each(s, groups[i], arg, err), err);
    rc = missing_end(&m, rc, err);
    free(groups);
    return rc < 0 ? -1 : 0;
}
