/* SPDX-License-Identifier: MIT */
/* Queues, declares or edits one task; or queues many, one a line.
 *
 * Requests can be repeated with the same ids: a task that is there already with
 * the same content counts as queued. Lines are queued in chunks, which bounds
 * memory. If a few lines of a chunk are refused, the others are sent again
 * without them. If many are refused, the chunk is queued task by task. A chunk
 * is also queued task by task if a line may replace the task with its own id,
 * because that must not count as a repetition. Parents must be on lines before
 * their children. */
#define _GNU_SOURCE /* memmem */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "http/http_limits.h"
#include "task/public_json.h"
#include "text/json_text.h"

enum {
    CHUNK_LINES = 500,
    /* A chunk ends with the line that reaches this size. */
    CHUNK_BYTES = 1024 * 1024,
    CHUNK_TRIES = 8, /* With more bad lines, a chunk is queued task by task. */
    /* So many bad lines get all their errors. Later ones get only the first. */
    WRONG_TOLD_MAX = 1000
};

/* ---- What Redis refuses ---------------------------------------------------- */

static bool is_refusal(enum stint_code code)
{
    return code == STINT_EXISTS || code == STINT_INVALID ||
           code == STINT_NOT_FOUND || code == STINT_STATE;
}

/* Splits an error of the form "ID: FIELD what is wrong" into the field and the
 * sentence. */
static json_t *refusal_errors(const struct stint_err *err, const char *id)
{
    static const char *const fields[] = {
        "id",     "function",   "args",     "start_time", "stop_time",
        "tags",   "depends_on", "cronline", "timezone",   "durability",
        "limits", "unique",     "batch",    "broadcast"};
    const char *text = err->text[0] ? err->text : stint_code_text(err->code);
    size_t len = strlen(id);
    len = len > 90 ? 90 : len; /* The library cuts the id at this length. */
    if (!strncmp(text, id, len) && text[len] == ':')
        text += len + 1 + (text[len + 1] == ' ');
    const char *field = err->code == STINT_EXISTS ? "id" : "task";
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        size_t n = strlen(fields[i]);
        if (!strncmp(text, fields[i], n) && strchr(": ", text[n]) && text[n]) {
            field = fields[i];
            text += n + strspn(text + n, ": ");
            break;
        }
    }
    json_t *errors = json_new_object();
    json_put(errors, field, json_of_text(text));
    return errors;
}

/* If a member of `o` equals the JSON in `stored`, this gives it the same order
 * of keys. */
static void order_adopt(json_t *o, const char *name, const char *stored)
{
    json_t *v =
        stored ? json_read(stored, strlen(stored), JSON_ALLOW_NUL, NULL) : NULL;
    if (json_equal(v, json_object_get(o, name)))
        json_put(o, name, json_incref(v));
    json_decref(v);
}

/* Queues a task that Redis may have already. `json` is the text from which the
 * task was made. Redis compares bytes, so a second try puts the keys in the
 * order of the stored task. */
static int task_repeat(stint *s, stint_task *task, const char *json,
                       struct stint_err *err)
{
    int rc = stint_queue_tasks_again(s, &task, 1, NULL, NULL, NULL, NULL, err);
    if (!rc || err->code != STINT_EXISTS || !json)
        return rc;
    struct stint_status *t = stint_task_status(s, stint_task_group(task),
                                               stint_task_id(task), 0, NULL);
    if (!t)
        return rc;
    json_t *o = json_read(json, strlen(json), JSON_ALLOW_NUL, NULL);
    order_adopt(o, "args", t->args);
    order_adopt(o, "vars", t->vars);
    char *text = json_write(o, JSON_COMPACT);
    stint_task *same =
        text ? stint_task_from_json(text, strlen(text), NULL, NULL) : NULL;
    if (same) {
        *err = (struct stint_err){0};
        rc = stint_queue_tasks_again(s, &same, 1, NULL, NULL, NULL, NULL, err);
    }
    stint_task_free(same);
    free(text);
    json_decref(o);
    stint_status_free(t);
    return rc;
}

/* ---- One task -------------------------------------------------------------- */

static void queued_answer(struct http_call *c, int status, stint_task *task)
{
    const char *duplicate = stint_task_duplicate(task);
    char at[2 * STINT_NAME_LEN + STINT_ID_LEN + 200];
    snprintf(at, sizeof at, "%s/api/v1/tasks/%s?group_name=%s",
             call_base_path(c), stint_task_id(task), stint_task_group(task));
    call_header(c, "Location", at);
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(stint_task_id(task)));
    json_put(o, "errors", json_new_object());
    api_time_warning_put(o, call_body(c));
    if (duplicate)
        json_put(o, "duplicate", json_of_text(duplicate));
    const char *declared = stint_task_declared(task);
    if (declared) {
        json_put(o, "declared", json_of_text(declared));
        if (stint_task_is_stopped(task))
            json_put(o, "stopped", json_boolean(true));
        status = strcmp(declared, "created") ? 200 : 201;
    }
    call_json(c, duplicate ? 200 : status, o);
}

static int task_queue(stint *s, struct http_call *c, stint_task *task,
                      const char *json, struct stint_err *err)
{
    if (!stint_queue_tasks(s, &task, 1, NULL, NULL, NULL, NULL, err)) {
        queued_answer(c, 201, task);
        return 0;
    }
    /* An earlier try of the same request may have queued the task. */
    if (err->code == STINT_EXISTS && !stint_task_declared(task)) {
        *err = (struct stint_err){0};
        if (!task_repeat(s, task, json, err)) {
            queued_answer(c, 200, task);
            return 0;
        }
    }
    if (!is_refusal(err->code) ||
        (err->code == STINT_STATE && stint_task_declared(task)))
        return -1;
    bool exists = err->code == STINT_EXISTS;
    call_problem(c, exists ? 409 : 400, exists ? "exists" : "invalid",
                 err->text, refusal_errors(err, stint_task_id(task)));
    return 0;
}

/* Checks the times strictly, because a person may have typed them into a
 * form. */
static bool times_check(struct http_call *c, const json_t *o)
{
    bool has_zone = json_is_string(json_object_get(o, "timezone"));
    return input_time(c, "start_time",
                      json_string_value(json_object_get(o, "start_time")),
                      has_zone) &&
           input_time(c, "stop_time",
                      json_string_value(json_object_get(o, "stop_time")),
                      has_zone);
}

int api_queue_object(stint *s, struct http_call *c, const json_t *o,
                     bool declares, struct stint_err *err)
{
    if (!times_check(c, o))
        return 0;
    char *json = json_write(o, JSON_COMPACT);
    if (!json) {
        err->code = STINT_NOMEM;
        return -1;
    }
    struct stint_errors errors = {0};
    stint_task *task = stint_task_from_json(json, strlen(json), &errors, err);
    int rc = -1;
    if (!task && err->code == STINT_INVALID) {
        call_problem(c, 400, "invalid", err->text, errors_json(&errors));
        rc = 0;
    } else if (task && !(declares && stint_task_declare(task, err))) {
        rc = task_queue(s, c, task, json, err);
    }
    free(json);
    stint_task_free(task);
    return rc;
}

int api_queue(stint *s, struct http_call *c, struct stint_err *err)
{
    return api_queue_object(s, c, call_body(c), false, err);
}

/* Adds a value from the URL to `o`, unless it is NULL. The body may repeat the
 * value, but must not contradict it. */
static bool name_add(struct http_call *c, json_t *o, const char *name,
                     const char *value)
{
    const char *given;
    if (!member_text(c, o, name, &given))
        return false;
    if (given && value && strcmp(given, value))
        return input_refuse(c, name, "differs from the one in the URL");
    if (value)
        json_put(o, name, json_of_text(value));
    return true;
}

int api_declare(stint *s, struct http_call *c, struct stint_err *err)
{
    int rc = 0;
    json_t *o = json_deep_copy(call_body(c));
    if (!o) {
        err->code = STINT_NOMEM;
        return -1;
    }
    if (name_add(c, o, "id", call_segment(c, "id")) &&
        name_add(c, o, "group_name", call_query(c, "group_name")))
        rc = api_queue_object(s, c, o, true, err);
    json_decref(o);
    return rc;
}

int api_edit(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *id = call_segment(c, "id");
    struct stint_errors errors = {0};
    if (!times_check(c, call_body(c)))
        return 0;
    /* The audit log reads the body, so hidden values go into a copy. */
    json_t *changes = json_deep_copy(call_body(c));
    int rc = api_edit_restore(s, c, changes, err);
    char *json = rc > 0 ? json_write(changes, JSON_COMPACT) : NULL;
    json_decref(changes);
    if (rc <= 0)
        return rc;
    if (!json) {
        err->code = STINT_NOMEM;
        return -1;
    }
    rc =
        stint_edit_task(s, call_query(c, "group_name"), id, json, &errors, err);
    free(json);
    if (rc < 0 && !errors.n)
        return -1;
    if (rc < 0) {
        call_problem(c, 400, "invalid", err->text, errors_json(&errors));
        return 0;
    }
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(id));
    json_put(o, "changed", json_boolean(rc));
    api_time_warning_put(o, call_body(c));
    call_json(c, 200, o);
    return 0;
}

/* ---- Lines ----------------------------------------------------------------- */

enum line_state { LINE_WAITS, LINE_TWICE, LINE_QUEUED, LINE_BAD };

struct line {
    stint_task *task; /* NULL if the line is no valid task */
    char *json;       /* the text of the line, or NULL */
    enum line_state state;
    char *errors; /* a JSON object; NULL means {} */
};

struct bulk {
    stint *s;
    struct http_call *c;
    size_t n; /* lines of the chunk */
    struct line lines[CHUNK_LINES];
    size_t n_wrong;
    bool family;          /* a task of the chunk may depend on others */
    bool replaces;        /* a task may replace the one with its id */
    struct stint_err why; /* why Redis has not answered */
    char *answer;
    size_t len, room;
};

static void line_refuse(struct bulk *b, struct line *line, json_t *errors)
{
    if (b->n_wrong++ >= WRONG_TOLD_MAX) {
        const char *key;
        json_t *v, *first = json_new_object();
        json_object_foreach (errors, key, v) {
            json_put(first, key, json_incref(v));
            break;
        }
        json_decref(errors);
        errors = first;
    }
    line->state = LINE_BAD;
    line->errors = json_dumps(errors, JSON_COMPACT);
    json_decref(errors);
}

static bool has_word(const char *text, size_t len, const char *word)
{
    return memmem(text, len, word, strlen(word)) != NULL;
}

/* Reads the next chunk of lines. Returns false if there are no more. */
static bool chunk_take(struct bulk *b)
{
    size_t len, bytes = 0;
    const char *text;
    b->n = 0;
    b->family = b->replaces = false;
    while (b->n < CHUNK_LINES && bytes < CHUNK_BYTES &&
           (text = call_line(b->c, &len))) {
        struct line *line = &b->lines[b->n++];
        struct stint_errors errors = {0};
        struct stint_err why = {0};
        *line = (struct line){.json = strndup(text, len)};
        bytes += len;
        line->task = stint_task_from_json(text, len, &errors, &why);
        if (!line->task)
            line_refuse(b, line,
                        errors.n ? errors_json(&errors)
                                 : refusal_errors(&why, ""));
        b->family |= has_word(text, len, "depends_on");
        b->replaces |=
            has_word(text, len, "\"replace\"") && has_word(text, len, "\"id\"");
    }
    return b->n > 0;
}

/* Queues one task, and notes the result in its line. Returns -1 and sets b->why
 * if Redis has failed. */
static int line_queue(struct bulk *b, struct line *line)
{
    struct stint_err err = {0};
    int rc = b->replaces ? stint_queue_tasks(b->s, &line->task, 1, NULL, NULL,
                                             NULL, NULL, &err)
                         : -1;
    if (rc && (!b->replaces || err.code == STINT_EXISTS)) {
        err = (struct stint_err){0};
        rc = task_repeat(b->s, line->task, line->json, &err);
    }
    if (!rc) {
        line->state = LINE_QUEUED;
        return 0;
    }
    if (is_refusal(err.code)) {
        line_refuse(b, line, refusal_errors(&err, stint_task_id(line->task)));
        return 0;
    }
    b->why = err;
    return -1;
}

static int lines_queue(struct bulk *b, enum line_state state)
{
    for (size_t i = 0; i < b->n; i++)
        if (b->lines[i].state == state && line_queue(b, &b->lines[i]))
            return -1;
    return 0;
}

/* Tries to queue all waiting tasks in one call, and sets *n to their number.
 * Returns 0 if all are queued or one more line is settled. Returns -1 and sets
 * b->why if Redis has failed. */
static int chunk_try(struct bulk *b, size_t *n)
{
    stint_task *tasks[CHUNK_LINES];
    size_t of[CHUNK_LINES], done = 0, bad = 0;
    struct stint_err err = {0};
    *n = 0;
    for (size_t i = 0; i < b->n; i++)
        if (b->lines[i].state == LINE_WAITS) {
            of[*n] = i;
            tasks[(*n)++] = b->lines[i].task;
        }
    if (*n == 0)
        return 0;
    int rc =
        stint_queue_tasks_again(b->s, tasks, *n, &done, &bad, NULL, NULL, &err);
    if (rc && !is_refusal(err.code)) {
        b->why = err;
        return -1;
    }
    if (rc && b->family)
        /* Parents were sent first, so only the next try tells which tasks are
         * queued. */
        done = 0;
    for (size_t i = 0; i < (rc ? done : *n); i++)
        b->lines[of[i]].state = LINE_QUEUED;
    if (!rc || bad >= *n)
        return 0;
    if (err.code == STINT_EXISTS) /* The id may also be in the chunk twice. */
        b->lines[of[bad]].state = LINE_TWICE;
    else
        line_refuse(b, &b->lines[of[bad]],
                    refusal_errors(&err, stint_task_id(tasks[bad])));
    return 0;
}

static int chunk_queue(struct bulk *b)
{
    size_t n = !b->replaces;
    int rc = 0;
    for (int tries = 0; tries < CHUNK_TRIES && n && !rc; tries++)
        rc = chunk_try(b, &n);
    if (!rc)
        rc = lines_queue(b, LINE_WAITS);
    return rc ? rc : lines_queue(b, LINE_TWICE);
}

static void answer_add(struct bulk *b, const char *text)
{
    size_t len = strlen(text);
    if (b->room - b->len < len) {
        b->room = 2 * (b->room + len);
        char *more = realloc(b->answer, b->room);
        if (!more) {
            fputs("stint: out of memory\n", stderr);
            abort();
        }
        b->answer = more;
    }
    memcpy(b->answer + b->len, text, len);
    b->len += len;
}

/* Adds {"id":…,"errors":{…}} to the answer. Ids need no escapes. */
static void line_answer(struct bulk *b, struct line *line)
{
    char *lost = NULL;
    if (line->state != LINE_QUEUED && !line->errors) {
        json_t *errors = json_new_object();
        json_put(errors, "redis",
                 json_of_text(b->why.text[0] ? b->why.text
                                             : stint_code_text(b->why.code)));
        lost = json_dumps(errors, JSON_COMPACT);
        json_decref(errors);
    }
    const char *errors = lost ? lost : line->errors ? line->errors : "{}";
    answer_add(b, "{\"id\":");
    if (line->task && line->state != LINE_BAD) {
        answer_add(b, "\"");
        answer_add(b, stint_task_id(line->task));
        answer_add(b, "\"");
    } else
        answer_add(b, "null");
    answer_add(b, ",\"errors\":");
    answer_add(b, errors);
    if (stint_task_duplicate(line->task)) {
        answer_add(b, ",\"duplicate\":\"");
        answer_add(b, stint_task_duplicate(line->task));
        answer_add(b, "\"");
    }
    answer_add(b, "}\n");
    free(lost);
}

static void chunk_free(struct bulk *b)
{
    for (size_t i = 0; i < b->n; i++) {
        stint_task_free(b->lines[i].task);
        free(b->lines[i].json);
        free(b->lines[i].errors);
    }
    b->n = 0;
}

static void chunk_answer(struct bulk *b)
{
    for (size_t i = 0; i < b->n; i++)
        line_answer(b, &b->lines[i]);
    chunk_free(b);
}

static bool is_untouched(const struct bulk *b)
{
    for (size_t i = 0; i < b->n; i++)
        if (b->lines[i].state == LINE_QUEUED)
            return false;
    return b->why.code != STINT_UNKNOWN;
}

/* When Redis is lost, the remaining lines are answered without a try, so that
 * the client knows which to send again. If nothing was queued before, the whole
 * request fails, and this returns -1. */
static int bulk_run(struct bulk *b, struct stint_err *err)
{
    bool lost = false;
    size_t lines = 0;
    while (lines < BULK_LINES_MAX && chunk_take(b)) {
        if (!lost && chunk_queue(b)) {
            lost = true;
            *err = b->why;
            if (lines == 0 && is_untouched(b))
                return -1;
        }
        lines += b->n;
        chunk_answer(b);
    }
    size_t len;
    char text[120];
    snprintf(text, sizeof text,
             "{\"id\":null,\"errors\":{\"task\":\"this and what follows is not "
             "looked at: over %d lines\"}}\n",
             BULK_LINES_MAX);
    if (lines >= BULK_LINES_MAX && call_line(b->c, &len))
        answer_add(b, text);
    return 0;
}

int api_queue_lines(stint *s, struct http_call *c, struct stint_err *err)
{
    struct bulk *b = calloc(1, sizeof *b);
    if (!b) {
        err->code = STINT_NOMEM;
        return -1;
    }
    b->s = s;
    b->c = c;
    int rc = bulk_run(b, err);
    if (rc)
        chunk_free(b);
    else
        call_bytes(c, 200, "application/x-ndjson", b->answer ? b->answer : "",
                   b->len);
    free(b->answer);
    free(b);
    return rc;
}
