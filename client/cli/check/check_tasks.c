/* SPDX-License-Identifier: MIT */
/* A search lists the tasks first, so that a sample can be drawn from those of
 * each function. Each task is read again when its turn comes. */
#include "check_tasks.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "check_groups.h"
#include "check_journal.h"
#include "check_report.h"
#include "check_undos.h"
#include "look/replay.h"
#include "text/json_text.h"
#include "time/clock.h"

struct listing {
    struct check *check;
    json_t *refs;   /* function -> a list of GROUP/ID */
    json_t *counts; /* function -> how many tasks it has */
    bool wants_all; /* also the tasks of functions that the code lacks */
    size_t n_listed, n_drawn;
    uint64_t random;
    struct progress bar;
};

/* ---- Listing ------------------------------------------------------------- */

/* A stint_list_fn. In a sample, each task of a function has the same chance. */
static int task_list(const struct stint_status *t, void *arg)
{
    struct listing *l = arg;
    if (!l->wants_all && !json_object_get(l->check->functions, t->function))
        return 0;
    json_t *ref = json_sprintf("%s/%s", t->group_name, t->id);
    if (ref == NULL ||
        check_ignores(l->check, t->function, json_string_value(ref))) {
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

static int group_list(struct listing *l, const char *group, bool are_failed,
                      struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char *cursor = NULL, note[64];
    int rc;
    o.group = group;
    o.status = are_failed ? "FAILED,TIMEOUT" : "RUNNING,ASSIGNED,QUEUED";
    o.workflows = are_failed;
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

/* Returns true if a task that was listed has nothing to be checked for. */
static bool is_done_with(const struct check *c, const json_t *found)
{
    if (check_has_failed(found))
        return json_object_get(found, "has_undone") != NULL;
    return (!check_is(found, "status", "QUEUED") &&
            !check_is(found, "status", "ASSIGNED") &&
            !check_is(found, "status", "RUNNING")) ||
           is_replaced(c, found);
}

/* Returns -1 if the process of the function cannot be started again. */
static int task_judge(struct check *c, const char *function, json_t *found,
                      bool may_replay, struct verdict *v)
{
    struct check_child *child = check_child_of(c, function);
    json_t *task = json_object_get(found, "task");
    bool is_ending = json_object_get(found, "ending") != NULL;
    bool has_steps =
        json_array_size(json_object_get(found, "steps")) > 0 && !is_ending;
    *v = (struct verdict){0};
    if (json_object_get(c->functions, function) == NULL) {
        v->kind = VERDICT_NO_FUNCTION;
    } else if (child == NULL || (has_steps && !may_replay)) {
        v->kind = VERDICT_UNCHECKED;
    } else if (json_object_get(found, "locked") != NULL) {
        v->kind = VERDICT_LOCKED;
        snprintf(v->error, sizeof(v->error), "%s", check_text(found, "locked"));
    } else if (check_child_start(child) < 0) {
        return -1;
    } else if (!is_ending) { /* Otherwise its function never runs again. */
        check_arguments(child, task, v);
        if (v->kind == VERDICT_GOES_ON && has_steps) {
            parents_add(c, task);
            check_replay(child, c->s, found, v);
            v->has_run_to_end |= child->pid == 0;
        }
    }
    return 0;
}

/* A workflow that has failed may never be requeued, and may well fail again. So
 * it counts only if a requeue would repeat work, or if it cannot undo its work. */
static void failed_judge(const json_t *found, struct verdict *v)
{
    if (v->kind == VERDICT_GOES_ON)
        v->kind = VERDICT_MAY_REQUEUE;
    else if (v->kind == VERDICT_FAILS || v->kind == VERDICT_ENDS ||
             v->kind == VERDICT_LEAVES_LAST || v->kind == VERDICT_ARGUMENTS)
        *v = (struct verdict){.kind = VERDICT_MAY_REQUEUE,
                              .has_run_to_end = v->has_run_to_end};
    else if (v->kind == VERDICT_LOCKED ||
             (v->kind == VERDICT_NO_FUNCTION && !check_undos_are_owed(found)))
        *v = (struct verdict){.kind = VERDICT_UNCHECKED};
}

/* Sets *text to the task as stint_private_replay returns it, or to NULL if it is
 * gone. */
static int task_read(const struct check *c, const char *ref, char **text)
{
    struct stint_err err = {0};
    size_t len = strcspn(ref, "/");
    char *group = text_copy(ref, len);
    *text = stint_private_replay(c->s, group, ref + len + 1, &err);
    free(group);
    return *text != NULL || err.code == STINT_NOT_FOUND ? EXIT_DONE
                                                        : error_print(&err);
}

/* Sets *found to NULL if the task needs no verdict. */
static int text_judge(struct check *c, const char *function, const char *text,
                      bool may_replay, json_t **found, struct verdict *v)
{
    *found = text != NULL ? json_read(text, strlen(text), 0, NULL) : NULL;
    if (*found == NULL && text != NULL) {
        message("cannot read a task of %s", function);
        return EXIT_FAILED;
    }
    if (*found == NULL || is_done_with(c, *found)) {
        json_decref(*found);
        *found = NULL;
        return EXIT_DONE;
    }
    if (task_judge(c, function, *found, may_replay, v) < 0)
        return EXIT_FAILED;
    if (check_has_failed(*found))
        failed_judge(*found, v);
    return EXIT_DONE;
}

static int task_check(struct check *c, const char *function, const char *ref,
                      bool *may_replay)
{
    struct verdict v = {0};
    json_t *found = NULL;
    char *text = NULL, *again = NULL;
    int status = task_read(c, ref, &text);
    if (status == EXIT_DONE)
        status = text_judge(c, function, text, *may_replay, &found, &v);
    /* A workflow may move on between the reads of its record and of its steps.
     * Then these do not go together, so a second read has to confirm a finding. */
    if (status == EXIT_DONE && v.kind > VERDICT_UNCHECKED &&
        json_is_true(json_object_get(found, "has_steps")) &&
        (status = task_read(c, ref, &again)) == EXIT_DONE &&
        (again == NULL || strcmp(text, again) != 0)) {
        json_decref(found);
        status = text_judge(c, function, again, *may_replay, &found, &v);
    }
    if (status == EXIT_DONE && found != NULL) {
        c->n_looked_at++;
        *may_replay &= !v.has_run_to_end;
        check_report_add(c->report, function, ref, 1, &v);
        if (check_child_of(c, function) != NULL &&
            check_undos(c, found, ref) < 0)
            status = EXIT_FAILED;
    }
    json_decref(found);
    free(again);
    free(text);
    return status;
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
            struct check_child *child = check_child_of(c, function);
            struct verdict v;
            char ref[STINT_NAME_LEN + STINT_ID_LEN + 2];
            snprintf(ref, sizeof(ref), "%.*s/%.*s", STINT_NAME_LEN,
                     check_text(task, "group_name"), STINT_ID_LEN,
                     check_text(task, "id"));
            if (child == NULL || check_ignores(c, function, ref))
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

static struct listing listing_begin(struct check *c)
{
    return (struct listing){.check = c,
                            .refs = json_new_object(),
                            .counts = json_new_object(),
                            .random = (uint64_t)clock_wall_ms()};
}

static void listing_close(struct listing *l)
{
    json_decref(l->refs);
    json_decref(l->counts);
}

/* The failed workflows have a sample of their own, so that they displace no
 * unfinished task. */
static int groups_check(struct check *c, bool are_failed)
{
    struct listing l = listing_begin(c);
    struct stint_err err = {0};
    const char *group;
    json_t *is_served;
    int rc = 0;
    progress_start(&l.bar, 0);
    json_object_foreach (c->groups, group, is_served) {
        l.wants_all = json_is_true(is_served);
        if (rc == 0)
            rc = group_list(&l, group, are_failed, &err);
    }
    progress_end(&l.bar);
    progress_start(&l.bar, 0);
    int status = rc ? error_print(&err) : listed_check(&l);
    progress_end(&l.bar);
    listing_close(&l);
    return status;
}

/* If Redis knows none of the checked groups, their names may be wrong. This then
 * reports the unfinished tasks that the code's functions have in other groups. */
static int others_check(struct check *c)
{
    struct stint_err err = {0};
    json_t *others = json_array();
    int rc = check_groups_find_others(c, others, &err);
    for (size_t i = 0; rc == 0 && i < json_array_size(others); i++) {
        struct verdict v = {.kind = VERDICT_OTHER_GROUP};
        struct listing l = listing_begin(c);
        const char *group = json_string_value(json_array_get(others, i));
        const char *function;
        json_t *refs;
        snprintf(v.error, sizeof(v.error), "%s", group);
        rc = group_list(&l, group, false, &err);
        json_object_foreach (l.refs, function, refs)
            check_report_add(
                c->report, function, json_string_value(json_array_get(refs, 0)),
                (size_t)json_integer_value(json_object_get(l.counts, function)),
                &v);
        listing_close(&l);
    }
    json_decref(others);
    return rc != 0 ? error_print(&err) : EXIT_DONE;
}

int check_tasks(struct check *c)
{
    int status = groups_check(c, false);
    if (status == EXIT_DONE)
        status = groups_check(c, true);
    if (status == EXIT_DONE && c->n_looked_at == 0)
        status = others_check(c);
    for (size_t i = 0; status == EXIT_DONE && i < c->n_children; i++)
        status =
            declared_check(c, json_object_get(c->children[i].hello, "check"));
    return status;
}
