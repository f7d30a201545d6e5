/* SPDX-License-Identifier: MIT */
#include "search_waits.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "text/json_text.h"

const char *search_waits_word(const char *waits_for)
{
    static const char *const words[] = {"LIMIT",   "PARENT",   "SIGNAL",
                                        "BREAKER", "FUNCTION", "WORKER"};
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (strcasecmp(words[i], waits_for) == 0)
            return words[i];
    return NULL;
}

const char *search_waits_of(const struct task_state *st, int64_t now_ms)
{
    if (strcmp(st->status, "QUEUED") != 0)
        return "";
    if (st->waits > 0)
        return "PARENT";
    if (st->disabled)
        return "";
    if (st->next_ms > now_ms)
        return st->awaits == AWAITS_SIGNAL ? "SIGNAL" : "";
    if (st->parked)
        return st->parked == PARKED_BY_BREAKER ? "BREAKER" : "FUNCTION";
    return st->n_limits > 0 && st->slot_ms == 0 ? "LIMIT" : "WORKER";
}

int search_names_limit(const struct stint_status *t, const char *limit)
{
    size_t i, len = strlen(limit);
    const json_t *one;
    int names = 0;
    json_t *options = json_read(t->options, strlen(t->options), 0, NULL);
    if (options == NULL)
        return errno == ENOMEM ? -1 : 0;
    json_array_foreach (json_object_get(options, "limits"), i, one) {
        const char *own = json_is_string(one) ? json_string_value(one) : "";
        names |= strncmp(own, limit, len) == 0 &&
                 (own[len] == '\0' || own[len] == '/');
    }
    json_decref(options);
    return names;
}
