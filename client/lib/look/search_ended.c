/* SPDX-License-Identifier: MIT */
/* Merges the ended tasks of all groups and parts, newest first. The order is
 * the score in :finished, then the part's name, then the id. So one task's place
 * says where every part goes on, and a cursor does not grow with their number. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "search.h"

/* A part, and the reply of it that is being read. */
struct source {
    group_name part;
    const char *group;
    struct redisReply *reply;
    size_t at;         /* of the next task in the reply */
    const char *place; /* of that task, or of the last one that Redis looked at;
                          NULL: the part has no more */
    double score;      /* of that place */
};

struct merge {
    struct search *q;
    struct missing *missing;
    struct source *sources;
    size_t n;
};

int search_is_ended(const char *place)
{
    return strncmp(place, SEARCH_ENDED, strlen(SEARCH_ENDED)) == 0;
}

static int source_has_task(const struct source *p)
{
    return p->at + SEARCH_ROW <= reply_n(p->reply);
}

static void source_move(struct source *p, size_t at)
{
    size_t len;
    p->at = at;
    p->place =
        reply_str(p->reply, source_has_task(p) ? at + SEARCH_ROW - 1 : 1, &len);
    if (search_is_ended(p->place))
        p->score = strtod(p->place + strlen(SEARCH_ENDED), NULL);
    else
        p->place = NULL;
}

/* Looks at up to `step` tasks behind `place`. */
static int source_read(struct merge *m, struct source *p, const char *place,
                       uint64_t step, struct stint_err *err)
{
    struct redisReply *r = search_call(m->q, p->part, place, step, err);
    client_reply_free(p->reply);
    p->reply = r;
    p->place = NULL;
    if (r == NULL)
        return missing_note(m->missing, p->group, -1, err);
    source_move(p, SEARCH_FIRST);
    return 0;
}

static int merge_add(struct merge *m, const char *group, struct stint_err *err)
{
    int parts = parts_of(m->q->s, group);
    struct source *all =
        realloc(m->sources, (m->n + (size_t)parts) * sizeof(*all));
    if (all == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    m->sources = all;
    for (int k = 0; k < parts; k++) {
        all[m->n] = (struct source){.group = group};
        part_name(all[m->n++].part, group, k);
    }
    return 0;
}

/* Reads a little of each part, behind the task at `place` of `part`. Half of the
 * page's work remains for merging, however many parts there are. */
static int merge_open(struct merge *m, const char *part, const char *place,
                      struct stint_err *err)
{
    struct search *q = m->q;
    uint64_t half = (q->o.scan - q->scanned) / 2;
    const char *id = strrchr(place, ',') + 1;
    for (size_t i = 0; i < m->n; i++) {
        char own[SEARCH_CURSOR_CAP + 1];
        int order = strcmp(m->sources[i].part, part);
        /* Every id sorts between "" and "~". */
        snprintf(own, sizeof(own), "%.*s%s", (int)(id - place), place,
                 order == 0  ? id
                 : order < 0 ? ""
                             : "~");
        if (source_read(m, &m->sources[i], own, half / m->n + 1, err))
            return -1;
    }
    if (q->scanned > q->o.scan - half)
        q->o.scan = (size_t)(q->scanned + half);
    return 0;
}

static struct source *merge_newest(const struct merge *m)
{
    struct source *best = NULL;
    for (size_t i = 0; i < m->n; i++) {
        struct source *p = &m->sources[i];
        if (p->place == NULL || (best != NULL && p->score < best->score))
            continue;
        if (best == NULL || p->score > best->score ||
            strcmp(p->part, best->part) < 0)
            best = p;
    }
    return best;
}

static int merge_run(struct merge *m, struct stint_err *err)
{
    struct search *q = m->q;
    struct source *p;
    while (!q->stopped && (p = merge_newest(m)) != NULL) {
        if (source_has_task(p)) {
            if (search_show(q, p->part, p->reply, p->at, err))
                return -1;
            source_move(p, p->at + SEARCH_ROW);
        } else if (!search_is_spent(q, p->part, p->place) &&
                   source_read(m, p, p->place, q->o.scan / (2 * m->n) + 1, err))
            return -1;
    }
    return 0;
}

int search_ended(struct search *q, group_name *groups, size_t n,
                 const char *part, const char *place, struct missing *missing,
                 struct stint_err *err)
{
    struct merge m = {.q = q, .missing = missing};
    int rc = 0;
    if (search_is_spent(q, part, place))
        return 0;
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = merge_add(&m, groups[i], err);
    if (rc == 0 && (merge_open(&m, part, place, err) || merge_run(&m, err)))
        rc = -1;
    for (size_t i = 0; i < m.n; i++)
        client_reply_free(m.sources[i].reply);
    free(m.sources);
    return rc;
}
