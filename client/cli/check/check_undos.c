/* SPDX-License-Identifier: MIT */
#include "check_undos.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "check_report.h"
#include "groups/stray_limits.h"
#include "text/buf.h"

/* Returns the undos that have yet to complete, by the names of their steps. */
static json_t *owed_find(const json_t *found)
{
    const json_t *steps = json_object_get(found, "steps");
    json_t *owed = json_new_object();
    for (size_t i = 0; i < json_array_size(steps); i++) {
        json_t *step = json_array_get(steps, i);
        const char *name = check_text(step, "name");
        const char *suffix = strrchr(name, '#');
        if (suffix != NULL && strcmp(suffix, "#owed") == 0)
            json_object_setn(owed, name, (size_t)(suffix - name), step);
        else if (suffix != NULL && strcmp(suffix, "#undo") == 0 &&
                 check_is(step, "status", "COMPLETED"))
            json_object_deln(owed, name, (size_t)(suffix - name));
    }
    return owed;
}

bool check_undos_are_owed(const json_t *found)
{
    json_t *owed = owed_find(found);
    bool are_owed = json_object_size(owed) > 0;
    json_decref(owed);
    return are_owed;
}

/* Returns the homes that a declaration names, or "*". You free() the text. */
static char *declared_homes(const json_t *declaration)
{
    const json_t *groups = json_object_get(declaration, "group");
    struct buf b;
    buf_init(&b, FRAME_BYTES_MAX);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(groups); i++)
        if (json_is_string(json_array_get(groups, i)))
            rc = buf_printf(&b, "%s%s", b.len > 0 ? "," : "",
                            json_string_value(json_array_get(groups, i)));
    char *text = b.len > 0 ? text_copy(b.data, b.len) : text_copy("*", 1);
    buf_close(&b);
    return text;
}

/* Returns what stint_private_foreign_homes says, or NULL after a message. */
static const char *homes_find(struct check *c, const char *group,
                              const char *limit, const json_t *declaration)
{
    struct stint_err err = {0};
    json_t *key = json_sprintf("%s %s", group, limit);
    const char *name = key != NULL ? json_string_value(key) : "";
    if (json_object_get(c->homes, name) == NULL) {
        char *declared = declaration ? declared_homes(declaration) : NULL;
        char *homes =
            stint_private_foreign_homes(c->s, group, limit, declared, &err);
        if (homes != NULL)
            json_put(c->homes, name, json_of_text(homes));
        else
            error_print(&err);
        free(homes);
        free(declared);
    }
    const char *found = json_string_value(json_object_get(c->homes, name));
    json_decref(key);
    return found;
}

/* An undo is a step, and so needs its limits in the group of its workflow. */
static int limits_judge(struct check *c, const json_t *hello,
                        const char *function, const char *group,
                        struct verdict *v)
{
    const json_t *declared = json_object_get(hello, "limits");
    const json_t *limits = json_object_get(
        json_object_get(json_object_get(hello, "settings"), function),
        "limits");
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(limits); i++) {
        const char *given = json_string_value(json_array_get(limits, i));
        if (given == NULL)
            continue;
        char *limit = text_copy(given, json_object_get(declared, given) != NULL
                                           ? strlen(given)
                                           : strcspn(given, "/"));
        const char *homes =
            homes_find(c, group, limit, json_object_get(declared, limit));
        if (homes == NULL) {
            rc = -1;
        } else if (*homes != '\0') {
            v->kind = VERDICT_FOREIGN_LIMIT;
            snprintf(
                v->error, sizeof(v->error),
                "its limit %.*s belongs to group %.128s, and not to %.128s",
                (int)strcspn(limit, "/"), limit, homes, group);
        }
        free(limit);
    }
    return rc;
}

static int undo_judge(struct check *c, const json_t *task, json_t *undo,
                      struct verdict *v)
{
    struct check_child *child = check_child_of(c, check_text(undo, "function"));
    *v = (struct verdict){.kind = VERDICT_NO_FUNCTION};
    if (child == NULL)
        return 0;
    if (check_child_start(child) < 0)
        return -1;
    if (json_object_get(task, "encrypted") != NULL)
        json_put(undo, "encrypted", json_true());
    check_arguments(child, undo, v);
    return v->kind != VERDICT_GOES_ON
               ? 0
               : limits_judge(c, child->hello, check_text(undo, "function"),
                              check_text(task, "group_name"), v);
}

int check_undos(struct check *c, const json_t *found, const char *ref)
{
    json_t *owed = owed_find(found), *undo;
    const char *step;
    int rc = 0;
    json_object_foreach (owed, step, undo) {
        const char *function = check_text(undo, "function");
        struct verdict v = {0};
        if (rc == 0 && !check_ignores(c, function, ref))
            rc = undo_judge(c, json_object_get(found, "task"), undo, &v);
        if (rc == 0 && v.kind != VERDICT_GOES_ON)
            check_report_add(c->report, function, ref, 1, &v);
    }
    json_decref(owed);
    return rc;
}
