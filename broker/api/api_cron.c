/* SPDX-License-Identifier: MIT */
/* Returns the next matches of a cronline. This needs no Redis. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "text/time_text.h"

static json_t *times_json(const struct stint_cron_options *o,
                          const struct stint_cron_time *times, size_t n)
{
    json_t *answer = json_new_object(), *utc = json_new_array(),
           *local = json_new_array();
    char text[TIME_TEXT_LEN];
    for (size_t i = 0; i < n; i++) {
        json_add(utc, json_of_time(times[i].ms));
        json_add(local, json_of_text(time_text_write_local(
                            times[i].ms, times[i].offset_s, text)));
    }
    json_put(answer, "expression", json_of_text(o->expression));
    json_put(answer, "timezone",
             json_of_text(o->time_zone ? o->time_zone : "UTC"));
    json_put(answer, "times", utc);
    json_put(answer, "local_times", local);
    return answer;
}

int api_cron_next(stint *s, struct http_call *c, struct stint_err *err)
{
    (void)s;
    struct stint_cron_options o = STINT_CRON_OPTIONS_INIT;
    int64_t count;
    if (!query_number(c, "count", 1, API_TIMES_MAX, 10, &count))
        return 0;
    o.expression = call_query(c, "expression");
    o.time_zone = call_query(c, "timezone");
    o.from = call_query(c, "from");
    if (!query_time(c, "from"))
        return 0;
    if (!o.expression) {
        input_refuse(c, "expression", "is required");
        return 0;
    }
    struct stint_cron_time *times = calloc((size_t)count, sizeof *times);
    int rc = times ? stint_cron_next(&o, times, (size_t)count, err) : -1;
    if (!times)
        err->code = STINT_NOMEM;
    if (!rc)
        call_json(c, 200, times_json(&o, times, (size_t)count));
    free(times);
    return rc;
}
