/* SPDX-License-Identifier: MIT */
/* Finds a *stranded* workflow: one that waits for a child that cannot go on until
 * somebody acts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"
#include "handle/parts.h"
#include "look/first_cause.h"
#include "look/search.h"
#include "sentence.h"

/* How many workflows of a group are followed. A search returns those first that
 * have waited longest. */
enum { FOLLOWED_MAX = 10 };

struct waiting {
    struct search q;
    char ids[FOLLOWED_MAX][STINT_ID_LEN + 1];
    size_t n;
};

static int waiting_see(const struct stint_status *t, void *arg)
{
    struct waiting *w = arg;
    if (w->q.st->joins)
        snprintf(w->ids[w->n++], sizeof(*w->ids), "%s", t->id);
    return w->n == FOLLOWED_MAX;
}

static int is_lasting(const struct first_cause *c)
{
    static const char *const phrases[] = {"cause_no_worker", "cause_function",
                                          "cause_paused", "cause_disabled"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(*phrases); i++)
        if (strcmp(c->phrase, phrases[i]) == 0)
            return 1;
    return *c->awaited != '\0';
}

static int group_look(struct doctor *d, const char *group, struct finding *f)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct waiting w = {.n = 0};
    o.group = group;
    o.waits_for = "parent";
    o.limit = 1000; /* other tasks may wait for their parents, too */
    if (search_open(&w.q, d->s, &o, waiting_see, &w, d->err) ||
        search_page(&w.q, d->err))
        return -1;
    for (size_t i = 0; i < w.n && f->state == STINT_FINDING_OK; i++) {
        struct first_cause c;
        group_name part;
        parts_route(d->s, group, w.ids[i], part);
        if (first_cause_find(d->s, part, w.ids[i], &c, d->err))
            return -1;
        if (!is_lasting(&c))
            continue;
        finding_say(f, STINT_FINDING_WARNING,
                    "remove the cause, or stop the child, so that its step "
                    "fails. stint list --waits-for parent lists all that wait",
                    "workflow %s/%s is stranded. ", group, w.ids[i]);
        sentence_write_cause(f->text, sizeof(f->text), &c);
    }
    return 0;
}

int look_workflows(struct doctor *d, struct finding *f)
{
    size_t n;
    int rc = 0;
    if (d->missing.n > 0)
        return 0; /* it would wait for the missing groups again */
    group_name *parts = client_groups(d->s, &n, d->err);
    if (parts == NULL)
        return -1;
    for (size_t i = 0; i < n && rc == 0 && f->state == STINT_FINDING_OK; i++)
        if (strchr(parts[i], '~') == NULL)
            rc = group_look(d, parts[i], f);
    free(parts);
    return rc;
}
