/* SPDX-License-Identifier: MIT */
/* Counts the tasks of a group that are FAILED or TIMEOUT now. A group's own
 * counts only grow: they include tasks that were requeued or deleted since. */
#include "api.h"
#include "api_json.h"

static int counts_keep(const struct stint_counts *counts, void *arg)
{
    *(struct stint_counts *)arg = *counts;
    return 0;
}

int api_group_failed(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_counts n = {.is_complete = 1};
    if (stint_task_counts(s, call_segment(c, "group"), counts_keep, &n, err))
        return -1;
    json_t *answer = json_new_object();
    json_put(answer, "count", json_of_number(n.failed + n.timeout));
    json_put(answer, "more", json_boolean(!n.is_complete));
    json_put(answer, "scanned", json_of_number(n.scanned));
    call_cost(c, n.scanned);
    call_json(c, 200, answer);
    return 0;
}
