/* SPDX-License-Identifier: MIT */
/* Answers whether anything is wrong. */
#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

struct rows {
    json_t *array;
    bool hides_error;
};

static int row_add(const struct stint_trouble *t, void *arg)
{
    struct rows *r = arg;
    json_add(r->array, trouble_json(t, r->hides_error));
    return 0;
}

int api_troubles(stint *s, struct http_call *c, struct stint_err *err)
{
    struct rows r = {json_new_array(), call_hides(c, "error")};
    if (stint_troubles(s, NULL, row_add, &r, err)) {
        json_decref(r.array);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "troubles", r.array);
    call_json(c, 200, answer);
    return 0;
}
