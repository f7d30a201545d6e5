/* SPDX-License-Identifier: MIT */
/* Returns a page of recent events. */
#include "api.h"
#include "task/public_json.h"
#include "text/json_build.h"

static int event_add(const struct stint_event *e, void *arg)
{
    json_add(arg, event_json(e));
    return 0;
}

static int events_answer(stint *s, struct http_call *c, const char *after,
                         struct stint_err *err)
{
    struct stint_events_options o = STINT_EVENTS_OPTIONS_INIT;
    char cursor[STINT_CURSOR_LEN + 1];
    int64_t limit;
    if (!query_limit(c, API_LIMIT_MAX, API_LIMIT, &limit))
        return 0;
    o.group = call_query(c, "group_name");
    o.after = after;
    o.task_id = call_query(c, "id");
    o.limit = (size_t)limit;
    json_t *events = json_new_array();
    if (stint_events(s, &o, event_add, events, cursor, err)) {
        json_decref(events);
        return -1;
    }
    json_t *answer = json_new_object();
    json_put(answer, "events", events);
    json_put(answer, "cursor", json_of_text(cursor));
    call_json(c, 200, answer);
    return 0;
}

int api_events(stint *s, struct http_call *c, struct stint_err *err)
{
    return events_answer(s, c, call_query(c, "after"), err);
}

int api_events_newest(stint *s, struct http_call *c, struct stint_err *err)
{
    return events_answer(s, c, "newest", err);
}
