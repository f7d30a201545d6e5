/* SPDX-License-Identifier: MIT */
/* Finds a *stranded* workflow: one that waits for a child that cannot go on until
 * somebody acts. */
#include <stdio.h>
#include <string.h>

#include "handle/parts.h"
#include "look/inquiry.h"
#include "look/search.h"
#include "trouble.h"

/* How many workflows of a group are followed. A search returns those first that
 * have waited longest. */
enum { FOLLOWED_MAX = 10, OTHERS_CAP = 160 };

struct waiting {
    struct search q;
    char ids[FOLLOWED_MAX][STINT_ID_LEN + 1];
    size_t n;
};

struct stranded {
    size_t n;
    int may_be_more;   /* A group has more workflows than are followed. */
    const char *first; /* the id of the first stranded workflow */
    struct first_cause cause; /* why that one waits */
    char others[OTHERS_CAP];  /* GROUP/ID of as many others as fit */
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
    static const char *const phrases[] = {
        "cause_no_worker",  "cause_function",        "cause_key",
        "cause_zone",       "cause_paused",          "cause_disabled",
        "caused_by_circle", "caused_by_batch_circle"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(*phrases); i++)
        if (strcmp(c->phrase, phrases[i]) == 0)
            return 1;
    return 0;
}

static void stranded_add(struct stranded *all, const char *group,
                         const char *id, const struct first_cause *c)
{
    size_t len = strlen(all->others), room = sizeof(all->others) - len;
    if (all->n++ == 0) {
        all->first = id;
        all->cause = *c;
    } else if (snprintf(all->others + len, room, "%s%s/%s", len > 0 ? ", " : "",
                        group, id) >= (int)room) {
        all->others[len] = '\0';
    }
}

static void stranded_tell(struct trouble_look *l, const char *group,
                          const struct stranded *all)
{
    char detail[700] = ". ";
    if (all->n > 1)
        snprintf(detail, sizeof(detail), ", and %s%zu more%s%s%s. ",
                 all->may_be_more ? "at least " : "", all->n - 1,
                 *all->others != '\0' ? " (such as " : "", all->others,
                 *all->others != '\0' ? ")" : "");
    size_t len = strlen(detail);
    snprintf(detail + len, sizeof(detail) - len, "%s", all->cause.sentence);
    trouble_tell(l, &(struct trouble_facts){TROUBLE_WORKFLOW_STRANDED,
                                            .group = group, .name = all->first,
                                            .detail = detail});
}

int trouble_look_workflows(struct trouble_look *l,
                           const struct trouble_group *g)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct waiting w = {.n = 0};
    if (g->stats.waiting == 0 || l->is_partial)
        return 0; /* a child may be in a group that is away */
    o.group = g->name;
    o.waits_for = "parent";
    o.limit = 1000; /* other tasks may wait for their parents, too */
    if (search_open(&w.q, l->s, &o, waiting_see, &w, l->err) ||
        search_page(&w.q, l->err))
        return -1;
    struct stranded all = {.may_be_more = w.n == FOLLOWED_MAX};
    for (size_t i = 0; i < w.n; i++) {
        struct first_cause c;
        group_name part;
        parts_route(l->s, g->name, w.ids[i], part);
        if (first_cause_find(l->s, part, w.ids[i], &c, l->err))
            return -1;
        if (is_lasting(&c))
            stranded_add(&all, g->name, w.ids[i], &c);
    }
    if (all.n > 0)
        stranded_tell(l, g->name, &all);
    return 0;
}
