/* SPDX-License-Identifier: MIT */
/* Passes the frames "step" of a workflow's run to the worker, and the worker's
 * answers back. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "pools.h"
#include "run/step_ask.h"

static void step_refuse(const struct pool_run *e, const struct step_ask *ask,
                        const struct stint_err *why)
{
    char *answer = step_error_write(why);
    pools_stepped(NULL, e->run, ask->n, answer);
    free(answer);
}

/* Refuses the outcome of a step if the run's cancel has ended programs. A step
 * that blocks on one goes on before its process can read of the cancel. */
static int is_cut_short(struct pool_run *e, const struct step_ask *ask)
{
    struct stint_err why = {0};
    if (!e->has_programs ||
        (ask->op != STEP_OP_COMPLETE && ask->op != STEP_OP_FAIL))
        return 0;
    err_set(&why, STINT_STATE, "the run is cancelled");
    step_refuse(e, ask, &why);
    return 1;
}

/* A step loses no try to a disturbed process. The refusal of its failure fails
 * the run, which then goes back as pool_disturb.c says. */
static void step_spare(struct pool_run *e, struct step_ask *ask)
{
    static const char signalled[] = "all processes were told to end";
    const struct executor_options *o = &e->pool->pools->o;
    struct stint_err why = {0};
    if (ask->op != STEP_OP_FAIL || strstr(ask->detail, "never") != NULL)
        return;
    if (e->disturbance == NULL && o->is_signalled != NULL &&
        o->is_signalled(e->run, o->arg))
        e->disturbance = signalled;
    if (e->disturbance == NULL)
        return;
    err_set(&why, STINT_STATE,
            "step %s has failed in a disturbed process, and loses no try: %s",
            ask->name, e->disturbance);
    step_refuse(e, ask, &why);
    e->spared_for = e->disturbance;
    ask->op = STEP_OP_ABANDON;
    ask->is_doubted = e->disturbance == signalled;
}

void pool_run_take_step(struct pool_run *e, const char *json,
                        const struct json_members *plain)
{
    const struct executor_options *o = &e->pool->pools->o;
    struct stint_err why = {0};
    struct step_ask ask;
    e->has_steps = 1;
    if (step_ask_read(&ask, json, plain, &why) == 0) {
        /* Only the step that was disturbed has to be alone. */
        if (ask.op == STEP_OP_COMPLETE && e->run->is_alone && e->is_concurrent)
            pools_leave(NULL, e->run);
        if (!is_cut_short(e, &ask)) {
            step_spare(e, &ask);
            o->on_step(e->run, &ask, o->arg);
        }
        step_ask_close(&ask);
    } else if (ask.n < 0) {
        resident_break(&e->entry->resident, why.text);
    } else {
        step_refuse(e, &ask, &why);
    }
}

void pool_run_on_step(struct pool_run *e, const struct json_t *frame,
                      const char *json)
{
    (void)frame;
    pool_run_take_step(e, json, NULL);
}

void pools_stepped(struct executor *executor, struct run *run, int64_t n,
                   const char *answer)
{
    struct pool_run *e = run->slot;
    (void)executor;
    struct buf *frame = &e->pool->pools->frame;
    check(frame_begin(frame) == 0 &&
          buf_add_str(frame, "{\"type\":\"stepped\",\"run\":\"") == 0 &&
          buf_add_str(frame, e->name) == 0 &&
          buf_add_str(frame, "\",\"n\":") == 0 &&
          buf_add_whole(frame, (uint64_t)n) == 0 &&
          buf_add_str(frame, ",") == 0 && buf_add_str(frame, answer + 1) == 0 &&
          frame_end(frame) == 0);
    /* Other answers may have come with this one, and share its write. */
    resident_send_soon(&e->entry->resident, frame);
    frame_forget(frame);
}

/* Returns the run if a process has it, and it is not ending; otherwise NULL. */
static struct pool_run *going_get(const struct run *run)
{
    struct pool_run *e = run->slot;
    int goes_on = e != NULL && e->entry != NULL &&
                  e->entry->state == ENTRY_BUSY && e->ending == RUN_COMPLETED &&
                  e->answer == NULL;
    return goes_on ? e : NULL;
}

void pools_set_due(struct executor *executor, struct run *run, int64_t due_ms)
{
    struct pool_run *e = going_get(run);
    (void)executor;
    if (e != NULL)
        pool_run_set_due(e, due_ms);
}

/* A run that has no process yet gets "leave" in its frame "run". */
void pools_leave(struct executor *executor, struct run *run)
{
    struct pool_run *e = going_get(run);
    (void)executor;
    if (e == NULL)
        return;
    struct buf *frame = &e->pool->pools->frame;
    check(frame_begin(frame) == 0 &&
          buf_printf(frame, "{\"type\":\"leave\",\"run\":\"%s\"}", e->name) ==
              0 &&
          frame_end(frame) == 0);
    resident_send(&e->entry->resident, frame);
}
