/* SPDX-License-Identifier: MIT */
/* Shows the journal of a workflow. The children of a call are stored in later
 * steps of their own, called its parts. So all pages are read before the first
 * step is shown. Values are decrypted one at a time, since they may grow a
 * thousandfold. */
#include "task_steps.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "names/task_name.h"
#include "status.h"
#include "task/journal.h"
#include "task/large.h"
#include "text/json_text.h"

enum { FIRST_ROW = 3, ROW = 3 }; /* in a reply of load_steps */

struct journal {
    struct redisReply **pages;
    size_t n_pages, room;
    const struct redisReply *given; /* the only page, or NULL; borrowed */
    json_t *tagged;                 /* see steps_viewer, or NULL */
    /* Both have the names of calls as keys. `children` has the list of a call's
     * children, and `locked` why one of its parts cannot be decrypted. */
    json_t *children, *locked;
    struct keyring own_keys;
    const struct keyring *keys; /* NULL if the key file cannot be read */
    int with_pending;
    stint_step_fn fn;
    void *arg;
};

/* A step as Redis gives it. */
struct row {
    struct journal_head head;
    const char *value, *children;
    size_t value_len;
};

static int no_memory(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

/* ---- Reading ------------------------------------------------------------- */

static int pages_read(stint *s, const char *part, const char *id,
                      struct journal *j, struct stint_err *err)
{
    size_t len;
    for (const char *from = "0"; *from != '\0';) {
        struct args a;
        if (j->n_pages > JOURNAL_STEPS_MAX)
            return err_set(err, STINT_PROTOCOL, "a reply that makes no sense");
        if (ARRAY_RESERVE(&j->pages, &j->room, j->n_pages + 1))
            return no_memory(err);
        args_init(&a);
        args_add_str(&a, id);
        args_add_str(&a, j->with_pending ? "+" : "-");
        args_add_str(&a, from);
        struct redisReply *r = client_call(s, SCRIPT_LOAD_STEPS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        j->pages[j->n_pages++] = r;
        from = reply_str(r, 2, &len);
    }
    return 0;
}

typedef int row_fn(struct journal *j, struct row *row, struct stint_err *err);

/* Calls fn for the parts of calls, or without `parts` for all other steps,
 * until fn returns non-zero. */
static int rows_visit(struct journal *j, int parts, row_fn *fn,
                      struct stint_err *err)
{
    int rc = 0;
    for (size_t p = 0; p < (j->given != NULL ? 1 : j->n_pages); p++) {
        const struct redisReply *r = j->given != NULL ? j->given : j->pages[p];
        for (size_t i = FIRST_ROW; rc == 0 && i + ROW <= reply_n(r); i += ROW) {
            struct row row;
            size_t len;
            const char *head = reply_str(r, i, &len);
            if (journal_head_read(&row.head, head, len) < 0)
                return err_set(err, STINT_PROTOCOL,
                               "a step is damaged: run stint fsck");
            row.value = reply_str(r, i + 1, &row.value_len);
            row.children = reply_str(r, i + 2, &len);
            if ((strcmp(row.head.kind, "part") == 0) == parts)
                rc = fn(j, &row, err);
        }
    }
    return rc < 0 ? -1 : 0;
}

/* ---- The parts of calls -------------------------------------------------- */

static int children_note(struct journal *j, const char *call, const char *at)
{
    const char *child;
    size_t len;
    if (json_object_get(j->children, call) == NULL &&
        json_object_set_new(j->children, call, json_array()))
        return -1;
    json_t *list = json_object_get(j->children, call);
    while ((child = journal_child_next(&at, &len)) != NULL)
        if (json_array_append_new(list, json_stringn(child, len)))
            return -1;
    return 0;
}

static int part_note(struct journal *j, struct row *row, struct stint_err *err)
{
    struct stint_err why = {0};
    int64_t lacked_key;
    char *call = row->head.name, *mark = strrchr(call, '#');
    if (mark != NULL)
        *mark = '\0';
    json_decref(journal_value_read(j->keys, row->value, row->value_len,
                                   &lacked_key, &why));
    if (why.code == STINT_NOMEM || children_note(j, call, row->children) ||
        (why.code != STINT_OK &&
         json_object_set_new(j->locked, call, json_string_nocheck(why.text))))
        return no_memory(err);
    return 0;
}

/* ---- Showing ------------------------------------------------------------- */

static struct stint_step step_of_row(const struct row *row)
{
    const struct journal_head *head = &row->head;
    return (struct stint_step){.size = sizeof(struct stint_step),
                               .name = head->name,
                               .kind = head->kind,
                               .status = head->status,
                               .attempts = head->attempts,
                               .start_time_ms = head->start_ms,
                               .stop_time_ms = head->stop_ms,
                               .until_ms = head->until_ms,
                               .timed_out =
                                   strcmp(head->kind, "signal") == 0 &&
                                   strcmp(head->status, "COMPLETED") == 0 &&
                                   row->value_len == 0};
}

/* Leaves only the class of each stand-in within a tagged value. It may be that
 * of a client, with its credentials. The parser has bounded the depth. */
static void fields_drop(json_t *data)
{
    json_t *tag = json_object_get(data, "$stint"), *one;
    const char *key, *kind = json_string_value(json_array_get(tag, 0));
    if (kind != NULL && strcmp(kind, "fields") == 0)
        json_array_remove(tag, 2);
    for (size_t i = 0; i < json_array_size(data); i++)
        fields_drop(json_array_get(data, i));
    json_object_foreach (data, key, one)
        fields_drop(one);
}

char *tagged_value_show(char *text, struct stint_err *err)
{
    if (strstr(text, "\"fields\"") == NULL)
        return text;
    json_t *value =
        json_read(text, strlen(text), JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    bool is_read = value != NULL || errno == ENOMEM;
    free(text);
    fields_drop(value);
    text = value != NULL ? json_write(value, JSON_COMPACT | JSON_ENCODE_ANY)
                         : NULL;
    json_decref(value);
    if (!is_read)
        err_set(err, STINT_NOT_FOUND, "the value is no JSON");
    else if (text == NULL)
        no_memory(err);
    return text;
}

/* Adds what the value and the parts say, and calls the user's function. */
static int step_finish(struct journal *j, struct stint_step *step,
                       const json_t *value, struct stint_err *err)
{
    const json_t *list = json_object_get(j->children, step->name);
    const json_t *result = strcmp(step->status, "COMPLETED") == 0
                               ? json_object_get(value, "result")
                               : NULL;
    size_t n = json_array_size(list);
    const char **children = calloc(n + 1, sizeof(*children));
    char *text = result != NULL
                     ? json_write(result, JSON_COMPACT | JSON_ENCODE_ANY)
                     : NULL;
    int rc = children == NULL || (result != NULL && text == NULL) ? -1 : 0;
    for (size_t i = 0; rc == 0 && i < n; i++)
        children[i] = json_string_value(json_array_get(list, i));
    step->children = children;
    step->n_children = n;
    step->result = text;
    step->result_bytes = large_bytes(value);
    step->error = json_string_value(json_object_get(value, "error"));
    step->error_class =
        json_string_value(json_object_get(value, "error_class"));
    rc = rc < 0 ? no_memory(err) : j->fn(step, j->arg) != 0;
    free(children);
    free(text);
    return rc;
}

static int step_show(struct journal *j, struct row *row, struct stint_err *err)
{
    struct stint_err why = {0};
    struct stint_step step = step_of_row(row);
    int64_t lacked_key;
    json_t *value = journal_value_read(j->keys, row->value, row->value_len,
                                       &lacked_key, &why);
    if (why.code == STINT_NOMEM)
        return no_memory(err);
    step.locked =
        value == NULL
            ? why.text
            : json_string_value(json_object_get(j->locked, step.name));
    bool is_tagged = json_is_true(json_object_get(value, "tagged"));
    if (is_tagged)
        fields_drop(json_object_get(value, "result"));
    int rc = is_tagged && j->tagged != NULL && large_bytes(value) > 0 &&
                     json_object_set_new(j->tagged, step.name, json_true())
                 ? no_memory(err)
                 : step_finish(j, &step, value, err);
    json_decref(value);
    return rc;
}

/* Shows the part NAME#owed. It leaves out the arguments of the undo. */
static int undo_show(struct journal *j, struct row *row, struct stint_err *err)
{
    struct stint_err why = {0};
    int64_t lacked_key;
    char *mark = strrchr(row->head.name, '#');
    if (mark == NULL || strcmp(mark, "#owed") != 0)
        return 0;
    *mark = '\0';
    json_t *value = journal_value_read(j->keys, row->value, row->value_len,
                                       &lacked_key, &why);
    char *function =
        json_write(json_object_get(value, "function"), JSON_ENCODE_ANY);
    struct stint_step step = step_of_row(row);
    step.kind = "undo";
    step.result = function;
    int rc =
        why.code == STINT_NOMEM ? no_memory(err) : j->fn(&step, j->arg) != 0;
    free(function);
    json_decref(value);
    return rc;
}

static int journal_show(struct journal *j, struct stint_err *err)
{
    char why[KEYRING_WHY];
    if (keyring_load(&j->own_keys, keyring_path(), why) == 0)
        j->keys = &j->own_keys;
    j->children = json_object();
    j->locked = json_object();
    int rc = rows_visit(j, 1, part_note, err) ||
             rows_visit(j, 0, step_show, err) ||
             (j->with_pending && rows_visit(j, 1, undo_show, err));
    json_decref(j->children);
    json_decref(j->locked);
    keyring_close(&j->own_keys);
    return rc ? -1 : 0;
}

static int journal_read(stint *s, const char *part, const char *id,
                        struct journal *j, struct stint_err *err)
{
    int rc = j->given != NULL ? 0 : pages_read(s, part, id, j, err);
    if (rc == 0)
        rc = journal_show(j, err);
    for (size_t i = 0; i < j->n_pages; i++)
        client_reply_free(j->pages[i]);
    free(j->pages);
    return rc;
}

int steps_show(stint *s, const char *part, const char *id,
               const struct redisReply *page, const struct steps_viewer *viewer,
               struct stint_err *err)
{
    struct journal j = {.given = page,
                        .tagged = viewer->tagged,
                        .fn = viewer->fn,
                        .arg = viewer->arg};
    return journal_read(s, part, id, &j, err);
}

int stint_private_task_steps(stint *s, const char *group, const char *id,
                             int with_pending, stint_step_fn fn, void *arg,
                             struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || fn == NULL)
        return err_null(err, "s, id, fn");
    struct journal j = {.with_pending = with_pending, .fn = fn, .arg = arg};
    group_name named, part;
    task_ref_split(&group, &id, named);
    int rc = status_find(s, group, id, part, err);
    return rc ? rc : journal_read(s, part, id, &j, err);
}

int stint_task_steps(stint *s, const char *group, const char *id,
                     stint_step_fn fn, void *arg, struct stint_err *err)
{
    return stint_private_task_steps(s, group, id, 0, fn, arg, err);
}
