/* SPDX-License-Identifier: MIT */
/* Handles the state that a run leaves. Of the states that it saves, the last
 * one waits here until Redis has it. The state with which it ends goes with its
 * report, because a task must not have the state of a wait that it never
 * began. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "task/step_value.h"

static char *state_encode(const struct worker *w, const struct held *h,
                          const char *state, size_t len)
{
    char *text = step_value_encode(&w->keys, STEP_STATE, h->run.id, state, len);
    check(text != NULL); /* a worker out of memory dies; its lease ends */
    return text;
}

int held_lacks_step(const struct held *h)
{
    return (h->record.saved || h->record.woken) && h->step.given == NULL;
}

void held_forget_unsaved(struct worker *w, struct held *h)
{
    w->held.n_unsaved -= h->step.unsaved != NULL;
    free(h->step.unsaved);
    h->step.unsaved = NULL;
}

void held_on_save(struct run *run, const char *state, size_t len, void *arg)
{
    struct worker *w = arg;
    struct held *h = (struct held *)run;
    held_forget_unsaved(w, h);
    h->step.unsaved = state_encode(w, h, state, len);
    h->step.n_saves++;
    h->step.n_before_save = held_n_emitted(h);
    w->held.n_unsaved++;
    step_clock_set_saving(w, h, 1);
    worker_wake(w);
}

void held_add_state(const struct worker *w, struct held *h,
                    const struct run_again *again)
{
    char *state = again->state != NULL && !again->starts_over
                      ? state_encode(w, h, again->state, again->state_len)
                      : NULL;
    const char *text = again->starts_over ? again->state
                       : state != NULL    ? state
                                          : "";
    struct buf all;
    buf_init(&all, FRAME_BYTES_MAX);
    check(buf_printf(&all, "%zu:", strlen(text)) == 0 &&
          buf_add_str(&all, text) == 0);
    if (h->payload != NULL)
        check(buf_add(&all, h->payload, h->payload_len) == 0);
    free(state);
    free(h->payload);
    h->step.continues = 1;
    h->payload_len = all.len;
    h->payload = buf_take(&all);
}
