/* SPDX-License-Identifier: MIT */
/* A replay gets "leave", so it begins no step. Whatever it wants to store is
 * confirmed and forgotten, and each of its waits stays open. */
#include "check_replay.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "check_journal.h"
#include "look/replay.h"
#include "task/run_frame.h"
#include "text/json_text.h"
#include "time/clock.h"

#define RUN        "check"
#define PAGE_BYTES (FRAME_BYTES_MAX / 4)
/* A replay that sends more frames than this would never end. */
#define FRAMES_MAX (20 * JOURNAL_STEPS_MAX)
#define LEFT_MAX   3 /* how many steps that are left behind a note names */

struct replay {
    struct check_child *child;
    stint *s;
    const json_t *task;
    struct check_journal journal;
    bool may_skip; /* The function may skip steps because of its saved state. */
    bool lacks_session; /* The value that its task has loaded is not known. */
    int64_t timeout_ms;
    struct verdict *verdict; /* Its kind is that of the first new step. */
};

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

/* Loads the value of a session, or else the large value of a step. */
static json_t *value_load(struct replay *r, const char *name, bool is_session)
{
    struct stint_err err = {0};
    auto load =
        is_session ? stint_private_replay_session : stint_private_step_value;
    char *text = load(r->s, check_text(r->task, "group_name"),
                      check_text(r->task, "id"), name, &err);
    if (is_session && text == nullptr && err.code != STINT_INVALID)
        r->lacks_session = true;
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
    bool is_wait =
        check_is(frame, "op", "sleep") || check_is(frame, "op", "signal");
    bool waits = is_wait && !is_over(check_text(frame, "detail"));
    json_int_t now_ms = clock_wall_ms();
    if (waits)
        new_step_note(r, VERDICT_WAITS, name);
    return json_pack("{s:s, s:I, s:s, s:s, s:i, s:I, s:I, s:i}", "name", name,
                     "index", (json_int_t)json_array_size(r->journal.steps),
                     "kind",
                     is_wait || check_is(frame, "op", "part") ? op : "step",
                     "status", waits ? "WAITING" : "COMPLETED", "attempts", 1,
                     "start", now_ms, "stop", waits ? 0 : now_ms, "until", 0);
}

/* Takes over `answer`. */
static int answer_send(const struct replay *r, const json_t *frame,
                       json_t *answer)
{
    json_t *head =
        json_pack("{s:s, s:s, s:I}", "type", "stepped", "run", RUN, "n",
                  (json_int_t)json_number_value(json_object_get(frame, "n")));
    json_object_update(head, answer);
    json_decref(answer);
    return check_child_send(r->child, head);
}

static int step_answer(struct replay *r, const json_t *frame)
{
    const char *name = check_text(frame, "name");
    if (check_is(frame, "op", "session"))
        return answer_send(r, frame, value_load(r, name, true));
    json_t *stored = json_object_get(r->journal.by_name, name);
    if (stored != NULL || check_is(frame, "op", "complete"))
        check_journal_meet(&r->journal, name);
    if (json_is_boolean(json_object_get(frame, "has_read_state")))
        r->may_skip = json_object_get(r->task, "step") != NULL &&
                      json_is_true(json_object_get(frame, "has_read_state"));
    if (check_is(frame, "op", "would_begin") && stored == NULL)
        new_step_note(r, VERDICT_RUNS_STEP, name);
    if (check_is(frame, "op", "would_begin") ||
        check_is(frame, "op", "came_to") || check_is(frame, "op", "abandon"))
        return 0;
    json_t *answer =
        check_is(frame, "op", "load")
            ? page_make(r->journal.steps, check_text(frame, "detail"))
        : check_is(frame, "op", "value") ? value_load(r, name, false)
        : json_is_true(json_object_get(frame, "brief"))
            ? json_pack("{s:b}", "stored", 1)
            : json_pack("{s:o}", "step",
                        stored != NULL ? json_incref(stored)
                                       : new_step_make(r, frame));
    return answer_send(r, frame, answer);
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
        run_frame_end(&frame, (struct run_frame){.must_leave = true,
                                                 .has_sessions = true}) < 0 ||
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
        if (frame == NULL || check_is(frame, "type", "done") ||
            check_is(frame, "type", "failed") ||
            check_is(frame, "type", "again"))
            return frame;
        if (check_is(frame, "type", "step"))
            rc = step_answer(r, frame);
        else if (check_is(frame, "type", "save"))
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
    } else if (!check_is(last, "type", "failed")) {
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
    return (struct replay){.child = c,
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

/* ---- The verdict of a replay ------------------------------------------------- */

/* Returns true if the run has ended to wait for code with a patch. */
static bool patch_note(const struct replay *r, const json_t *last)
{
    const json_t *index = json_object_get(last, "patch");
    if (!json_is_integer(index))
        return false;
    const json_t *marker =
        json_array_get(r->journal.steps, (size_t)json_integer_value(index));
    *r->verdict = (struct verdict){.kind = VERDICT_LACKS_PATCH};
    line_copy(r->verdict->step, sizeof(r->verdict->step),
              check_text(marker, "name"));
    return true;
}

static void left_note(const struct check_journal *j, struct verdict *v)
{
    size_t n = 0, len = 0, all = json_object_size(j->unmet);
    const char *name;
    json_t *step;
    json_object_foreach (j->unmet, name, step) {
        if (n == LEFT_MAX || len + strlen(name) + 32 > sizeof(v->left))
            break;
        len += (size_t)snprintf(v->left + len, sizeof(v->left) - len, "%s`%s`",
                                n > 0 ? ", " : "", name);
        n++;
    }
    if (n < all)
        snprintf(v->left + len, sizeof(v->left) - len, " and %zu more",
                 all - n);
}

/* Returns the verdict of a replay that has not failed. The verdict has the kind
 * of its first new step so far. */
static enum verdict_kind kind_judge(const struct replay *r, bool is_at_rest)
{
    const struct check_journal *j = &r->journal;
    enum verdict_kind of_new_step = r->verdict->kind;
    if (r->verdict->has_run_to_end && (!j->has_met_goal || is_at_rest))
        return VERDICT_ENDS;
    /* Another branch than that of the goal may rightly come to a new step. But
     * beside a wait, each branch has gone as far as it could. */
    if (of_new_step != VERDICT_GOES_ON &&
        (!j->has_met_goal || (is_at_rest && check_journal_missed_work(j) > 0)))
        return of_new_step;
    /* Code without a patch rightly skips the steps that the patch has added. */
    if (of_new_step == VERDICT_GOES_ON && j->has_met_goal &&
        check_journal_skips_patch(j))
        return VERDICT_GOES_ON;
    return check_journal_misses_work(j, j->last) ? VERDICT_LEAVES_LAST
                                                 : VERDICT_GOES_ON;
}

static void end_judge(struct replay *r, const json_t *last, bool is_at_rest)
{
    const struct check_journal *j = &r->journal;
    struct verdict *v = r->verdict;
    v->has_run_to_end = check_is(last, "type", "done") ||
                        json_object_get(last, "start_over") != NULL;
    enum verdict_kind kind = kind_judge(r, is_at_rest);
    if (r->may_skip && (j->is_reopened || kind == VERDICT_LEAVES_LAST) &&
        kind != VERDICT_GOES_ON)
        kind = j->is_reopened ? VERDICT_UNCHECKED : VERDICT_GOES_ON;
    if (kind <= VERDICT_UNCHECKED) {
        *v = (struct verdict){.kind = kind};
        if (kind == VERDICT_GOES_ON && j->has_met_goal && !r->may_skip)
            left_note(j, v);
        return;
    }
    if (kind != v->kind)
        v->step[0] = '\0';
    v->kind = kind;
    if (!j->is_reopened && kind != VERDICT_LEAVES_LAST)
        line_copy(v->stands_at, sizeof(v->stands_at), j->goal);
    bool misses_only_last =
        check_journal_misses_work(j, j->last) &&
        (kind == VERDICT_LEAVES_LAST || check_journal_missed_work(j) == 1);
    v->is_at_patch = v->step[0] != '\0' && check_journal_is_at_patch(j);
    v->is_like_rename = misses_only_last && !v->is_at_patch;
    if (j->is_reopened || misses_only_last)
        line_copy(v->misses, sizeof(v->misses), j->last);
}

/* Returns true if a failure of the run is not its verdict. A new step on the way
 * to the goal says more, and a stored step beside the goal may have failed for
 * good, whatever the code is. */
static bool fails_beside(const struct replay *r, const json_t *last)
{
    return r->journal.is_reopened && last != NULL &&
           (r->journal.has_met_goal
                ? json_is_true(json_object_get(last, "gives_up"))
                : r->verdict->kind != VERDICT_GOES_ON);
}

void check_replay(struct check_child *c, stint *s, json_t *workflow,
                  struct verdict *v)
{
    struct replay r = replay_begin(c, json_object_get(workflow, "task"), v);
    r.s = s;
    r.may_skip = json_object_get(r.task, "step") != NULL;
    check_journal_init(&r.journal, workflow);
    bool tells_steps = json_is_true(json_object_get(c->hello, "came_to"));
    if (!tells_steps)
        json_object_clear(r.journal.unmet);
    if (r.journal.is_reopened && !tells_steps) {
        v->kind = VERDICT_UNCHECKED;
    } else if (*r.journal.goal != '\0') {
        json_t *last = run_send(&r) == 0 ? run_serve(&r) : NULL;
        bool is_at_rest =
            check_is(workflow, "status", "QUEUED") &&
            check_is(json_object_get(r.journal.by_name, r.journal.goal),
                     "status", "WAITING") &&
            !r.journal.is_reopened;
        if (!patch_note(&r, last) &&
            (fails_beside(&r, last) || !failure_note(&r, last, VERDICT_FAILS)))
            end_judge(&r, last, is_at_rest);
        if (r.lacks_session)
            *v = (struct verdict){.kind = VERDICT_UNCHECKED};
        json_decref(last);
    }
    check_journal_close(&r.journal);
}
