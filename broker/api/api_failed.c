/* SPDX-License-Identifier: MIT */
/* Counts the tasks of a group that are FAILED or TIMEOUT now. A group's own
 * counts only grow: they include tasks that were requeued or deleted since. */
#include <stdlib.h>

#include "api.h"
#include "api_json.h"

enum { FAILED_SCAN = 100000, FAILED_COUNTED = 10000 };

int api_group_failed(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_search_options filter = STINT_SEARCH_OPTIONS_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    int64_t count = 0, scanned = 0;
    char *cursor = NULL, *next;
    int rc;
    filter.group = call_segment(c, "group");
    filter.status = "FAILED,TIMEOUT";
    /* Unlike a search, a dry run does not read the output of the tasks. */
    o.action = "requeue";
    o.dry_run = 1;
    o.filter = &filter;
    do {
        struct stint_acted step = STINT_ACTED_INIT;
        rc = stint_act(s, &o, &step, &next, err);
        free(cursor);
        o.cursor = cursor = next;
        count += (int64_t)step.matched;
        scanned += (int64_t)step.scanned;
    } while (!rc && cursor && scanned < FAILED_SCAN && count < FAILED_COUNTED);
    if (!rc) {
        json_t *answer = json_new_object();
        json_put(answer, "count", json_of_number(count));
        json_put(answer, "more", json_boolean(cursor != NULL));
        json_put(answer, "scanned", json_of_number(scanned));
        call_cost(c, scanned);
        call_json(c, 200, answer);
    }
    free(cursor);
    return rc;
}
