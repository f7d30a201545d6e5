/* SPDX-License-Identifier: MIT */
/* The steps of a workflow. */
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "bounds.h"
#include "look/task_steps.h"

struct answer {
    json_t *steps;
    /* the size of their results, which grow when they are decrypted */
    size_t bytes;
};

static int step_add(const struct stint_step *step, void *arg)
{
    struct answer *a = arg;
    struct stint_step shown = *step;
    a->bytes += step->result ? strlen(step->result) : 0;
    if (step->result && a->bytes > JOURNAL_BYTES_MAX)
        shown.result = "\"(the results are too large to be shown)\"";
    json_add(a->steps, api_step(&shown));
    return 0;
}

int api_task_steps(stint *s, struct http_call *c, struct stint_err *err)
{
    int with_pending = 0;
    if (!query_flag(c, "pending", &with_pending))
        return 0;
    struct answer a = {.steps = json_new_array()};
    int rc = stint_private_task_steps(s, call_query(c, "group_name"),
                                      call_segment(c, "id"), with_pending,
                                      step_add, &a, err);
    return api_answer_list(c, rc, "steps", a.steps);
}
