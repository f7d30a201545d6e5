/* SPDX-License-Identifier: MIT */
#include "api_json.h"

#include <stdlib.h>

#include "task/public_json.h"
#include "text/time_text.h"
#include "time/clock.h"

enum {
    DEPTH_MAX = 100,      /* reading and writing JSON recurs, and the stack of a
                        handler is small */
    LIST_BYTES_MAX = 4096 /* of args, and of vars, in a list */
};

json_t *api_status(const struct stint_status *t, unsigned flags)
{
    const struct task_json how = {.flags = flags,
                                  .payload_max =
                                      flags & API_IN_LIST ? LIST_BYTES_MAX : 0,
                                  .depth_max = DEPTH_MAX};
    return task_json(t, &how);
}

json_t *api_result(const struct stint_status *t)
{
    return result_json(t, &(struct task_json){.depth_max = DEPTH_MAX});
}

json_t *api_step(const struct stint_step *step)
{
    return step_json(step, &(struct task_json){.depth_max = DEPTH_MAX});
}

void api_time_warning_put(json_t *answer, const json_t *given)
{
    static const char *const names[] = {"stop_time", "start_time", "until",
                                        "from"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const json_t *v = json_object_get(given, names[i]);
        const char *text = json_string_value(v);
        double seconds = text && time_text_is_seconds(text)
                             ? strtod(text, NULL)
                             : json_number_value(v);
        if (time_is_far(seconds, clock_wall_ms()))
            json_put(
                answer, "warning",
                json_sprintf("%s: %.12g " TIME_FAR_ADVICE, names[i], seconds));
    }
}

int api_spare(json_t **missing, bool some, struct stint_err *err)
{
    if (!some || (err->code != STINT_UNREACHABLE && err->code != STINT_UNKNOWN))
        return -1;
    if (!*missing)
        *missing = json_of_text(err->text);
    *err = (struct stint_err){0};
    return 0;
}

int api_answer_list(struct http_call *c, int rc, const char *name, json_t *list)
{
    if (rc != 0) {
        json_decref(list);
        return -1;
    }
    json_t *o = json_new_object();
    json_put(o, name, list);
    call_json(c, 200, o);
    return 0;
}
