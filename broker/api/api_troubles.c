/* SPDX-License-Identifier: MIT */
/* Answers whether anything is wrong. */
#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

static int row_add(const struct stint_trouble *t, void *rows)
{
    json_add(rows, trouble_json(t));
    return 0;
}

int api_troubles(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *rows = json_new_array();
    if (stint_troubles(s, NULL, row_add, rows, err)) {
        json_decref(rows);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "troubles", rows);
    call_json(c, 200, answer);
    return 0;
}
