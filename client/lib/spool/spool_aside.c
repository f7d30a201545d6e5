/* SPDX-License-Identifier: MIT */
/* Sets calls of a spool aside, so that others can go on. A call must wait if
 * its group cannot take tasks (a shard of the cluster is away, the parts are
 * being changed, this user may not write there), or if it depends on a task
 * that waits.
 *
 * A step writes such calls to a file named by the next place of the cursor. A
 * file named by a later place is of a step that did not end, and is deleted.
 * When nothing else is left, the files become segments again. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "array.h"
#include "err.h"
#include "spool_replay.h"

#define REST_MS    5000 /* until queueing tries again what waits */
#define MISSING_MS 500  /* to wait for a shard once another one was away */

/* ---- Who waits ----------------------------------------------------------- */

static int name_add(struct aside *h, struct name_map *to, const char *name,
                    size_t len, struct stint_err *err)
{
    char *copy = strndup(name, len);
    if (copy != NULL && name_map_get(to, copy) != NULL) {
        free(copy);
        return 0;
    }
    if (copy == NULL || ARRAY_RESERVE(&h->names, &h->cap, h->n + 1) ||
        name_map_put(to, copy, copy)) {
        free(copy);
        return err_set(err, STINT_NOMEM, "out of memory");
    }
    h->names[h->n++] = copy;
    return 0;
}

void aside_close(struct aside *h)
{
    for (size_t i = 0; i < h->n; i++)
        free(h->names[i]);
    free(h->names);
    name_map_close(&h->groups);
    name_map_close(&h->ids);
    *h = (struct aside){0};
}

/* Does a parent, "GROUP/ID" or "ID", wait? Cuts ref. */
static int ref_touches(const struct aside *h, char *ref)
{
    char *slash = strchr(ref, '/');
    if (slash != NULL)
        *slash = '\0';
    return name_map_get(&h->ids, slash != NULL ? slash + 1 : ref) != NULL ||
           (slash != NULL && name_map_get(&h->groups, ref) != NULL);
}

int aside_touches(const struct aside *h, stint_task *const *tasks, size_t n)
{
    for (size_t i = 0; i < n && h->n > 0; i++) {
        if (name_map_get(&h->groups, tasks[i]->group) != NULL)
            return 1;
        const char *at = tasks[i]->depends;
        char ref[TASK_REF_CAP];
        while (task_parent_next(&at, ref))
            if (ref_touches(h, ref))
                return 1;
    }
    return 0;
}

/* ---- Leaving a step ------------------------------------------------------ */

int aside_keep(struct replay *r, struct step *st, stint_task *const *tasks,
               size_t n, int64_t queued_ms, int64_t sent_ms,
               struct stint_err *err)
{
    for (size_t i = 0; i < n; i++) {
        if (name_add(&r->aside, &r->aside.ids, tasks[i]->id,
                     strlen(tasks[i]->id), err))
            return -1;
    }
    if ((st->aside.len == 0 && spool_write_start(&st->aside)) ||
        spool_write_frame(&st->aside, r->s->caller.base, tasks, n, queued_ms,
                          sent_ms))
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* May the fault be of one group alone? */
static int is_apart(const struct stint *s, const char *group,
                    enum stint_code code)
{
    if (group != NULL &&
        (code == STINT_BUSY || code == STINT_AUTH || code == STINT_REDIS))
        return 1;
    return store_is_cluster(s->store) &&
           (code == STINT_UNREACHABLE || code == STINT_UNKNOWN ||
            code == STINT_LOADING || code == STINT_READONLY ||
            code == STINT_OOM || code == STINT_MISCONF);
}

/* Returns when the first of n tasks may have been sent; 0: none was. */
static int64_t items_sent_ms(const struct item *items, size_t n, int64_t now_ms)
{
    int64_t first_ms = 0;
    for (size_t i = 0; i < n; i++) {
        int64_t ms = items[i].sent_ms != 0 ? items[i].sent_ms
                     : items[i].task->sent ? now_ms
                                           : 0;
        if (ms != 0 && (first_ms == 0 || ms < first_ms))
            first_ms = ms;
    }
    return first_ms;
}

static int has_parents(stint_task *const *tasks, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (tasks[i]->depends != NULL)
            return 1;
    return 0;
}

int aside_split(struct replay *r, struct step *st, const char *group,
                const struct stint_err *why, struct stint_err *err)
{
    size_t kept = 0, n_aside = 0;
    int rc = 0;
    if (!is_apart(r->s, group, why->code))
        return 0;
    stint_task **tasks = calloc(st->n + 1, sizeof(*tasks));
    if (tasks == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (group != NULL)
        rc = name_add(&r->aside, &r->aside.groups, group, strlen(group), err);
    for (size_t i = 0, n; i < st->n; i += n) {
        for (n = 0; i + n < st->n && st->items[i + n].call == st->items[i].call;
             n++)
            tasks[n] = st->items[i + n].task;
        int waits = rc == 0 && (aside_touches(&r->aside, tasks, n) ||
                                (group == NULL && has_parents(tasks, n)));
        if (waits)
            rc = aside_keep(r, st, tasks, n, st->items[i].queued_ms,
                            items_sent_ms(&st->items[i], n, r->now_ms), err);
        for (size_t k = 0; k < n; k++)
            if (waits && rc == 0)
                stint_task_free(tasks[k]);
            else
                st->items[kept++] = st->items[i + k];
        n_aside += waits ? n : 0;
    }
    st->n = kept;
    free(tasks);
    if (r->aside.why.code == STINT_OK)
        r->aside.why = *why;
    if (store_is_cluster(r->s->store) && r->s->timeout_ms > MISSING_MS)
        r->s->timeout_ms = MISSING_MS; /* until replay_run ends */
    return rc ? -1 : n_aside > 0;
}

/* ---- The files ----------------------------------------------------------- */

static int is_behind(const struct spool_aside *h, const struct spool_cursor *c)
{
    return h->segment > c->segment ||
           (h->segment == c->segment && h->offset > c->offset);
}

/* Notes the calls of a file. A group takes no tasks if a call without parents
 * waits for it: other calls may only wait for their parents. */
static int file_note(struct replay *r, const char *data, size_t len,
                     struct stint_err *err)
{
    struct spool_frame f;
    size_t at = 0;
    enum spool_found found;
    while ((found = spool_next(data, len, &at, &f)) == SPOOL_FRAME ||
           found == SPOOL_DAMAGE) {
        const char *space;
        size_t space_len;
        stint_task **tasks = found == SPOOL_FRAME
                                 ? spool_tasks(&f, 0, &space, &space_len, err)
                                 : NULL;
        int rc = 0, is_alone = tasks != NULL && !has_parents(tasks, f.n_tasks);
        for (size_t i = 0; tasks != NULL && i < f.n_tasks && rc == 0; i++) {
            const stint_task *t = tasks[i];
            is_alone &= strcmp(t->group, tasks[0]->group) == 0;
            rc = name_add(&r->aside, &r->aside.ids, t->id, strlen(t->id), err);
        }
        if (is_alone && rc == 0 && f.n_tasks > 0)
            rc = name_add(&r->aside, &r->aside.groups, tasks[0]->group,
                          strlen(tasks[0]->group), err);
        spool_tasks_free(tasks, f.n_tasks);
        if (rc != 0)
            return -1;
    }
    return 0;
}

int aside_load(struct replay *r, struct stint_err *err)
{
    struct spool_list list;
    struct spool_cursor c;
    int known = spool_cursor_load(r->sp, &c, err), n = 0;
    if (known == -2 || spool_list(r->sp, &list, err))
        return -1;
    int rc = 0;
    for (size_t i = 0; i < list.n_aside && rc == 0; i++) {
        char *data;
        size_t len;
        spool_name name;
        spool_aside_name(name, &list.aside[i]);
        if (known == 1 && is_behind(&list.aside[i], &c)) {
            (void)unlinkat(r->sp->dir, name, 0); /* the step is repeated */
            continue;
        }
        int is = spool_file_read(r->sp, name, &data, &len, err);
        rc = is < 0 ? -1 : is > 0 ? file_note(r, data, len, err) : 0;
        if (is > 0)
            free(data);
        int64_t age_ms = r->now_ms - list.aside[i].at_ms;
        r->is_fresh |= age_ms >= 0 && age_ms < REST_MS;
        n++;
    }
    spool_list_close(&list);
    return rc ? -1 : n > 0;
}

int aside_store(struct replay *r, const struct step *st,
                const struct spool_cursor *at, struct stint_err *err)
{
    const struct spool_aside h = {at->segment, at->offset, 0};
    spool_name name;
    if (st->aside.len == 0)
        return 0;
    spool_aside_name(name, &h);
    return spool_file_replace(r->sp, name, st->aside.data, st->aside.len, err);
}

int aside_release(struct replay *r, struct stint_err *err)
{
    struct spool_list list;
    struct spool_cursor c;
    if (spool_cursor_load(r->sp, &c, err) == -2 ||
        spool_list(r->sp, &list, err))
        return -1;
    uint64_t next = list.n > 0      ? list.segments[list.n - 1] + 1
                    : c.segment > 0 ? c.segment
                                    : 1;
    int rc = 0;
    for (size_t i = 0; i < list.n_aside && rc == 0; i++) {
        spool_name from, to;
        spool_aside_name(from, &list.aside[i]);
        spool_segment_name(to, next + i);
        if (renameat(r->sp->dir, from, r->sp->dir, to) || fsync(r->sp->dir))
            rc = err_errno(err, "spool %.80s/%.50s", r->sp->path, from);
    }
    int n = (int)list.n_aside;
    spool_list_close(&list);
    aside_close(&r->aside);
    r->aside.is_tried = 1;
    return rc ? -1 : n > 0;
}
