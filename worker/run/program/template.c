/* SPDX-License-Identifier: MIT */
/* Both the check of a configuration and filling a run's argv read elements by
 * token_read: so a template that was accepted can be filled. There is no shell,
 * so nothing is quoted. */
#include "template.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "placeholder.h"
#include "run/base/string_list.h"
#include "run/executor.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/json_text.h"

struct argv {
    char **at;
    size_t n, cap;
};

static int bad_tell(const struct token *t, struct stint_err *err)
{
    int len = t->len < 30 ? (int)t->len : 30;
    int is_closed = t->text[t->len - 1] == '}';

    return err_set(err, STINT_INVALID,
                   "exec: %.*s is no placeholder (as text: "
                   "{%.*s%s). There are {id}, {args}, {args.N}, {vars.NAME}, "
                   "{parents.ID.result} and {parents.ID.status}",
                   len, t->text, len, t->text, is_closed ? "}" : "");
}

static int element_check(const char *element, struct stint_err *err)
{
    const char *p = element;
    struct token t;

    while (token_read(&p, &t) != TOKEN_END)
        if (t.kind == TOKEN_BAD)
            return bad_tell(&t, err);
    return 0;
}

int program_check(const struct program *p, struct stint_err *err)
{
    if (!p->argv || !p->argv[0] || !p->argv[0][0])
        return err_set(err, STINT_INVALID, "exec: no program");
    for (size_t i = 0; p->argv[i]; i++)
        if (element_check(p->argv[i], err) < 0)
            return -1;
    return 0;
}

static int nomem(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory, or arguments too big");
}

static int value_add(struct buf *b, const json_t *value, const struct token *t,
                     struct stint_err *err)
{
    char *text;
    int rc;

    if (!value)
        return err_set(err, STINT_INVALID, "%.*s is missing",
                       (int)(t->len < 150 ? t->len : 150), t->text);
    if (json_is_string(value)) {
        const char *s = json_string_value(value);
        size_t len = json_string_length(value);

        if (memchr(s, '\0', len))
            return err_set(err, STINT_INVALID, "%.*s contains a NUL byte",
                           (int)(t->len < 150 ? t->len : 150), t->text);
        return buf_add(b, s, len) < 0 ? nomem(err) : 0;
    }
    text = json_write(value, JSON_COMPACT | JSON_ENCODE_ANY);
    if (!text)
        return nomem(err);
    rc = buf_add_str(b, text);
    free(text);
    return rc < 0 ? nomem(err) : 0;
}

/* The value with the token's name; NULL: there is none. */
static const json_t *token_find(const struct token *t, const json_t *object)
{
    char name[TOKEN_NAME_MAX];

    check(t->name_len < sizeof(name));
    memcpy(name, t->name, t->name_len);
    name[t->name_len] = '\0';
    return json_object_get(object, name);
}

/* Finds the parent with the token's name. A token with an ID alone also finds a
 * parent in another group. */
static const json_t *parent_find(const struct token *t, json_t *parents)
{
    const json_t *parent = token_find(t, parents);
    const char *name;
    json_t *one;

    if (parent || memchr(t->name, '/', t->name_len))
        return parent;
    json_object_foreach (parents, name, one) {
        const char *id = strchr(name, '/');

        if (id && strlen(id + 1) == t->name_len &&
            memcmp(id + 1, t->name, t->name_len) == 0)
            return one;
    }
    return NULL;
}

static int parent_add(struct buf *b, const struct token *t,
                      const struct run *run, struct stint_err *err)
{
    const json_t *parent = parent_find(t, run->parents);
    const json_t *value;

    if (json_is_string(run->parents))
        return err_set(err, STINT_INVALID, "%s",
                       json_string_value(run->parents));
    if (t->kind == TOKEN_STATUS)
        return value_add(b, json_object_get(parent, "status"), t, err);
    value = json_object_get(parent, "result");
    return value_add(b, parent && !value ? json_null() : value, t, err);
}

static int step_add(struct buf *b, const struct token *t, const struct run *run,
                    struct stint_err *err)
{
    const json_t *value =
        json_object_get(json_object_get(run->task, "step"),
                        t->kind == TOKEN_STATE ? "state" : "signal");

    return value_add(b, value ? value : json_null(), t, err);
}

static int args_add(struct buf *b, const struct token *t, const json_t *args,
                    struct stint_err *err)
{
    for (size_t i = 0; i < json_array_size(args); i++) {
        if (i > 0 && buf_add(b, " ", 1) < 0)
            return nomem(err);
        if (value_add(b, json_array_get(args, i), t, err) < 0)
            return -1;
    }
    return 0;
}

static int token_add(struct buf *b, const struct token *t,
                     const struct run *run, struct stint_err *err)
{
    const json_t *args = json_object_get(run->task, "args");

    switch (t->kind) {
    case TOKEN_LITERAL: return buf_add(b, t->text, t->len) < 0 ? nomem(err) : 0;
    case TOKEN_ARG: return value_add(b, json_array_get(args, t->index), t, err);
    case TOKEN_VAR:
        return value_add(b, token_find(t, json_object_get(run->task, "vars")),
                         t, err);
    case TOKEN_ID: return buf_add_str(b, run->id) < 0 ? nomem(err) : 0;
    case TOKEN_RESULT:
    case TOKEN_STATUS: return parent_add(b, t, run, err);
    case TOKEN_STATE:
    case TOKEN_SIGNAL: return step_add(b, t, run, err);
    case TOKEN_ARGS: return args_add(b, t, args, err);
    case TOKEN_END:
    case TOKEN_BAD: break;
    }
    return err_set(err, STINT_INVALID, "exec: a wrong template");
}

/* Takes the buffer's text as one element. */
static int argv_add(struct argv *a, struct buf *b, struct stint_err *err)
{
    char *text;

    if (ARRAY_RESERVE(&a->at, &a->cap, a->n + 2))
        return nomem(err);
    text = b->len > 0 ? buf_take(b) : calloc(1, 1);
    if (!text)
        return nomem(err);
    a->at[a->n++] = text;
    a->at[a->n] = NULL;
    return 0;
}

static int args_expand(struct argv *a, struct buf *b, const struct run *run,
                       const struct token *t, struct stint_err *err)
{
    const json_t *args = json_object_get(run->task, "args");

    for (size_t i = 0; i < json_array_size(args); i++)
        if (value_add(b, json_array_get(args, i), t, err) < 0 ||
            argv_add(a, b, err) < 0)
            return -1;
    return 0;
}

static int element_fill(struct argv *a, struct buf *b, const char *element,
                        const struct run *run, struct stint_err *err)
{
    const char *p = element;
    struct token t;

    token_read(&p, &t);
    if (t.kind == TOKEN_ARGS && *p == '\0')
        return args_expand(a, b, run, &t, err);
    for (; t.kind != TOKEN_END; token_read(&p, &t))
        if (token_add(b, &t, run, err) < 0)
            return -1;
    return argv_add(a, b, err);
}

static int task_parse(const struct program *p, struct run *run,
                      struct stint_err *err)
{
    int needed = 0;

    for (size_t i = 0; p->argv[i]; i++)
        needed |= strchr(p->argv[i], '{') != NULL;
    if (!needed || run->task)
        return 0;
    run->task = json_loadb(run->json, run->json_len, 0, NULL);
    return run->task ? 0 : err_set(err, STINT_INVALID, "the task is not JSON");
}

int template_lets_task_choose(const struct program *p)
{
    const char *at = p->argv[0];
    struct token t;

    for (token_read(&at, &t); t.kind == TOKEN_LITERAL; token_read(&at, &t))
        continue;
    return t.kind != TOKEN_END;
}

char **template_fill(const struct program *p, struct run *run,
                     struct stint_err *err)
{
    struct argv a = {NULL, 0, 0};
    struct buf b;
    int rc = task_parse(p, run, err);

    buf_init(&b, PAYLOAD_BYTES_MAX * 2);
    for (size_t i = 0; rc == 0 && p->argv[i]; i++)
        rc = element_fill(&a, &b, p->argv[i], run, err);
    buf_close(&b);
    if (rc == 0 && (a.n == 0 || a.at[0][0] == '\0'))
        rc = err_set(err, STINT_INVALID, "exec: no program");
    if (rc == 0)
        return a.at;
    string_list_free(a.at);
    return NULL;
}
