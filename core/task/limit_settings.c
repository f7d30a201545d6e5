/* SPDX-License-Identifier: MIT */
#include "limit_settings.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define SPAN_S_MAX (31 * 86400)

static bool count_read(const json_t *v, int64_t least, int64_t most, int64_t *n)
{
    double x = json_number_value(v);
    if (json_is_string(v) && strcmp(json_string_value(v), "none") == 0)
        *n = STINT_LIMIT_NONE;
    else if (json_is_number(v) && x >= (double)least && x <= (double)most &&
             x == (double)(int64_t)x)
        *n = (int64_t)x;
    else
        return v == NULL || json_is_null(v);
    return true;
}

static bool span_read(const json_t *v, double least, double *s)
{
    if (!json_is_number(v))
        return v == NULL || json_is_null(v);
    *s = json_number_value(v);
    return *s >= least && *s <= SPAN_S_MAX;
}

#define COUNT(name, least, most)                                               \
    {#name, &o->name, least, most,                                             \
     "must be a whole number from " #least " to " #most ", or \"none\""}

const char *limit_settings_read(const struct json_t *object,
                                struct stint_limit_options *o, const char **why)
{
    const struct {
        const char *name;
        int64_t *n, least, most;
        const char *rule;
    } counts[] = {COUNT(running, 0, 1000000), COUNT(rate, 0, 1000000000),
                  COUNT(burst, 0, 1000000000), COUNT(waiting, 0, 1000000000),
                  COUNT(weight, 1, 1000)};
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        *why = counts[i].rule;
        if (!count_read(json_object_get(object, counts[i].name),
                        counts[i].least, counts[i].most, counts[i].n))
            return counts[i].name;
    }
    *why = "must be a number of seconds > 0, at most 31 days";
    if (!span_read(json_object_get(object, "per"), 0.001, &o->per_s))
        return "per";
    *why = "must be a number of seconds >= 0, at most 31 days";
    return span_read(json_object_get(object, "hold"), 0, &o->hold_s) ? NULL
                                                                     : "hold";
}

static int64_t ms_of(double s)
{
    return s >= 0 ? (int64_t)((s < 1e9 ? s : 1e9) * 1000 + 0.5) : -1;
}

int limit_settings_write(const struct stint_limit_options *o,
                         struct limit_word words[static LIMIT_WORDS_MAX])
{
    const struct {
        const char *name;
        int64_t n;
        bool may_be_zero; /* To the scripts, 0 means no restriction. */
    } all[LIMIT_WORDS_MAX] = {
        {"running", o->running, true},    {"rate", o->rate, true},
        {"per", ms_of(o->per_s), false},  {"burst", o->burst, false},
        {"waiting", o->waiting, true},    {"weight", o->weight, false},
        {"hold", ms_of(o->hold_s), false}};
    int n = 0;
    for (int i = 0; i < LIMIT_WORDS_MAX; i++) {
        if (all[i].n < 0 && all[i].n != STINT_LIMIT_NONE)
            continue;
        struct limit_word *word = &words[n++];
        word->name = all[i].name;
        if (all[i].n == 0 && all[i].may_be_zero)
            snprintf(word->value, sizeof(word->value), "zero");
        else
            snprintf(word->value, sizeof(word->value), "%" PRId64,
                     all[i].n > 0 ? all[i].n : 0);
    }
    return n;
}
