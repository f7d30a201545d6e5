/* SPDX-License-Identifier: MIT */
#include "filter.h"

#include <string.h>

size_t filter_rows(struct option_row *rows, struct stint_search_options *o)
{
    const struct option_row all[FILTER_ROWS] = {
        /* begin generated: filter */
        {"status", OPTION_LIST, &o->status},
        {"kind", OPTION_LIST, &o->kind},
        {"group", OPTION_FILTER, &o->group},
        {"function", OPTION_FILTER, &o->function},
        {"id", OPTION_FILTER, &o->id},
        {"id-prefix", OPTION_FILTER, &o->id_prefix},
        {"task-name", OPTION_FILTER, &o->task_name},
        {"tag", OPTION_FILTER, &o->tag},
        {"batch", OPTION_FILTER, &o->batch},
        {"error", OPTION_FILTER, &o->error},
        {"text", OPTION_FILTER, &o->text},
        {"from", OPTION_TIME, &o->from},
        {"until", OPTION_TIME, &o->until},
        {"scheduled", OPTION_FLAG, &o->scheduled},
        {"owing", OPTION_FLAG, &o->owing},
        {"limit-key", OPTION_FILTER, &o->limit_key},
        {"waits-for", OPTION_FILTER, &o->waits_for},
        {"error-digest", OPTION_FILTER, &o->error_digest},
        /* end generated: filter */
    };
    memcpy(rows, all, sizeof all);
    return FILTER_ROWS;
}

const char *filter_find_empty(struct stint_search_options *o)
{
    struct option_row rows[FILTER_ROWS];
    for (size_t i = 0, n = filter_rows(rows, o); i < n; i++) {
        const char **value = rows[i].to;
        if (rows[i].kind != OPTION_FLAG && *value && !**value)
            return rows[i].name;
    }
    return NULL;
}

bool filter_is_given(const struct stint_search_options *o)
{
    /* begin generated: given */
    /* clang-format off */
    return o->status || o->kind || o->group || o->function || o->id ||
           o->id_prefix || o->task_name || o->tag || o->batch || o->error ||
           o->text || o->from || o->until || o->scheduled || o->owing ||
           o->limit_key || o->waits_for || o->error_digest;
    /* clang-format on */
    /* end generated: given */
}
