/* SPDX-License-Identifier: MIT */
#include "filter.h"

#include <string.h>

size_t filter_rows(struct option_row *rows, struct stint_search_options *o)
{
    const struct option_row all[FILTER_ROWS] = {
        /* begin generated: filter */
        {"status", OPTION_LIST, &o->status},
        {"kind", OPTION_LIST, &o->kind},
        {"group", OPTION_TEXT, &o->group},
        {"function", OPTION_TEXT, &o->function},
        {"id", OPTION_TEXT, &o->id},
        {"task-name", OPTION_TEXT, &o->task_name},
        {"tag", OPTION_TEXT, &o->tag},
        {"batch", OPTION_TEXT, &o->batch},
        {"error", OPTION_TEXT, &o->error},
        {"text", OPTION_TEXT, &o->text},
        {"from", OPTION_TIME, &o->from},
        {"until", OPTION_TIME, &o->until},
        {"scheduled", OPTION_FLAG, &o->scheduled},
        {"limit-key", OPTION_TEXT, &o->limit_key},
        {"waits-for", OPTION_TEXT, &o->waits_for},
        {"error-digest", OPTION_TEXT, &o->error_digest},
        /* end generated: filter */
    };
    memcpy(rows, all, sizeof all);
    return FILTER_ROWS;
}

const char *filter_drop_empty(struct stint_search_options *o)
{
    struct option_row rows[FILTER_ROWS];
    for (size_t i = 0, n = filter_rows(rows, o); i < n; i++) {
        const char **value = rows[i].to;
        if (rows[i].kind != OPTION_FLAG && *value && !**value) {
            *value = NULL;
            return rows[i].name;
        }
    }
    return NULL;
}

bool filter_is_given(const struct stint_search_options *o)
{
    /* begin generated: given */
    /* clang-format off */
    return o->status || o->kind || o->group || o->function || o->id ||
           o->task_name || o->tag || o->batch || o->error || o->text || o->from
           || o->until || o->scheduled || o->limit_key || o->waits_for ||
           o->error_digest;
    /* clang-format on */
    /* end generated: given */
}
