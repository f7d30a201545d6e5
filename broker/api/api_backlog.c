/* SPDX-License-Identifier: MIT */
/* The tasks that are due and have not started, by what holds them. */
#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

enum { ROWS_MAX = 10000 };

/* With very many groups, the later ones get only the totals of their reasons. */
static int row_add(const struct stint_late *l, void *arg)
{
    if (*l->name == '\0' || json_array_size(arg) < ROWS_MAX)
        json_add(arg, late_json(l));
    return 0;
}

int api_backlog(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *group = call_query(c, "group_name");
    json_t *rows = json_new_array(), *missing = NULL;
    if (stint_backlog(s, group, row_add, rows, err) &&
        api_spare(&missing, !group && json_array_size(rows) > 0, err)) {
        json_decref(rows);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "backlog", rows);
    if (missing)
        json_put(answer, "missing", missing);
    call_json(c, 200, answer);
    return 0;
}
