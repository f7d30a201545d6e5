/* SPDX-License-Identifier: MIT */
/* The circuit breaker of a group. */
#include "api.h"
#include "task/public_json.h"
#include "text/json_build.h"

int api_breaker(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t failures;
    double window_s;
    json_t *functions = json_new_array();
    if (stint_breakers(s, call_segment(c, "group"), &failures, &window_s,
                       breaker_json_add, functions, err)) {
        json_decref(functions);
        return -1;
    }
    call_json(c, 200, breakers_json(failures, window_s, functions));
    return 0;
}

int api_breaker_set(stint *s, struct http_call *c, struct stint_err *err)
{
    const json_t *body = call_body(c);
    int64_t failures;
    if (!member_number(c, body, "failures", 0, 1000, -1, &failures))
        return 0;
    double window_s = json_number_value(json_object_get(body, "window"));
    if (failures < 0)
        return input_refuse(c, "failures", "is required"), 0;
    if (failures > 0 && !(window_s >= 0.001 && window_s <= 86400))
        return input_refuse(c, "window", "must be 0.001 to 86400 seconds"), 0;
    if (stint_set_breaker(s, call_segment(c, "group"), failures, window_s, err))
        return -1;
    return api_breaker(s, c, err);
}

int api_breaker_close(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *function;
    if (!member_text(c, call_body(c), "function", &function))
        return 0;
    if (function == NULL)
        return input_refuse(c, "function", "is required"), 0;
    if (stint_close_breaker(s, call_segment(c, "group"), function, err))
        return -1;
    return api_breaker(s, c, err);
}
