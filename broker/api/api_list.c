/* SPDX-License-Identifier: MIT */
/* Searches for tasks, page by page. */
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_filter.h"
#include "api_json.h"

static int task_add(const struct stint_status *t, void *tasks)
{
    json_add(tasks, api_status(t, API_IN_LIST));
    return 0;
}

int api_list(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    int64_t limit;
    char *cursor = NULL;
    uint64_t scanned = 0;
    json_t *missing = NULL;
    if (!api_filter_query(c, &o) ||
        !query_limit(c, API_LIMIT_MAX, API_LIMIT, &limit))
        return 0;
    o.limit = (size_t)limit;
    o.cursor = call_query(c, "cursor");
    json_t *tasks = json_new_array();
    if (stint_search(s, &o, task_add, tasks, &cursor, &scanned, err) &&
        api_spare(&missing, !o.group && scanned > 0, err)) {
        free(cursor);
        json_decref(tasks);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "tasks", tasks);
    json_put(answer, "cursor", json_of_text(cursor));
    json_put(answer, "scanned", json_of_number((int64_t)scanned));
    if (missing)
        json_put(answer, "missing", missing);
    free(cursor);
    call_cost(c, (int64_t)scanned);
    call_json(c, 200, answer);
    return 0;
}
