/* SPDX-License-Identifier: MIT */
#include "check_report.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

enum { IDS_MAX = 5, GROUPS_MAX = 20 }; /* of one group, and of one function */

static const struct {
    const char *name, *one, *many, *advice;
} kinds[VERDICT_N] = {
    [VERDICT_GOES_ON] = {"go_on", "goes on", "go on", NULL},
    [VERDICT_MAY_REQUEUE] = {"failed",
                             "has failed, and would repeat no completed step",
                             "have failed, and would repeat no completed step",
                             NULL},
    [VERDICT_LEAVES] = {"leaves", "of these leaves stored steps behind",
                        "of these leave stored steps behind",
                        "A later step with such a name would not run."},
    [VERDICT_UNCHECKED] = {"unchecked", "is not checked", "are not checked",
                           NULL},
    [VERDICT_FAILS] = {"fails", "would fail", "would fail", NULL},
    [VERDICT_ENDS] = {"ends", "would end", "would end", NULL},
    [VERDICT_RUNS_STEP] = {"runs_step", "would run", "would run", NULL},
    [VERDICT_WAITS] = {"waits", "would wait at", "would wait at", NULL},
    [VERDICT_LEAVES_LAST] = {"leaves_last", "would go on", "would go on", NULL},
    [VERDICT_LACKS_PATCH] =
        {"lacks_patch", "would wait for code that has the patch",
         "would wait for code that has the patch",
         "Keep the patch in this code, which repeats nothing. The last resort "
         "is to stop each with stint stop-task --now, and to requeue it with "
         "--from-step and that name. It then takes the old way as well, and "
         "all steps behind the patch run again."},
    [VERDICT_ARGUMENTS] = {"arguments", "has arguments that do not fit",
                           "have arguments that do not fit", NULL},
    [VERDICT_NO_FUNCTION] = {"no_function",
                             "needs this function, which the code lacks",
                             "need this function, which the code lacks", NULL},
    [VERDICT_FOREIGN_LIMIT] =
        {"foreign_limit", "is owed as an undo, and would never run",
         "are owed as undos, and would never run",
         "Write an undo without limits that queues this function there, with "
         "an id made from step_key."},
    [VERDICT_OTHER_GROUP] =
        {"other_group", "is in a group that is not checked",
         "are in a group that is not checked",
         "Redis knows none of the checked groups. Name this one with --group."},
    [VERDICT_LOCKED] = {"locked", "cannot be read", "cannot be read", NULL},
};

static const char rename_advice[] =
    "That looks like a rename, which would repeat its work. If you have only "
    "removed or moved that step, pass --ignore with the function or the task.";

static const char patch_advice[] =
    "A patch does not prevent that, so a workflow may take both ways. Do not "
    "deploy this code to it. Ask a patch only where the two ways part, and a "
    "second patch within the new way of the first.";

static json_int_t number_of(const json_t *o, const char *key)
{
    return json_integer_value(json_object_get(o, key));
}

static json_t *text_or_null(const char *text)
{
    return *text != '\0' ? json_of_text(text) : json_null();
}

/* Verdicts that differ only in their digits share a group. */
static json_t *group_find(json_t *groups, const struct verdict *v)
{
    static const struct verdict others = {.error = "for further reasons"};
    enum verdict_kind kind = v->kind;
    char key[sizeof(*v) + 8];
    snprintf(key, sizeof(key), "%c%s\n%s\n%s\n%c%s", 'a' + (int)kind, v->step,
             v->stands_at, v->misses,
             'a' + v->is_like_rename + 2 * v->is_at_patch, v->error);
    char *to = key;
    for (const char *at = key; *at != '\0'; at++)
        if ((!isdigit((unsigned char)*at) || kind == VERDICT_OTHER_GROUP) &&
            (unsigned char)*at < 0x80)
            *to++ = *at;
    *to = '\0';
    if (json_object_get(groups, key) == NULL &&
        (kind > VERDICT_UNCHECKED || kind == VERDICT_LEAVES) &&
        json_object_size(groups) >= GROUPS_MAX) {
        key[1] = '\0';
        v = &others;
    }
    if (json_object_get(groups, key) == NULL)
        json_put(groups, key,
                 json_pack("{s:i, s:i, s:o, s:o, s:o, s:b, s:b, s:o, s:[]}",
                           "kind", (int)kind, "count", 0, "step",
                           text_or_null(v->step), "stands_at",
                           text_or_null(v->stands_at), "misses",
                           text_or_null(v->misses), "like_rename",
                           v->is_like_rename, "at_patch", v->is_at_patch,
                           "error", text_or_null(v->error), "ids"));
    return json_object_get(groups, key);
}

static void group_add(json_t *groups, const char *ref, size_t n,
                      const struct verdict *v)
{
    json_t *group = group_find(groups, v);
    json_t *ids = json_object_get(group, "ids");
    json_put(group, "count",
             json_integer(number_of(group, "count") + (json_int_t)n));
    if (ref != NULL && json_array_size(ids) < IDS_MAX)
        json_array_append_new(ids, json_of_text(ref));
}

void check_report_add(json_t *report, const char *function, const char *ref,
                      size_t n, const struct verdict *v)
{
    if (json_object_get(report, function) == NULL)
        json_put(report, function, json_new_object());
    group_add(json_object_get(report, function), ref, n, v);
    if (v->left[0] != '\0') {
        struct verdict note = {.kind = VERDICT_LEAVES};
        snprintf(note.error, sizeof(note.error), "%s", v->left);
        group_add(json_object_get(report, function), ref, n, &note);
    }
}

static void part_print(const char *before, const char *text, const char *after)
{
    if (*text == '\0')
        return;
    fputs(before, stdout);
    text_print(stdout, text);
    fputs(after, stdout);
}

static void group_print(const json_t *group)
{
    json_int_t n = number_of(group, "count"), kind = number_of(group, "kind");
    const json_t *ids = json_object_get(group, "ids");
    printf("  %lld %s", (long long)n,
           n == 1 ? kinds[kind].one : kinds[kind].many);
    part_print(" `", check_text(group, "step"), "`");
    part_print(n == 1 ? ", although it stands at `"
                      : ", although they stand at `",
               check_text(group, "stands_at"), "`");
    part_print(", without coming to `", check_text(group, "misses"),
               n == 1 ? "`, which it has completed last"
                      : "`, which they have completed last");
    part_print(": ", check_text(group, "error"), "");
    for (size_t i = 0; kind > VERDICT_UNCHECKED && i < json_array_size(ids);
         i++)
        part_print(i == 0 ? "\n    such as " : " ",
                   json_string_value(json_array_get(ids, i)), "");
    if (json_is_true(json_object_get(group, "like_rename")))
        printf("\n    %s", rename_advice);
    if (json_is_true(json_object_get(group, "at_patch")))
        printf("\n    %s", patch_advice);
    if (kinds[kind].advice != NULL)
        printf("\n    %s", kinds[kind].advice);
    putchar('\n');
}

static json_t *finding_make(const char *function, const json_t *group)
{
    json_t *o = json_pack("{s:o}", "function", json_of_text(function));
    json_object_update(o, (json_t *)(uintptr_t)group);
    json_object_del(o, "at_patch"); /* It only chooses the advice. */
    json_put(o, "kind", json_of_text(kinds[number_of(group, "kind")].name));
    return o;
}

static json_t *names_of(json_t *groups)
{
    json_t *names = json_array(), *value;
    const char *name;
    json_object_foreach (groups, name, value)
        json_array_append_new(names, json_of_text(name));
    return names;
}

static void names_print(json_t *groups)
{
    const char *name,
        *before = json_object_size(groups) == 1 ? "the group " : "the groups ";
    json_t *value;
    json_object_foreach (groups, name, value) {
        part_print(before, name, "");
        before = ", ";
    }
}

static void scope_print(const struct check *c)
{
    printf("looked at %zu task%s in ", c->n_looked_at,
           c->n_looked_at == 1 ? "" : "s");
    names_print(c->groups);
    if (json_object_size(c->left_out) > 0) {
        fputs("; --group leaves out ", stdout);
        names_print(c->left_out);
    }
    putchar('\n');
}

size_t check_report_print(const struct check *c, bool as_json)
{
    json_int_t counts[VERDICT_N] = {0}, n_found = 0;
    json_t *findings = json_array(), *notes = json_array(), *groups, *group;
    const char *function, *key;
    json_object_foreach (c->report, function, groups) {
        if (!as_json)
            part_print("", function, "\n");
        for (int kind = 0; kind < VERDICT_N; kind++)
            json_object_foreach (groups, key, group) {
                if (number_of(group, "kind") != kind)
                    continue;
                counts[kind] += number_of(group, "count");
                if (kind > VERDICT_UNCHECKED)
                    n_found += number_of(group, "count");
                if (kind > VERDICT_UNCHECKED || kind == VERDICT_LEAVES)
                    json_array_append_new(kind == VERDICT_LEAVES ? notes
                                                                 : findings,
                                          finding_make(function, group));
                if (!as_json)
                    group_print(group);
            }
    }
    if (as_json)
        json_print(json_pack(
            "{s:b, s:I, s:o, s:o, s:I, s:I, s:I, s:O, s:O}", "ok", n_found == 0,
            "looked_at", (json_int_t)c->n_looked_at, "groups",
            names_of(c->groups), "left_out", names_of(c->left_out), "go_on",
            counts[VERDICT_GOES_ON], "failed", counts[VERDICT_MAY_REQUEUE],
            "unchecked", counts[VERDICT_UNCHECKED], "findings", findings,
            "notes", notes));
    else
        scope_print(c);
    if (!as_json && n_found == 0)
        puts("ok");
    json_decref(findings);
    json_decref(notes);
    return (size_t)n_found;
}
