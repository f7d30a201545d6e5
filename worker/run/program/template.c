/* SPDX-License-Identifier: MIT */
/* Both the check of a configuration and filling a run's argv read elements by
 * token_read: so a template that was accepted can be filled. There is no shell,
 * so nothing is quoted. A task's value must stay a value: it becomes neither a
 * part of a shell's script nor an option. */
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
#include "shell.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/json_text.h"

struct argv {
    char **at;
    size_t n, cap;
    int allows_options; /* A task's value may begin with a dash here. */
    int is_for_script;  /* The arguments go to a shell's script. */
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

/* A placeholder that is the whole script is meant to be run. */
static int script_check(const char *script, struct stint_err *err)
{
    const char *p = script;
    struct token t;

    while (token_read(&p, &t) == TOKEN_LITERAL)
        continue;
    if (t.kind == TOKEN_END || (t.text == script + 1 && *p == '\0'))
        return 0;
    int len = t.len < 24 ? (int)t.len : 24;
    return err_set(err, STINT_INVALID,
                   "exec: the shell would run {%.*s} as code. Pass it as $1: "
                   "[\"sh\", \"-c\", \"echo \\\"$1\\\"\", \"sh\", \"{%.*s}\"]",
                   len, t.text, len, t.text);
}

int program_check(const struct program *p, struct stint_err *err)
{
    if (!p->argv || !p->argv[0] || !p->argv[0][0])
        return err_set(err, STINT_INVALID, "exec: no program");
    for (size_t i = 0; p->argv[i]; i++)
        if (element_check(p->argv[i], err) < 0)
            return -1;
    /* The shell may stand behind a program such as env or sudo. */
    for (size_t i = 0; p->argv[i]; i++) {
        const char *script = shell_script(p->argv + i);

        if (script && script_check(script, err) < 0)
            return -1;
    }
    return 0;
}

static int nomem(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory, or arguments too big");
}

/* The error never quotes the value, which may be encrypted in Redis. */
static int value_refuse(const struct token *t, const char *why,
                        struct stint_err *err)
{
    return err_set(err, STINT_INVALID, "%.*s %s",
                   (int)(t->len < 80 ? t->len : 80), t->text, why);
}

/* For these placeholders, null is the documented way to say "none". */
static int may_be_null(const struct token *t, int is_whole)
{
    return t->kind == TOKEN_STATE || t->kind == TOKEN_SIGNAL ||
           (t->kind == TOKEN_RESULT && is_whole);
}

/* `is_whole` says that the placeholder is a whole argument. */
static int value_add(struct buf *b, const json_t *value, const struct token *t,
                     int is_whole, struct stint_err *err)
{
    char *text;
    int rc;

    if (!value)
        return value_refuse(t, "is missing", err);
    if (json_is_null(value) && !may_be_null(t, is_whole))
        return value_refuse(t, "is null", err);
    if (json_is_string(value)) {
        const char *s = json_string_value(value);
        size_t len = json_string_length(value);

        if (memchr(s, '\0', len))
            return value_refuse(t, "contains a NUL byte", err);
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

static const json_t *parent_value(const struct token *t, json_t *parents)
{
    const json_t *parent = parent_find(t, parents);
    const json_t *result = json_object_get(parent, "result");

    if (t->kind == TOKEN_STATUS)
        return json_object_get(parent, "status");
    return parent && !result ? json_null() : result;
}

static const json_t *step_value(const struct run *run, const char *key)
{
    const json_t *value =
        json_object_get(json_object_get(run->task, "step"), key);

    return value ? value : json_null();
}

/* Returns the value of a placeholder, or NULL if the task's JSON has none. For
 * {args}, it returns the first argument. */
static const json_t *token_value(const struct token *t, const struct run *run)
{
    const json_t *args = json_object_get(run->task, "args");

    switch (t->kind) {
    case TOKEN_ARGS: return json_array_get(args, 0);
    case TOKEN_ARG: return json_array_get(args, t->index);
    case TOKEN_VAR: return token_find(t, json_object_get(run->task, "vars"));
    case TOKEN_RESULT:
    case TOKEN_STATUS: return parent_value(t, run->parents);
    case TOKEN_STATE: return step_value(run, "state");
    case TOKEN_SIGNAL: return step_value(run, "signal");
    case TOKEN_LITERAL:
    case TOKEN_ID:
    case TOKEN_END:
    case TOKEN_BAD: break;
    }
    return NULL;
}

static int args_add(struct buf *b, const struct token *t, const json_t *args,
                    struct stint_err *err)
{
    for (size_t i = 0; i < json_array_size(args); i++) {
        if (i > 0 && buf_add(b, " ", 1) < 0)
            return nomem(err);
        if (value_add(b, json_array_get(args, i), t, 0, err) < 0)
            return -1;
    }
    return 0;
}

static int token_add(struct buf *b, const struct token *t, int is_whole,
                     const struct run *run, struct stint_err *err)
{
    if (t->kind == TOKEN_BAD)
        return err_set(err, STINT_INVALID, "exec: a wrong template");
    if (t->kind == TOKEN_LITERAL)
        return buf_add(b, t->text, t->len) < 0 ? nomem(err) : 0;
    if (t->kind == TOKEN_ID)
        return buf_add_str(b, run->id) < 0 ? nomem(err) : 0;
    if (t->kind == TOKEN_ARGS)
        return args_add(b, t, json_object_get(run->task, "args"), err);
    if ((t->kind == TOKEN_RESULT || t->kind == TOKEN_STATUS) &&
        json_is_string(run->parents))
        return err_set(err, STINT_INVALID, "%s",
                       json_string_value(run->parents));
    return value_add(b, token_value(t, run), t, is_whole, err);
}

/* Takes the buffer's text as one element. That begins with the token `first`,
 * which has `value`. An empty value may leave a dash of the template in front,
 * so the whole text decides. A dash by itself is no option. */
static int argv_add(struct argv *a, struct buf *b, const struct token *first,
                    const json_t *value, struct stint_err *err)
{
    char *text;

    if (b->len > 1 && b->data[0] == '-' && first->kind != TOKEN_LITERAL &&
        !json_is_number(value) && !a->allows_options)
        return value_refuse(
            first,
            a->is_for_script
                ? "would become an option: if the script treats it as a value, "
                  "set \"allow_options\": true"
                : "would become an option: in exec, put \"--\" before it, or "
                  "for the value of an option set \"allow_options\": true",
            err);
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

    for (size_t i = 0; i < json_array_size(args); i++) {
        const json_t *value = json_array_get(args, i);

        if (value_add(b, value, t, 1, err) < 0 ||
            argv_add(a, b, t, value, err) < 0)
            return -1;
    }
    return 0;
}

static int element_fill(struct argv *a, struct buf *b, const char *element,
                        const struct run *run, struct stint_err *err)
{
    const char *p = element;
    struct token first = {0};

    token_read(&p, &first);
    int is_whole = *p == '\0';
    if (first.kind == TOKEN_ARGS && is_whole)
        return args_expand(a, b, run, &first, err);
    for (struct token t = first; t.kind != TOKEN_END; token_read(&p, &t))
        if (token_add(b, &t, is_whole, run, err) < 0)
            return -1;
    return argv_add(a, b, &first, token_value(&first, run), err);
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

/* Returns the index of the argument that a shell's script gets as $0, or 0 if the
 * command has no script. */
static size_t script_name_index(char *const *argv)
{
    const char *script = NULL;

    for (size_t i = 0; argv[i]; i++) {
        if (argv[i] == script)
            return i + 1;
        script = script ? script : shell_script(argv + i);
    }
    return 0;
}

char **template_fill(const struct program *p, struct run *run,
                     struct stint_err *err)
{
    /* A task that is the whole command also has its options. */
    struct argv a = {.allows_options = p->allows_options ||
                                       strcmp(p->argv[0], "{args}") == 0};
    struct buf b;
    int rc = task_parse(p, run, err);

    buf_init(&b, PAYLOAD_BYTES_MAX * 2);
    size_t name = script_name_index(p->argv);
    a.is_for_script = name > 0;
    for (size_t i = 0; rc == 0 && p->argv[i]; i++) {
        rc = element_fill(&a, &b, p->argv[i], run, err);
        /* Up to $0, a "--" never reaches the programs of a script. */
        a.allows_options |= i > name && strcmp(p->argv[i], "--") == 0;
    }
    buf_close(&b);
    if (rc == 0 && (a.n == 0 || a.at[0][0] == '\0'))
        rc = err_set(err, STINT_INVALID, "exec: no program");
    if (rc == 0)
        return a.at;
    string_list_free(a.at);
    return NULL;
}
