/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* strcasestr */
#include "hide.h"

#include <string.h>
#include <strings.h>

#include "task/public_json.h"
#include "text/json_build.h"

/* Variables of a Celery task: client/python/stint/celery/_message.py. */
#define CELERY_MESSAGE    "__celery__"
#define CELERY_KWARGSREPR "__celery_kwargs__"

/* The fields of an answer that hold values of users. */
static const struct field {
    const char *name;
    const char *with[2]; /* names that hide it too, because it may quote them */
} fields[] = {
    {"args", {0}},
    {"vars", {0}},
    {"context", {"args", "vars"}},
    {"result", {0}},
    {"output", {"error"}}, /* It has the traceback. */
    {"error", {0}},
    {"error_class", {0}},
    {"evidence", {0}},
    {"unread_signals", {0}},
};
#define FIELDS (sizeof fields / sizeof *fields)

struct walk {
    const struct hide *hide;
    hide_parameters_fn parameters;
    void *arg;
    bool has_inner_names; /* Some name is not that of a whole field. */
};

/* ---- Names ---------------------------------------------------------------- */

static bool has_name(const struct hide *h, const char *name, size_t len)
{
    for (size_t i = 0; i < h->n; i++)
        if (strncasecmp(h->names[i], name, len) == 0 && !h->names[i][len])
            return true;
    return false;
}

bool hide_names(const struct hide *h, const char *name)
{
    return has_name(h, name, strlen(name));
}

bool hide_is_searched_by(const struct hide *h, const char *filter)
{
    return strcmp(filter, "text") == 0
               ? h->n > 0
               : strcmp(filter, "error") == 0 && hide_names(h, "error");
}

static const struct field *field_find(const char *name)
{
    for (size_t i = 0; i < FIELDS; i++)
        if (strcmp(fields[i].name, name) == 0)
            return &fields[i];
    return NULL;
}

static bool field_is_hidden(const struct hide *h, const struct field *f)
{
    return hide_names(h, f->name) ||
           (f->with[0] && hide_names(h, f->with[0])) ||
           (f->with[1] && hide_names(h, f->with[1]));
}

static const char *text_of(const json_t *o, const char *name)
{
    const char *text = json_string_value(json_object_get(o, name));
    return text ? text : "";
}

/* A field that is missing or null stays so. */
static void member_hide(json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);
    if (v && !json_is_null(v))
        json_put(o, name, json_of_text(JSON_HIDDEN));
}

/* ---- A value of a user ---------------------------------------------------- */

static void value_hide(const struct hide *h, json_t *v)
{
    const char *name;
    json_t *inner;
    size_t i;
    json_array_foreach (v, i, inner)
        value_hide(h, inner);
    json_object_foreach (v, name, inner) {
        if (hide_names(h, name))
            json_put(v, name, json_of_text(JSON_HIDDEN));
        else
            value_hide(h, inner);
    }
}

static void item_hide(json_t *list, size_t i)
{
    if (json_array_set_new(list, i, json_of_text(JSON_HIDDEN)))
        json_array_clear(list);
}

/* An argument without a known name may be the hidden one. Only the members of
 * objects have names of their own. */
static void nameless_hide(json_t *list, size_t i)
{
    json_t *v = json_array_get(list, i);
    for (size_t k = 0; k < json_array_size(v); k++)
        nameless_hide(v, k);
    if (!json_is_array(v) && !json_is_object(v))
        item_hide(list, i);
}

/* ---- A task --------------------------------------------------------------- */

static void positions_hide(const struct walk *w, json_t *task)
{
    json_t *args = json_object_get(task, "args");
    size_t n = json_array_size(args);
    const char *names = n > 0 && w->parameters
                            ? w->parameters(text_of(task, "group_name"),
                                            text_of(task, "function"), w->arg)
                            : "";
    for (size_t i = 0; i < n; i++) {
        bool is_nameless = *names == '\0';
        for (char end = ' '; end == ' ' && *names;) {
            size_t len = strcspn(names, " ,");
            if (has_name(w->hide, names, len))
                item_hide(args, i);
            is_nameless |= *names == '*';
            end = names[len];
            names += len + (end != '\0');
        }
        if (is_nameless && w->has_inner_names)
            nameless_hide(args, i);
    }
}

/* Celery's result is the text that Python prints for it. */
static void celery_result_hide(const struct hide *h, json_t *run)
{
    for (size_t i = 0; i < h->n; i++)
        if (!field_find(h->names[i]) &&
            strcasestr(text_of(run, "result"), h->names[i]))
            member_hide(run, "result");
}

/* The message repeats the arguments as text. The state has the message of a
 * retry, and errors. */
static void celery_hide(const struct walk *w, json_t *task)
{
    json_t *vars = json_object_get(task, "vars"), *run;
    size_t i;
    if (!json_object_get(vars, CELERY_MESSAGE))
        return;
    bool has_repr = json_object_get(vars, CELERY_KWARGSREPR) != NULL;
    if (has_repr || w->has_inner_names || hide_names(w->hide, "args"))
        member_hide(vars, CELERY_MESSAGE);
    if (has_repr || w->hide->n > 0)
        member_hide(task, "state");
    if (w->has_inner_names)
        member_hide(vars, CELERY_KWARGSREPR);
    /* The one argument stands for all, so it has no parameter's name. */
    json_t *args = json_object_get(task, "args");
    for (i = 0; has_repr && w->has_inner_names && i < json_array_size(args);
         i++)
        nameless_hide(args, i);
    celery_result_hide(w->hide, task);
    json_array_foreach (json_object_get(task, "runs"), i, run)
        celery_result_hide(w->hide, run);
}

/* Hides what only a task has. Other objects use these names for Stint's own
 * words. */
static void task_hide(const struct walk *w, json_t *task)
{
    const char *status = text_of(task, "status");
    if (hide_names(w->hide, "error") &&
        (strcmp(status, "FAILED") == 0 || strcmp(status, "TIMEOUT") == 0))
        member_hide(task, "reason");
    if (hide_names(w->hide, "state"))
        member_hide(task, "state");
    value_hide(w->hide, json_object_get(task, "state"));
    celery_hide(w, task);
    positions_hide(w, task);
}

/* ---- An answer ------------------------------------------------------------ */

/* The keys of these objects name fields, but their values are not those of the
 * fields: what is wrong with a request, and what a change has changed. */
static bool only_names_fields(const char *name, const json_t *v)
{
    return strcmp(name, "changes") == 0 ||
           (strcmp(name, "errors") == 0 && json_is_object(v));
}

static void answer_hide(const struct walk *w, json_t *o)
{
    const struct hide *h = w->hide;
    const char *name;
    json_t *v;
    size_t i;
    json_array_foreach (o, i, v)
        answer_hide(w, v);
    bool is_task = json_object_get(o, "args") && json_object_get(o, "status");
    if (is_task)
        task_hide(w, o);
    /* A list of results does not say which tasks are Celery's. */
    json_array_foreach (json_object_get(o, "results"), i, v)
        celery_result_hide(h, v);
    /* The text of an event in a timeline is an error. */
    if (*text_of(o, "verb") && *text_of(o, "text") && hide_names(h, "error"))
        member_hide(o, "text");
    if (field_is_hidden(h, field_find("output")))
        member_hide(json_object_get(o, "evidence"), "stderr");
    json_object_foreach (o, name, v) {
        const struct field *f = field_find(name);
        if (f && field_is_hidden(h, f))
            member_hide(o, name);
        else if (f)
            value_hide(h, v);
        else if (!only_names_fields(name, v) &&
                 !(is_task && strcmp(name, "state") == 0))
            answer_hide(w, v);
    }
}

/* Without names, only a task of Celery may have something to hide. */
static void celery_find(const struct walk *w, json_t *o)
{
    const char *name;
    json_t *v;
    size_t i;
    if (json_object_get(o, "vars")) {
        celery_hide(w, o);
        return;
    }
    json_array_foreach (o, i, v)
        celery_find(w, v);
    json_object_foreach (o, name, v)
        celery_find(w, v);
}

bool hide_touches_results(const struct hide *h)
{
    for (size_t i = 0; i < h->n; i++)
        if (!field_find(h->names[i]))
            return true;
    return hide_names(h, "result");
}

void hide_json(const struct hide *h, json_t *answer,
               hide_parameters_fn parameters, void *arg)
{
    struct walk w = {h, parameters, arg, false};
    for (size_t i = 0; i < h->n; i++)
        w.has_inner_names |= !field_find(h->names[i]);
    (h->n > 0 ? answer_hide : celery_find)(&w, answer);
}
