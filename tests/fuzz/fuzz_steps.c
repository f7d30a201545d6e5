/* SPDX-License-Identifier: MIT */
/* What a program with steps writes to descriptor 3, in two pieces. Each state
 * that comes out of it is fit for Redis. */
#include "fuzz.h"

#include "run/again.h"
#include "run/program/program_steps.h"
#include "task/step_value.h"

static void on_save(struct run *run, const char *state, size_t len, void *arg)
{
    struct stint_err err = {0};
    (void)run, (void)arg;
    must(step_value_check(STEP_STATE, state, len, &err) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct executor_options o = {.on_save = on_save};
    const char *text = (const char *)data;
    char error[ERROR_BYTES_MAX + 1];
    struct program_steps s;
    struct run_result r = {0};
    program_steps_init(&s);
    program_steps_add(&s, text, size / 2, NULL, &o);
    program_steps_add(&s, text + size / 2, size - size / 2, NULL, &o);
    program_steps_judge(&s, AGAIN_STATUS << 8, &r, error);
    must(r.outcome == (error[0] == '\0' ? RUN_CONTINUED : RUN_FAILED));
    must(r.again.after_ms >= 0);
    if (r.again.state != NULL)
        on_save(NULL, r.again.state, r.again.state_len, NULL);
    program_steps_close(&s);
    return 0;
}
