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
enum { FOLLOWED_MAX = 10, OTHERS_CAP = 160 };

struct waiting {
    struct search q;
    char ids[FOLLOWED_MAX][STINT_ID_LEN + 1];
    size_t n;
};

struct stranded {
    size_t n;
    int may_be_more;           /* a group has more than are followed */
    char first[CAUSE_REF_CAP]; /* GROUP/ID */
    struct first_cause cause;  /* of the first */
    char others[OTHERS_CAP];   /* GROUP/ID of as many others as fit */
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
                                          "cause_key",       "cause_zone",
                                          "cause_paused",    "cause_disabled"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(*phrases); i++)
        if (strcmp(c->phrase, phrases[i]) == 0)
            return 1;
    return *c->awaited != '\0';
}

static void stranded_add(struct stranded *all, const char *group,
                         const char *id, const struct first_cause *c)
{
    size_t len = strlen(all->others), room = sizeof(all->others) - len;
    if (all->n++ == 0) {
        snprintf(all->first, sizeof(all->first), "%s/%s", group, id);
        all->cause = *c;
    } else if (snprintf(all->others + len, room, "%s%s/%s", len > 0 ? ", " : "",
                        group, id) >= (int)room) {
        all->others[len] = '\0';
    }
}

static void stranded_say(const struct stranded *all, struct finding *f)
{
    static const char advice[] =
        "remove the cause, or stop the child, so that its step fails. stint "
        "list --waits-for parent lists all that wait";
    if (all->n == 1)
        finding_say(f, STINT_FINDING_WARNING, advice,
                    "workflow %s is stranded. ", all->first);
    else
        finding_say(f, STINT_FINDING_WARNING, advice,
                    "workflow %s is stranded, and %s%zu more%s%s%s. ",
                    all->first, all->may_be_more ? "at least " : "", all->n - 1,
                    *all->others != '\0' ? " (such as " : "", all->others,
                    *all->others != '\0' ? ")" : "");
    sentence_write_cause(f->text, sizeof(f->text), &all->cause);
}

static int group_look(struct doctor *d, const char *group, struct stranded *all)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct waiting w = {.n = 0};
    o.group = group;
    o.waits_for = "parent";
    o.limit = 1000; /* other tasks may wait for their parents, too */
    if (search_open(&w.q, d->s, &o, waiting_see, &w, d->err) ||
        search_page(&w.q, d->err))
        return -1;
    all->may_be_more |= w.n == FOLLOWED_MAX;
    for (size_t i = 0; i < w.n; i++) {
        struct first_cause c;
        group_name part;
        parts_route(d->s, group, w.ids[i], part);
        if (first_cause_find(d->s, part, w.ids[i], &c, d->err))
            return -1;
        if (is_lasting(&c))
            stranded_add(all, group, w.ids[i], &c);
    }
    return 0;
}

int look_workflows(struct doctor *d, struct finding *f)
{
    struct stranded all = {.n = 0};
    size_t n;
    int rc = 0;
    if (d->missing.n > 0)
        return 0; /* it would wait for the missing groups again */
    group_name *parts = client_groups(d->s, &n, d->err);
    if (parts == NULL)
        return -1;
    for (size_t i = 0; i < n && rc == 0; i++)
        if (strchr(parts[i], '~') == NULL)
            rc = group_look(d, parts[i], &all);
    free(parts);
    if (all.n > 0)
        stranded_say(&all, f);
    return rc;
}
