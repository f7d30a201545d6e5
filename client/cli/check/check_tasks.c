/* SPDX-License-Identifier: MIT */
/* A search lists the tasks first, so that a sample can be drawn from those of
 * each function. Each task is read again when its turn comes. */
#include "check_tasks.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "check_report.h"
#include "look/replay.h"
#include "text/json_text.h"
#include "time/clock.h"

struct listing {
    struct check *check;
    json_t *refs;   /* function -> a list of GROUP/ID */
    json_t *counts; /* function -> how many tasks it has */
    size_t n_listed, n_drawn;
    uint64_t random;
    struct progress bar;
};

static bool is_ignored(const struct check *c, const char *function,
                       const char *ref)
{
    for (size_t i = 0; i < c->ignored.n; i++) {
        const char *word = c->ignored.at[i];
        if (strcmp(word, function) == 0 || strcmp(word, ref) == 0 ||
            strcmp(word, strchr(ref, '/') + 1) == 0)
            return true;
    }
    return false;
}

/* Returns the process that has the function, or NULL. */
static struct check_child *child_of(struct check *c, const char *function)
{
    const json_t *index = json_object_get(c->functions, function);
    return json_is_integer(index) ? &c->children[json_integer_value(index)]
                                  : NULL;
}

/* ---- Listing ------------------------------------------------------------- */

/* A stint_list_fn. In a sample, each task of a function has the same chance. */
static int task_list(const struct stint_status *t, void *arg)
{
    struct listing *l = arg;
    json_t *ref = json_sprintf("%s/%s", t->group_name, t->id);
    if (ref == NULL ||
        is_ignored(l->check, t->function, json_string_value(ref))) {
        json_decref(ref);
        return 0;
    }
    if (json_object_get(l->refs, t->function) == NULL)
        json_put(l->refs, t->function, json_array());
    json_t *refs = json_object_get(l->refs, t->function);
    json_int_t n =
        json_integer_value(json_object_get(l->counts, t->function)) + 1;
    json_put(l->counts, t->function, json_integer(n));
    l->n_listed++;
    if (l->check->sample == 0 || json_array_size(refs) < l->check->sample) {
        json_array_append_new(refs, ref);
        l->n_drawn++;
        return 0;
    }
    l->random = l->random * 6364136223846793005u + 1442695040888963407u;
    /* This drops the task if the index is beyond the sample. */
    json_array_set_new(refs, (size_t)((l->random >> 24) % (uint64_t)n), ref);
    return 0;
}

static int group_list(struct listing *l, const char *group, const char *status,
                      struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char *cursor = NULL, note[64];
    int rc;
    o.group = group;
    o.status = status;
    o.limit = 1000;
    do {
        char *last = cursor;
        o.cursor = last;
        cursor = NULL;
        rc = stint_search(l->check->s, &o, task_list, l, &cursor, NULL, err);
        free(last);
        snprintf(note, sizeof(note), "listing tasks: %zu", l->n_listed);
        progress_note(&l->bar, note);
    } while (rc == 0 && cursor != NULL);
    free(cursor);
    return rc;
}

/* ---- Checking ------------------------------------------------------------ */

/* Returns true if the code synchronizes the schedule, and so replaces or removes
 * it. A run that is under way goes on with the stored declaration. */
static bool is_replaced(const struct check *c, const json_t *found)
{
    if (json_is_true(json_object_get(found, "has_steps")))
        return false;
    for (size_t i = 0; i < c->n_children; i++)
        if (json_object_get(json_object_get(c->children[i].hello, "check"),
                            check_text(found, "owner")) != NULL)
            return true;
    return false;
}

/* Gives a task the results of those that it depends on. */
static void parents_add(const struct check *c, json_t *task)
{
    const json_t *names = json_object_get(task, "depends_on");
    json_t *parents = json_new_object();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        const char *group = check_text(task, "group_name");
        struct stint_status *t =
            name == NULL
                ? NULL
                : stint_task_status(c->s, strchr(name, '/') ? NULL : group,
                                    name, STINT_WITH_OUTPUT, NULL);
        const char *result =
            t != NULL && t->result != NULL ? t->result : "null";
        if (t != NULL)
            json_put(parents, name,
                     json_pack("{s:s, s:o?}", "status", t->status, "result",
                               json_read(result, strlen(result),
                                         JSON_DECODE_ANY, NULL)));
        stint_status_free(t);
    }
    if (json_array_size(names) > 0)
        json_object_set(task, "parents", parents);
    json_decref(parents);
}

static bool has_ended(const char *status)
{
    return strcmp(status, "QUEUED") != 0 && strcmp(status, "ASSIGNED") != 0 &&
           strcmp(status, "RUNNING") != 0;
}

/* Returns -1 if the process of the function cannot be started again. */
static int task_judge(struct check *c, const char *function, json_t *found,
                      bool *may_replay, struct verdict *v)
{
    struct check_child *child = child_of(c, function);
    json_t *task = json_object_get(found, "task");
    bool is_ending = json_object_get(found, "ending") != NULL;
    bool is_paused =
        json_array_size(json_object_get(found, "steps")) > 0 && !is_ending;
    if (json_object_get(c->functions, function) == NULL) {
        v->kind = VERDICT_NO_FUNCTION;
    } else if (child == NULL || (is_paused && !*may_replay)) {
        v->kind = VERDICT_UNCHECKED;
    } else if (json_object_get(found, "locked") != NULL) {
        v->kind = VERDICT_LOCKED;
        snprintf(v->error, sizeof(v->error), "%s", check_text(found, "locked"));
    } else if (check_child_start(child) < 0) {
        return -1;
    } else if (!is_ending) { /* Otherwise its function never runs again. */
        check_arguments(child, task, v);
        if (v->kind == VERDICT_GOES_ON && is_paused) {
            parents_add(c, task);
            check_replay(child, c->s, found, v);
            /* The code behind its last step has run, or has cost a process. */
            *may_replay = v->kind != VERDICT_ENDS && child->pid != 0;
        } else if (v->kind == VERDICT_GOES_ON &&
                   json_is_true(json_object_get(found, "has_steps"))) {
            v->kind =
                VERDICT_UNCHECKED; /* A worker is running this workflow. */
        }
    }
    return 0;
}

/* Reports the undos that a workflow owes, and that the code could not run. */
static int undos_check(struct check *c, const json_t *found, const char *ref)
{
    const json_t *steps = json_object_get(found, "steps");
    for (size_t i = 0; i < json_array_size(steps); i++) {
        json_t *undo = json_array_get(steps, i);
        const char *suffix = strrchr(check_text(undo, "name"), '#');
        const char *function = check_text(undo, "function");
        struct verdict v = {.kind = VERDICT_NO_FUNCTION};
        if (suffix == NULL || strcmp(suffix, "#owed") != 0 ||
            is_ignored(c, function, ref))
            continue;
        struct check_child *child = child_of(c, function);
        if (child != NULL) {
            if (check_child_start(child) < 0)
                return -1;
            if (json_object_get(json_object_get(found, "task"), "encrypted"))
                json_put(undo, "encrypted", json_true());
            check_arguments(child, undo, &v);
        }
        if (v.kind != VERDICT_GOES_ON)
            check_report_add(c->report, function, ref, 1, &v);
    }
    return 0;
}

static int task_check(struct check *c, const char *function, const char *ref,
                      bool *may_replay)
{
    struct stint_err err = {0};
    struct verdict v = {0};
    size_t len = strcspn(ref, "/");
    char *group = text_copy(ref, len);
    char *text = stint_private_replay(c->s, group, ref + len + 1, &err);
    free(group);
    if (text == NULL)
        return err.code == STINT_NOT_FOUND ? EXIT_DONE : error_print(&err);
    json_t *found = json_read(text, strlen(text), 0, NULL);
    free(text);
    int rc = 0;
    if (found == NULL) {
        message("cannot read the task %s", ref);
        rc = -1;
    } else if (!has_ended(check_text(found, "status")) &&
               !is_replaced(c, found)) {
        rc = task_judge(c, function, found, may_replay, &v);
        check_report_add(c->report, function, ref, 1, &v);
        if (rc == 0 && child_of(c, function) != NULL)
            rc = undos_check(c, found, ref);
    }
    json_decref(found);
    return rc < 0 ? EXIT_FAILED : EXIT_DONE;
}

/* Tries the arguments of the schedules that the code would synchronize. Their
 * functions may be those of another service. */
static int declared_check(struct check *c, json_t *owners)
{
    const char *owner;
    json_t *schedules;
    json_object_foreach (owners, owner, schedules)
        for (size_t i = 0; i < json_array_size(schedules); i++) {
            json_t *task = json_array_get(schedules, i);
            const char *function = check_text(task, "function");
            struct check_child *child = child_of(c, function);
            struct verdict v;
            char ref[STINT_NAME_LEN + STINT_ID_LEN + 2];
            snprintf(ref, sizeof(ref), "%.*s/%.*s", STINT_NAME_LEN,
                     check_text(task, "group_name"), STINT_ID_LEN,
                     check_text(task, "id"));
            if (child == NULL || is_ignored(c, function, ref))
                continue;
            if (check_child_start(child) < 0)
                return EXIT_FAILED;
            /* Another package than the function's may have declared it. */
            if (!json_is_array(json_object_get(task, "args")))
                json_put(task, "args", json_array());
            if (!json_is_object(json_object_get(task, "vars")))
                json_put(task, "vars", json_new_object());
            check_arguments(child, task, &v);
            check_report_add(c->report, function, ref, 1, &v);
        }
    return EXIT_DONE;
}

static int listed_check(struct listing *l)
{
    const char *function;
    json_t *refs;
    size_t n_done = 0;
    int status = EXIT_DONE;
    json_object_foreach (l->refs, function, refs) {
        size_t n = json_array_size(refs);
        size_t all =
            (size_t)json_integer_value(json_object_get(l->counts, function));
        bool may_replay = true;
        for (size_t i = 0; i < n && status == EXIT_DONE; i++) {
            status = task_check(l->check, function,
                                json_string_value(json_array_get(refs, i)),
                                &may_replay);
            progress_update(++n_done, l->n_drawn, &l->bar);
        }
        if (all > n)
            check_report_add(l->check->report, function, NULL, all - n,
                             &(struct verdict){.kind = VERDICT_UNCHECKED});
    }
    return status;
}

int check_tasks(struct check *c, const struct words *groups)
{
    static const char *const statuses[] = {"RUNNING", "ASSIGNED", "QUEUED"};
    struct listing l = {.check = c,
                        .refs = json_new_object(),
                        .counts = json_new_object(),
                        .random = (uint64_t)clock_wall_ms()};
    struct stint_err err = {0};
    int rc = 0;
    progress_start(&l.bar, 0);
    for (size_t i = 0; rc == 0 && i < groups->n; i++)
        for (size_t k = 0; rc == 0 && k < sizeof(statuses) / sizeof(*statuses);
             k++)
            rc = group_list(&l, groups->at[i], statuses[k], &err);
    progress_end(&l.bar);
    progress_start(&l.bar, 0);
    int status = rc ? error_print(&err) : listed_check(&l);
    progress_end(&l.bar);
    for (size_t i = 0; status == EXIT_DONE && i < c->n_children; i++)
        status =
            declared_check(c, json_object_get(c->children[i].hello, "check"));
    json_decref(l.refs);
    json_decref(l.counts);
    return status;
}
