/* SPDX-License-Identifier: MIT */
#include "step_rules.h"

#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "names/key_text.h"
#include "text/buf.h"

/* A step may spend at each limit by its name, and by its key. */
#define NUMBERS_MAX (2 * (size_t)TASK_LIMITS_MAX)

static int rule_add(struct buf *to, const char *kind, const char *limit)
{
    char stored[KEY_STORED_CAP];
    if (limit == NULL || !key_limit_is_valid(limit, strlen(limit)))
        return -1;
    return buf_printf(to, "%s%s=%s", to->len > 0 ? " " : "", kind,
                      key_limit_encode(stored, limit));
}

static int limits_add(struct buf *to, const json_t *list)
{
    size_t n = json_array_size(list);
    for (size_t i = 0; i < n; i++)
        if (rule_add(to, "limit", json_string_value(json_array_get(list, i))))
            return -1;
    return n > 0 && n <= TASK_LIMITS_MAX ? 0 : -1;
}

/* `numbers` may be NULL. */
static int numbers_add(struct buf *to, const char *kind, json_t *numbers)
{
    const char *limit;
    json_t *n;
    if (numbers == NULL)
        return 0;
    if (!json_is_object(numbers) || json_object_size(numbers) > NUMBERS_MAX)
        return -1;
    json_object_foreach (numbers, limit, n)
        if (!json_is_integer(n) || json_integer_value(n) < 0 ||
            rule_add(to, kind, limit) ||
            buf_printf(to, ":%" JSON_INTEGER_FORMAT, json_integer_value(n)))
            return -1;
    return 0;
}

char *step_rules_read(const char *json, int is_take, struct stint_err *err)
{
    json_t *frame = json_loads(json, 0, NULL);
    struct buf all;
    buf_init(&all, 2 * NUMBERS_MAX * (KEY_STORED_CAP + 32));
    check(buf_add(&all, "", 0) == 0);
    int is_wrong =
        is_take ? limits_add(&all, json_object_get(frame, "limits")) ||
                      numbers_add(&all, "cost", json_object_get(frame, "costs"))
                : numbers_add(&all, "spent", json_object_get(frame, "spent")) ||
                      numbers_add(&all, "hold", json_object_get(frame, "hold"));
    json_decref(frame);
    char *rules = is_wrong ? NULL : buf_take(&all);
    buf_close(&all);
    if (is_wrong)
        err_set(err, STINT_INVALID,
                "step: limits must be a list of 1 to %d limits, and costs, "
                "spent and hold must map limits to whole numbers",
                TASK_LIMITS_MAX);
    return rules;
}
