/* SPDX-License-Identifier: MIT */
#include "check_journal.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define MARKER "patched:"

static json_int_t number_of(const json_t *step, const char *key)
{
    return json_integer_value(json_object_get(step, key));
}

static bool starts_with(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

/* Returns false for what a package stores for its own use. */
static bool is_users(const json_t *step)
{
    const char *name = check_text(step, "name");
    return step != NULL && !check_is(step, "kind", "part") &&
           !starts_with(name, MARKER) &&
           !starts_with(name, "cancelled by asyncio#");
}

static bool is_open(const json_t *step)
{
    return is_users(step) && !check_is(step, "status", "COMPLETED") &&
           !check_is(step, "status", "FAILED");
}

static bool has_ended_after(const json_t *a, const json_t *b)
{
    json_int_t later_ms = number_of(a, "stop") - number_of(b, "stop");
    return later_ms != 0 ? later_ms > 0
                         : number_of(a, "index") > number_of(b, "index");
}

static json_t *last_find(const json_t *steps)
{
    json_t *last = NULL;
    for (size_t i = 0; i < json_array_size(steps); i++) {
        json_t *step = json_array_get(steps, i);
        if (is_users(step) && check_is(step, "status", "COMPLETED") &&
            (last == NULL || has_ended_after(step, last)))
            last = step;
    }
    return last;
}

/* Returns the first open step behind `last`. An earlier one may have lost a
 * race, or have been removed by an earlier deployment. A run.step gets its
 * index when it ends, and a wait when it begins. */
static json_t *open_find(const json_t *steps, const json_t *last)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        json_t *step = json_array_get(steps, i);
        if (is_open(step) &&
            (check_is(last, "kind", "step")
                 ? number_of(step, "index") > number_of(last, "index")
                 : number_of(step, "start") >= number_of(last, "stop")))
            return step;
    }
    return NULL;
}

/* Returns the step that waits for its limits. Redis has not stored it, so this
 * adds it. The packages then let the other branches go on until they reach it. */
static json_t *wanted_add(struct check_journal *j, const char *name)
{
    if (json_object_get(j->by_name, name) == NULL) {
        json_t *step = json_pack(
            "{s:s, s:I, s:s, s:s, s:i, s:i, s:i, s:i}", "name", name, "index",
            (json_int_t)json_array_size(j->steps), "kind", "step", "status",
            "RETRYING", "attempts", 0, "start", 0, "stop", 0, "until", 0);
        json_object_set(j->by_name, name, step);
        json_array_append_new(j->steps, step);
    }
    return json_object_get(j->by_name, name);
}

/* Returns the open step at which the workflow stands, or NULL. */
static json_t *standing_find(struct check_journal *j, const json_t *workflow,
                             const json_t *last)
{
    const char *wanted = check_text(workflow, "wanted_by");
    const char *index = check_text(workflow, "waits_at");
    json_t *step = NULL;
    if (check_has_failed(workflow))
        return NULL;
    if (check_is(workflow, "status", "QUEUED") && *wanted != '\0')
        step = wanted_add(j, wanted);
    else if (check_is(workflow, "status", "QUEUED") && *index != '\0')
        step = json_array_get(j->steps, strtoul(index, NULL, 10));
    return is_open(step) ? step : open_find(j->steps, last);
}

static void step_reopen(json_t *step)
{
    static const char *const outcome[] = {"result", "large_result",
                                          "signal_name", "outlasted"};
    for (size_t i = 0; i < sizeof(outcome) / sizeof(*outcome); i++)
        json_object_del(step, outcome[i]);
    json_put(
        step, "status",
        json_of_text(check_is(step, "kind", "step") ? "RETRYING" : "WAITING"));
    json_put(step, "stop", json_integer(0));
    json_put(step, "until", json_integer(0));
}

/* Also opens the steps that have failed after `last`. Otherwise a replay that
 * misses `last` would run the code that handles their failures. */
static void last_reopen(struct check_journal *j, json_t *last)
{
    for (size_t i = 0; i < json_array_size(j->steps); i++) {
        json_t *step = json_array_get(j->steps, i);
        if (check_is(step, "status", "FAILED") && has_ended_after(step, last)) {
            step_reopen(step);
            json_object_del(j->unmet, check_text(step, "name"));
        }
    }
    step_reopen(last);
}

static void marker_note(struct check_journal *j, json_t *step)
{
    const char *name = check_text(step, "name"), *suffix = strrchr(name, '#');
    if (suffix != nullptr && strcmp(suffix, "#void") == 0)
        json_object_deln(j->unasked, name, (size_t)(suffix - name));
    else if (starts_with(name, MARKER))
        json_object_set(j->unasked, name, step);
}

void check_journal_init(struct check_journal *j, json_t *workflow)
{
    *j = (struct check_journal){.steps = json_object_get(workflow, "steps"),
                                .by_name = json_new_object(),
                                .unmet = json_new_object(),
                                .unasked = json_new_object()};
    for (size_t i = 0; i < json_array_size(j->steps); i++) {
        json_t *step = json_array_get(j->steps, i);
        json_object_set(j->by_name, check_text(step, "name"), step);
        marker_note(j, step);
        if (is_users(step) && !is_open(step))
            json_object_set(j->unmet, check_text(step, "name"), step);
    }
    json_t *last = last_find(j->steps);
    json_t *standing = standing_find(j, workflow, last);
    j->is_reopened = standing == NULL && last != NULL;
    if (j->is_reopened)
        last_reopen(j, last);
    j->last = check_text(last, "name");
    j->goal = standing != NULL ? check_text(standing, "name") : j->last;
}

void check_journal_close(struct check_journal *j)
{
    json_decref(j->by_name);
    json_decref(j->unmet);
    json_decref(j->unasked);
}

void check_journal_meet(struct check_journal *j, const char *name)
{
    if (json_object_get(j->by_name, name) == nullptr) {
        j->has_new_patch |= starts_with(name, MARKER);
        return;
    }
    j->has_met_goal |= strcmp(name, j->goal) == 0;
    json_object_del(j->unmet, name);
    json_object_del(j->unasked, name);
}

bool check_journal_misses_work(const struct check_journal *j, const char *name)
{
    const json_t *step = json_object_get(j->unmet, name);
    return check_is(step, "kind", "step") || check_is(step, "kind", "call");
}

size_t check_journal_missed_work(const struct check_journal *j)
{
    const char *name;
    json_t *step;
    size_t n = 0;
    json_object_foreach (j->unmet, name, step)
        n += check_journal_misses_work(j, name);
    return n;
}

static bool is_met(const struct check_journal *j, const json_t *step)
{
    const char *name = check_text(step, "name");
    return is_users(step) && (strcmp(name, j->goal) == 0
                                  ? j->has_met_goal
                                  : json_object_get(j->unmet, name) == nullptr);
}

bool check_journal_skips_patch(const struct check_journal *j)
{
    const json_t *last = json_object_get(j->by_name, j->last);
    for (json_int_t i = number_of(last, "index"); i >= 0; i--) {
        const json_t *step = json_array_get(j->steps, (size_t)i);
        if (is_met(j, step))
            return false;
        if (json_object_get(j->unasked, check_text(step, "name")) != nullptr)
            return true;
    }
    return false;
}

bool check_journal_is_at_patch(const struct check_journal *j)
{
    const char *name;
    json_t *marker;
    json_object_foreach (j->unasked, name, marker)
        if (is_met(j,
                   json_object_get(j->by_name, check_text(marker, "before"))))
            return true;
    return j->has_new_patch;
}

bool check_has_failed(const json_t *found)
{
    return check_is(found, "status", "FAILED") ||
           check_is(found, "status", "TIMEOUT");
}
