/* SPDX-License-Identifier: MIT */
/* A run that ignores its cancel in an attached process, which nobody may end.
 * It is reported, and keeps its slot until it answers.
 *
 * A workflow needs a slot for its retry or its undo. So its run is written off
 * instead: the pool keeps only its name, to drop its late frames. */
#include <jansson.h>

#include "err.h"
#include "pools.h"
#include "text/log.h"

/* Further runs keep their slots, so a worker whose steps keep hanging ends. */
#define WRITTEN_OFF_MAX 100

/* A process that has not answered the ping of the cancel stands still, and
 * could not do the undo either. */
static int may_write_off(const struct pool_run *e, int64_t now_ms)
{
    const struct entry *p = e->entry;
    int64_t grace_ms = run_grace_ms(e->run, &e->pool->pools->o);
    return e->has_steps && e->is_concurrent &&
           (p->pinged_ms == 0 || now_ms - p->pinged_ms < grace_ms) &&
           json_object_size(p->written_off) < WRITTEN_OFF_MAX;
}

void overstay_begin(struct pool_run *e, int64_t now_ms)
{
    struct entry *p = e->entry;
    e->due_ms = INT64_MAX;
    p->takes_more |= e->is_concurrent; /* even if it was to be alone */
    if (!may_write_off(e, now_ms)) {
        pool_run_give_up(e);
        return;
    }
    if (p->written_off == NULL)
        p->written_off = json_object();
    check(json_object_set_new(p->written_off, e->name,
                              json_string(e->run->id)) == 0);
    e->pool->pools->executor.n_written_off =
        (int)json_object_size(p->written_off);
    log_warn(e->pool->pools->o.log, log_event("overstay"),
             log_text("id", e->run->id), log_text("function", e->run->function),
             log_text("text", "its function does not return, and may still be "
                              "running beside its retry or its compensation"));
    entry_write_off(e);
}

int overstay_hear(struct entry *p, const json_t *frame, int is_last)
{
    const char *name = json_string_value(json_object_get(frame, "run"));
    const char *id = json_string_value(json_object_get(p->written_off, name));
    if (id == NULL)
        return 0;
    if (is_last && !json_is_true(json_object_get(frame, "lingers")))
        log_warn(p->pool->pools->o.log, log_event("return"), log_text("id", id),
                 log_text("text", "its function has returned only now, perhaps "
                                  "after its retry or its compensation"));
    if (is_last)
        json_object_del(p->written_off, name);
    p->pool->pools->executor.n_written_off =
        (int)json_object_size(p->written_off);
    return 1;
}
