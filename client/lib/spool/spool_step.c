/* SPDX-License-Identifier: MIT */
/* Reads the frames of a spool that are sent together next. */
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "err.h"
#include "queue/queue.h"
#include "spool_replay.h"

#define STEP_TASKS 1000

void step_close(struct step *st)
{
    for (size_t i = 0; i < st->n; i++)
        stint_task_free(st->items[i].task);
    free(st->items);
    buf_close(&st->aside);
    *st = (struct step){0};
}

static int step_has(const struct step *st, const stint_task *t)
{
    for (size_t i = 0; i < st->n; i++)
        if (strcmp(st->items[i].task->id, t->id) == 0 &&
            strcmp(st->items[i].task->group, t->group) == 0)
            return 1;
    return 0;
}

/* Returns when a task of the frame may have been sent first; 0: it never
 * was. */
static int64_t task_sent_ms(const struct step *st, const struct spool_frame *f,
                            const stint_task *t)
{
    int64_t ms = t->sent ? f->sent_ms : 0;
    if (ms == 0 && st->is_lost)
        ms = f->queued_ms;
    if (st->from.sent_ms != 0 && f->at < st->from.sent_to &&
        (ms == 0 || st->from.sent_ms < ms))
        ms = st->from.sent_ms;
    return ms;
}

/* Room for n more. */
static int step_grow(struct step *st, size_t n, struct stint_err *err)
{
    if (ARRAY_RESERVE(&st->items, &st->room, st->n + n))
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* May the tasks of a frame join the step? Not if an id would be there twice,
 * which Redis refuses, nor with another durability: tasks must not wait for
 * replicas that only others ask for. */
static int step_suits(const struct step *st, stint_task **tasks, size_t n,
                      const struct durability *d)
{
    if (st->n == 0)
        return 1;
    for (size_t i = 0; i < n; i++)
        if (step_has(st, tasks[i]))
            return 0;
    return d->level == st->durability.level &&
           d->replicas == st->durability.replicas;
}

/* Moves the tasks of a frame into the step. 0: it is for the next step. */
static int step_add(struct step *st, const struct spool_frame *f,
                    stint_task **tasks, struct stint_err *err)
{
    const struct durability d = queue_durability(tasks, f->n_tasks);
    if (!step_suits(st, tasks, f->n_tasks, &d))
        return 0;
    if (step_grow(st, f->n_tasks, err))
        return -1;
    st->durability = d;
    for (size_t i = 0; i < f->n_tasks; i++) {
        int64_t sent_ms = task_sent_ms(st, f, tasks[i]);
        tasks[i]->sent = sent_ms != 0;
        st->items[st->n++] =
            (struct item){tasks[i], f->queued_ms, sent_ms, st->n_calls};
        tasks[i] = NULL;
    }
    st->n_calls++;
    return 1;
}

/* Sets aside a frame whose tasks must wait. */
static int step_hold(struct replay *r, struct step *st,
                     const struct spool_frame *f, stint_task **tasks,
                     struct stint_err *err)
{
    int64_t first_ms = 0;
    for (size_t i = 0; i < f->n_tasks; i++) {
        int64_t ms = task_sent_ms(st, f, tasks[i]);
        tasks[i]->sent = ms != 0;
        if (ms != 0 && (first_ms == 0 || ms < first_ms))
            first_ms = ms;
    }
    return aside_keep(r, st, tasks, f->n_tasks, f->queued_ms, first_ms, err)
               ? -1
               : 1;
}

/* Takes a frame. 0: it is for the next step. */
static int step_take(struct replay *r, struct step *st,
                     const struct spool_frame *f, struct stint_err *err)
{
    const char *space, *own = r->s->caller.base;
    size_t space_len;
    int64_t shift_ms = r->redis_ms - r->now_ms;
    if (st->n > 0 && st->n + f->n_tasks > STEP_TASKS)
        return 0;
    stint_task **tasks = spool_tasks(f, shift_ms, &space, &space_len, err);
    if (tasks == NULL && err->code != STINT_INVALID)
        return -1;
    if (tasks == NULL) { /* it makes no sense: skip it, the segment is kept */
        *err = (struct stint_err){0};
        return 1;
    }
    int rc;
    if (space_len != strlen(own) || memcmp(space, own, space_len) != 0)
        rc =
            err_set(err, STINT_INVALID,
                    "spool %.80s: has tasks for the "
                    "namespace %.*s: each needs a spool of its own",
                    r->sp->path, (int)(space_len < 60 ? space_len : 60), space);
    else if (aside_touches(&r->aside, tasks, f->n_tasks))
        rc = step_hold(r, st, f, tasks, err);
    else
        rc = step_add(st, f, tasks, err);
    spool_tasks_free(tasks, f->n_tasks);
    return rc;
}

/* Takes the frames from the cursor on. */
static int step_fill(struct replay *r, struct step *st, const char *data,
                     size_t len, struct stint_err *err)
{
    size_t at = (size_t)st->from.offset;
    for (;;) {
        struct spool_frame f;
        size_t before = at;
        enum spool_found found = spool_next(data, len, &at, &f);
        if (found == SPOOL_DAMAGE) {
            st->was_damaged = 1;
            continue;
        }
        if (found != SPOOL_FRAME)
            return 0;
        int rc = step_take(r, st, &f, err);
        if (rc < 0)
            return -1;
        if (rc == 0) {
            at = before;
            return 0;
        }
        st->end = at;
    }
}

static int frame_is_sound(const struct spool_frame *f)
{
    struct stint_err why = {0};
    const char *space;
    size_t len;
    stint_task **tasks = spool_tasks(f, 0, &space, &len, &why);
    spool_tasks_free(tasks, f->n_tasks);
    return tasks != NULL || why.code != STINT_INVALID;
}

/* Was there damage before `offset`? */
static int segment_was_damaged(const char *data, size_t len, uint64_t offset)
{
    struct spool_frame f;
    size_t at = 0;
    while (at < offset)
        switch (spool_next(data, len, &at, &f)) {
        case SPOOL_DAMAGE: return 1;
        case SPOOL_FRAME:
            if (!frame_is_sound(&f))
                return 1;
            break;
        default: return 0;
        }
    return 0;
}

/* Finds the frame to go on with. 0: nothing is left. */
static int step_begin(struct replay *r, struct step *st,
                      struct spool_list *list, struct stint_err *err)
{
    int known = spool_cursor_load(r->sp, &st->from, err);
    if (known == -2)
        return -1;
    st->is_lost = known == -1;
    for (size_t i = 0; i < list->n; i++) {
        uint64_t segment = list->segments[i];
        if (segment < st->from.segment) { /* done, but a power cut kept it */
            if (spool_segment_end(r->sp, segment, 0, err))
                return -1;
            continue;
        }
        if (segment > st->from.segment)
            st->from = (struct spool_cursor){.segment = segment};
        st->before = st->from;
        st->end = st->from.offset;
        return 1;
    }
    return 0;
}

int step_load(struct replay *r, struct step *st, struct stint_err *err)
{
    for (;;) {
        struct spool_list list;
        char *data;
        size_t len;
        step_close(st);
        buf_init(&st->aside, SIZE_MAX / 2);
        if (spool_list(r->sp, &list, err))
            return -1;
        int rc = step_begin(r, st, &list, err);
        spool_list_close(&list);
        if (rc <= 0)
            return rc;
        if (spool_segment_read(r->sp, st->from.segment, &data, &len, err))
            return -1;
        rc = step_fill(r, st, data, len, err);
        int is_empty = st->n == 0 && st->aside.len == 0;
        if (rc == 0 && is_empty) {
            int damaged = st->was_damaged ||
                          segment_was_damaged(data, len, st->from.offset);
            struct spool_cursor next = {.segment = st->from.segment + 1};
            /* Renamed first: a power cut must not make it look done. */
            rc = damaged
                     ? spool_segment_end(r->sp, st->from.segment, 1, err) ||
                           spool_cursor_store(r->sp, &next, err)
                     : spool_cursor_store(r->sp, &next, err) ||
                           spool_segment_end(r->sp, st->from.segment, 0, err);
            r->sp->tail = 0;
        }
        free(data);
        if (rc != 0)
            return -1;
        if (!is_empty)
            return 1;
    }
}
