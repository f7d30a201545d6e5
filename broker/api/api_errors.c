/* SPDX-License-Identifier: MIT */
/* Failed tasks, grouped by function and error. */
#include "api.h"
#include "api_filter.h"
#include "api_json.h"
#include "look/failures.h"
#include "task/public_json.h"

static json_t *keys_json(const struct stint_failure *f, bool are_retried)
{
    json_t *keys = stint_private_failure_keys(f, are_retried);
    return keys ? json_incref(keys) : json_new_object();
}

static int row_add(const struct stint_failure *f, void *rows)
{
    json_t *row = failure_json(f);
    json_put(row, "ended_by_key", keys_json(f, false));
    json_put(row, "retrying_by_key", keys_json(f, true));
    json_add(rows, row);
    return 0;
}

enum { SCAN_MAX = 100000 };

static int tasks_add(const struct stint_stats *t, void *arg)
{
    *(int64_t *)arg += t->retained + t->queued;
    return 0;
}

/* Estimates how many tasks stint_failures has looked at, because it does not
 * say so itself. */
static int64_t errors_cost(stint *s, const char *group)
{
    int64_t n = 0;
    return stint_stats(s, group, tasks_add, &n, NULL) || n > SCAN_MAX ? SCAN_MAX
                                                                      : n;
}

int api_errors(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    int by_group = 0;
    if (!api_filter_query(c, &o) || !query_flag(c, "by_group", &by_group))
        return 0;
    json_t *rows = json_new_array();
    json_t *missing = NULL;
    int complete = 0;
    o.scan = SCAN_MAX;
    if ((by_group ? stint_private_failures_by_group
                  : stint_failures)(s, &o, row_add, rows, &complete, err) &&
        api_spare(&missing, !o.group && json_array_size(rows) > 0, err)) {
        json_decref(rows);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "errors", rows);
    json_put(answer, "complete", json_boolean(complete));
    if (missing)
        json_put(answer, "missing", missing);
    else
        call_cost(c, errors_cost(s, o.group));
    call_json(c, 200, answer);
    return 0;
}
