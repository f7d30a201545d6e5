/* SPDX-License-Identifier: MIT */
/* The tasks that are there now, counted by their status. */
#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

struct rows {
    json_t *array;
    int64_t scanned;
};

static int row_add(const struct stint_counts *counts, void *arg)
{
    struct rows *r = arg;
    json_add(r->array, counts_json(counts));
    r->scanned += counts->scanned;
    return 0;
}

int api_counts(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *group = call_query(c, "group_name");
    struct rows r = {json_new_array(), 0};
    json_t *missing = NULL;
    if (stint_task_counts(s, group, row_add, &r, err) &&
        api_spare(&missing, !group && json_array_size(r.array) > 0, err)) {
        json_decref(r.array);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "counts", r.array);
    json_put(answer, "scanned", json_of_number(r.scanned));
    if (missing)
        json_put(answer, "missing", missing);
    else
        call_cost(c, r.scanned);
    call_json(c, 200, answer);
    return 0;
}
