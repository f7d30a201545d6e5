/* SPDX-License-Identifier: MIT */
/* Answers whether anything is wrong. */
#include "api.h"
#include "api_filter.h"
#include "api_json.h"
#include "task/public_json.h"

static int row_add(const struct stint_trouble *t, void *rows)
{
    json_t *row = trouble_json(t);
    if (t->filter)
        json_put(row, "filter", api_filter_json(t->filter));
    if (t->action)
        json_put(row, "action", json_of_text(t->action));
    json_add(rows, row);
    return 0;
}

int api_troubles(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_trouble_options o = STINT_TROUBLE_OPTIONS_INIT;
    int with_reminders = 0;
    if (!query_flag(c, "reminders", &with_reminders))
        return 0;
    o.with_reminders = with_reminders;
    json_t *rows = json_new_array();
    if (stint_troubles(s, &o, row_add, rows, err)) {
        json_decref(rows);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "troubles", rows);
    call_json(c, 200, answer);
    return 0;
}
