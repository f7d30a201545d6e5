/* SPDX-License-Identifier: MIT */
/* A replay gets "leave", so it begins no step. Whatever it wants to store is
 * confirmed and forgotten, and each of its waits stays open. */
#include "check_replay.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "look/replay.h"
#include "task/run_frame.h"
#include "text/json_text.h"
#include "time/clock.h"

#define RUN        "check"
#define PAGE_BYTES (FRAME_BYTES_MAX / 4)
/* A replay that sends more frames than this would never end. */
#define FRAMES_MAX (20 * JOURNAL_STEPS_MAX)

struct replay {
    struct check_child *child;
    stint *s;
    const json_t *task, *steps;
    json_t *by_name;
    const char *wanted_by; /* the step that waits for its limits, or "" */
    bool has_reached_wanted;
    int64_t timeout_ms;
    struct verdict *verdict; /* Its kind is that of the first new step. */
};

static bool is(const json_t *o, const char *key, const char *word)
{
    return strcmp(check_text(o, key), word) == 0;
}

/* Copies one line, and cuts it between two characters. */
static void line_copy(char *to, size_t room, const char *text)
{
    size_t len = strlen(text) < room ? strlen(text) : room - 1;
    while (len > 0 && (text[len] & 0xc0) == 0x80)
        len--;
    memcpy(to, text, len);
    to[len] = '\0';
    text_unwrap(to);
}

/* ---- Answering the frames "step" ------------------------------------------ */

static json_t *page_make(const json_t *steps, const char *from)
{
    json_t *page = json_array();
    size_t i = strtoul(from, NULL, 10), bytes = 0;
    for (; i < json_array_size(steps) && bytes < PAGE_BYTES; i++) {
        json_array_append(page, json_array_get(steps, i));
        bytes += json_dumpb(json_array_get(steps, i), NULL, 0, JSON_COMPACT);
    }
    return json_pack("{s:o, s:o*}", "steps", page, "next",
                     i < json_array_size(steps) ? json_sprintf("%zu", i)
                                                : NULL);
}

static json_t *value_load(const struct replay *r, const char *name)
{
    struct stint_err err = {0};
    char *text =
        stint_private_step_value(r->s, check_text(r->task, "group_name"),
                                 check_text(r->task, "id"), name, &err);
    json_t *value =
        text != NULL ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
    free(text);
    return value != NULL ? json_pack("{s:o}", "result", value)
                         : json_pack("{s:s, s:o}", "code", "REDIS", "error",
                                     json_of_text(err.text));
}

static void new_step_note(struct replay *r, enum verdict_kind kind,
                          const char *name)
{
    if (r->verdict->kind != VERDICT_GOES_ON)
        return;
    r->verdict->kind = kind;
    line_copy(r->verdict->step, sizeof(r->verdict->step), name);
}

/* Returns true if a new wait with this detail would end at once. */
static bool is_over(const char *detail)
{
    char *end;
    long long ms = strtoll(detail, &end, 10);
    return end != detail && ms <= (*detail == '+' ? 0 : clock_wall_ms());
}

/* Returns what Redis would say of a step that it does not have. */
static json_t *new_step_make(struct replay *r, const json_t *frame)
{
    const char *op = check_text(frame, "op"), *name = check_text(frame, "name");
    bool is_wait = is(frame, "op", "sleep") || is(frame, "op", "signal");
    bool waits = is_wait && !is_over(check_text(frame, "detail"));
    json_int_t now_ms = clock_wall_ms();
    if (waits)
        new_step_note(r, VERDICT_WAITS, name);
    return json_pack("{s:s, s:I, s:s, s:s, s:i, s:I, s:I, s:i}", "name", name,
                     "index", (json_int_t)json_array_size(r->steps), "kind",
                     is_wait || is(frame, "op", "part") ? op : "step", "status",
                     waits ? "WAITING" : "COMPLETED", "attempts", 1, "start",
                     now_ms, "stop", waits ? 0 : now_ms, "until", 0);
}

static int step_answer(struct replay *r, const json_t *frame)
{
    const char *name = check_text(frame, "name");
    json_t *stored = json_object_get(r->by_name, name);
    r->has_reached_wanted |= *name != '\0' && strcmp(name, r->wanted_by) == 0;
    if (is(frame, "op", "would_begin") && stored == NULL)
        new_step_note(r, VERDICT_RUNS_STEP, name);
    if (is(frame, "op", "would_begin") || is(frame, "op", "abandon"))
        return 0;
    json_t *answer = is(frame, "op", "load")
                         ? page_make(r->steps, check_text(frame, "detail"))
                     : is(frame, "op", "value") ? value_load(r, name)
                     : json_is_true(json_object_get(frame, "brief"))
                         ? json_pack("{s:b}", "stored", 1)
                         : json_pack("{s:o}", "step",
                                     stored != NULL ? json_incref(stored)
                                                    : new_step_make(r, frame));
    json_t *head =
        json_pack("{s:s, s:s, s:I}", "type", "stepped", "run", RUN, "n",
                  (json_int_t)json_number_value(json_object_get(frame, "n")));
    json_object_update(head, answer);
    json_decref(answer);
    return check_child_send(r->child, head);
}

/* ---- One run ---------------------------------------------------------------- */

static int run_send(const struct replay *r)
{
    struct buf frame;
    buf_init(&frame, LARGE_FRAME_BYTES_MAX);
    char *task = json_write(r->task, JSON_COMPACT);
    bool has_failed =
        task == NULL ||
        run_frame_begin(&frame, RUN, r->timeout_ms,
                        clock_wall_ms() + r->timeout_ms) < 0 ||
        buf_add_str(&frame, task) < 0 ||
        run_frame_end(&frame, (struct run_frame){.must_leave = true}) < 0 ||
        check_child_send_text(r->child, frame.data, frame.len) < 0;
    free(task);
    buf_close(&frame);
    return has_failed ? -1 : 0;
}

/* Returns the frame that ends the run, or NULL. */
static json_t *run_serve(struct replay *r)
{
    int n_saved = 0, rc = 0;
    for (int n = 0; rc == 0 && n < FRAMES_MAX; n++) {
        json_t *frame =
            check_child_read(r->child, clock_mono_ms() + r->timeout_ms);
        if (frame == NULL || is(frame, "type", "done") ||
            is(frame, "type", "failed") || is(frame, "type", "again"))
            return frame;
        if (is(frame, "type", "step"))
            rc = step_answer(r, frame);
        else if (is(frame, "type", "save"))
            rc = check_child_send(r->child,
                                  json_pack("{s:s, s:s, s:i}", "type", "saved",
                                            "run", RUN, "n", ++n_saved));
        json_decref(frame);
    }
    return NULL;
}

/* Returns true if the run has failed, and then sets the verdict. The error of an
 * encrypted task may quote its arguments, so only its class is shown. */
static bool failure_note(struct replay *r, const json_t *last,
                         enum verdict_kind kind)
{
    const char *error = check_text(last, "error");
    if (last == NULL) {
        error = r->child->is_late ? "it takes longer than its timeout"
                                  : "its process ends, or never pauses";
        check_child_stop(r->child, true);
    } else if (!is(last, "type", "failed")) {
        return false;
    } else if (json_object_get(r->task, "encrypted") != NULL) {
        error = check_text(last, "error_class");
    }
    *r->verdict = (struct verdict){.kind = kind};
    line_copy(r->verdict->error, sizeof(r->verdict->error), error);
    return true;
}

static struct replay replay_begin(struct check_child *c, const json_t *task,
                                  struct verdict *v)
{
    const json_t *settings = json_object_get(
        json_object_get(c->hello, "settings"), check_text(task, "function"));
    double own_s = json_number_value(json_object_get(task, "timeout"));
    double most_s = json_number_value(json_object_get(settings, "timeout"));
    most_s = own_s > most_s ? own_s : most_s;
    *v = (struct verdict){0};
    return (struct replay){.wanted_by = "",
                           .child = c,
                           .task = task,
                           .verdict = v,
                           .timeout_ms = most_s > 0 && most_s < 600
                                             ? (int64_t)(most_s * 1000)
                                             : 600000};
}

void check_arguments(struct check_child *c, json_t *task, struct verdict *v)
{
    struct replay r = replay_begin(c, task, v);
    int rc = check_child_send(c, json_pack("{s:s, s:s, s:O}", "type", "check",
                                           "run", RUN, "task", task));
    json_t *last = rc == 0 ? run_serve(&r) : NULL;
    failure_note(&r, last, VERDICT_ARGUMENTS);
    json_decref(last);
}

/* Returns the name of the step at which the workflow waits, or that it retries.
 * Returns "" if its last run was cut off between two steps. */
static const char *place_of(const json_t *workflow)
{
    const json_t *steps = json_object_get(workflow, "steps");
    const char *index = check_text(workflow, "waits_at");
    if (*index != '\0')
        return check_text(json_array_get(steps, strtoul(index, NULL, 10)),
                          "name");
    for (size_t i = 0; i < json_array_size(steps); i++)
        if (is(json_array_get(steps, i), "status", "RETRYING"))
            return check_text(json_array_get(steps, i), "name");
    return "";
}

void check_replay(struct check_child *c, stint *s, json_t *workflow,
                  struct verdict *v)
{
    json_t *task = json_object_get(workflow, "task");
    struct replay r = replay_begin(c, task, v);
    r.steps = json_object_get(workflow, "steps");
    r.wanted_by = check_text(workflow, "wanted_by");
    r.s = s;
    r.by_name = json_object();
    for (size_t i = 0; i < json_array_size(r.steps); i++) {
        json_t *step = json_array_get(r.steps, i);
        json_object_set(r.by_name, check_text(step, "name"), step);
    }
    json_t *last = run_send(&r) == 0 ? run_serve(&r) : NULL;
    /* Steps that wait for their limits are not stored, and the record names only
     * the first. It encodes a name that is not plain. */
    const char *place = *r.wanted_by == '\0' ? place_of(workflow)
                        : r.has_reached_wanted || strchr(r.wanted_by, '%')
                            ? ""
                            : r.wanted_by;
    if (!failure_note(&r, last, VERDICT_FAILS)) {
        /* Without a place, a new step may be the next one or an earlier one. */
        if (*place == '\0' && *r.wanted_by == '\0' &&
            v->kind != VERDICT_GOES_ON)
            *v = (struct verdict){.kind = VERDICT_UNCHECKED};
        else if (*place == '\0')
            *v = (struct verdict){0};
        else if (is(last, "type", "done") ||
                 json_object_get(last, "start_over"))
            *v = (struct verdict){.kind = VERDICT_ENDS};
        if (v->kind > VERDICT_UNCHECKED)
            line_copy(v->stands_at, sizeof(v->stands_at), place);
    }
    json_decref(last);
    json_decref(r.by_name);
}
