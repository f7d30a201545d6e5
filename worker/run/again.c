/* SPDX-License-Identifier: MIT */
#include "again.h"

#include "bounds.h"
#include "err.h"
#include "frame.h"
#include "task/step_value.h"

int again_fill(struct run_again *again, double after_s, const char *state,
               size_t len, struct stint_err *err)
{
    if (!(after_s >= 0 && after_s <= STINT_NO_DEADLINE))
        return err_set(err, STINT_INVALID,
                       "again: after must be from 0 to %d seconds",
                       STINT_NO_DEADLINE);
    if (state != NULL && step_value_check(STEP_STATE, state, len, err) < 0)
        return -1;
    *again = (struct run_again){.after_ms = (int64_t)(after_s * 1000 + 0.5),
                                .state = state,
                                .state_len = len};
    return 0;
}

static int patch_read(struct run_again *again, const json_t *patch,
                      struct stint_err *err)
{
    double index = json_is_number(patch) ? json_number_value(patch) : -1;
    if (!(index >= 0 && index < JOURNAL_STEPS_MAX))
        return err_set(err, STINT_INVALID,
                       "again: patch must be the index of a step");
    *again =
        (struct run_again){.lacks_patch = true, .patch_index = (int64_t)index};
    return 0;
}

int again_of_frame(struct run_again *again, const json_t *frame,
                   const char *json, struct stint_err *err)
{
    const json_t *after = json_object_get(frame, "after");
    const json_t *signal = json_object_get(frame, "signal");
    double after_s = json_is_true(signal) ? STINT_NO_DEADLINE : 0;
    size_t len = 0;
    const char *state = frame_value(json, "state", &len);
    if (json_object_get(frame, "patch") != NULL)
        return patch_read(again, json_object_get(frame, "patch"), err);
    if (json_is_true(json_object_get(frame, "workflow"))) {
        state = frame_value(json, "start_over", &len);
        *again = (struct run_again){
            .state = state, .state_len = len, .starts_over = state != NULL};
        again->has_left =
            state == NULL && json_is_true(json_object_get(frame, "left"));
        again->is_pause = !again->starts_over && !again->has_left;
        return 0;
    }
    if (signal != NULL && !json_is_boolean(signal))
        return err_set(err, STINT_INVALID,
                       "again: signal must be true or false");
    if (after != NULL)
        after_s = json_is_number(after) ? json_number_value(after) : -1;
    if (again_fill(again, after_s, state, len, err) < 0)
        return -1;
    again->for_signal = json_is_true(signal);
    return 0;
}

int again_of_text(struct run_again *again, const char *json, size_t len,
                  struct stint_err *err)
{
    json_t *o = json_loadb(json, len, JSON_REJECT_DUPLICATES, NULL);
    size_t known = (json_object_get(o, "after") != NULL) +
                   (json_object_get(o, "signal") != NULL) +
                   (json_object_get(o, "state") != NULL);
    int rc = json_is_object(o) && json_object_size(o) == known
                 ? again_of_frame(again, o, json, err)
                 : err_set(err, STINT_INVALID,
                           "again: descriptor 3 must have a JSON object with "
                           "after, signal or state");
    json_decref(o);
    return rc;
}
