/* SPDX-License-Identifier: MIT */
#include "program_steps.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "err.h"
#include "run/again.h"
#include "task/step_value.h"

#define SAVE         "save "
#define SAVE_LEN     (sizeof(SAVE) - 1)
#define AROUND_BYTES 1024 /* of what stands around a state */

void program_steps_init(struct program_steps *s)
{
    *s = (struct program_steps){0};
    buf_init(&s->rest, STATE_BYTES_MAX + AROUND_BYTES);
}

void program_steps_close(struct program_steps *s)
{
    buf_close(&s->rest);
}

static void line_end(struct program_steps *s, struct run *run,
                     const struct executor_options *o)
{
    if (strncmp(s->rest.data, SAVE, SAVE_LEN) != 0)
        return;
    const char *state = s->rest.data + SAVE_LEN;
    size_t len = s->rest.len - SAVE_LEN - 1;
    if (step_value_check(STEP_STATE, state, len, &s->fault) == 0)
        o->on_save(run, state, len, o->arg);
    buf_clear(&s->rest);
}

void program_steps_add(struct program_steps *s, const char *data, size_t len,
                       struct run *run, const struct executor_options *o)
{
    while (len > 0 && s->fault.code == STINT_OK) {
        const char *end = memchr(data, '\n', len);
        size_t n = end != NULL ? (size_t)(end - data) + 1 : len;
        if (buf_add(&s->rest, data, n) < 0)
            err_set(&s->fault, STINT_TOO_BIG,
                    "the state or result is larger than %d bytes",
                    STATE_BYTES_MAX);
        else if (end != NULL)
            line_end(s, run, o);
        data += n;
        len -= n;
    }
}

void program_steps_judge(struct program_steps *s, int status,
                         struct run_result *r,
                         char error[static ERROR_BYTES_MAX + 1])
{
    if (WIFEXITED(status) && WEXITSTATUS(status) == AGAIN_STATUS) {
        *r = (struct run_result){.outcome = RUN_CONTINUED};
        error[0] = '\0';
        if (s->rest.len > 0) /* the first fault stays */
            (void)again_of_text(&r->again, s->rest.data, s->rest.len,
                                &s->fault);
    }
    if (s->fault.code != STINT_OK) {
        *r = (struct run_result){.outcome = RUN_FAILED};
        snprintf(error, ERROR_BYTES_MAX + 1, "%s", s->fault.text);
    }
}
