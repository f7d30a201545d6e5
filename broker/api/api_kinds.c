/* SPDX-License-Identifier: MIT */
/* The QUEUED tasks, counted by their kind. */
#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

/* The most tasks of a group that stint_kinds looks at. */
enum { SCAN_MAX = 100000 };

int api_kinds(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *group = call_query(c, "group_name"), *name;
    json_t *kinds = kinds_json(), *missing = NULL, *n;
    int64_t tasks = 0;
    int complete = 0;
    int rc = stint_kinds(s, group, kinds_json_add, kinds, &complete, err);
    json_object_foreach (kinds, name, n)
        tasks += json_integer_value(n);
    if (rc && api_spare(&missing, !group && tasks > 0, err)) {
        json_decref(kinds);
        return -1;
    }
    int64_t scanned = tasks < SCAN_MAX ? tasks : SCAN_MAX;
    json_t *answer = json_new_object();
    json_put(answer, "kinds", kinds);
    json_put(answer, "complete", json_boolean(complete));
    json_put(answer, "scanned", json_of_number(scanned));
    if (missing)
        json_put(answer, "missing", missing);
    else
        call_cost(c, scanned);
    call_json(c, 200, answer);
    return 0;
}
