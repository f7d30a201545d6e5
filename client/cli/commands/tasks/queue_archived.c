/* SPDX-License-Identifier: MIT */
/* Turns the lines of an archive into a file of tasks, which queue_file.c checks
 * and queues. Each task stands on the line of its source, so that all messages
 * name the user's lines. Of several lines of one task, the latest end counts. A
 * child gets no task, because its workflow calls it anew. */
#include "queue_archived.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "input/archive_lines.h"
#include "text/json_text.h"

enum { BAD_SHOWN = 20 };

struct converter {
    const char *name; /* of the file, for messages */
    FILE *out;
    /* GROUP/ID -> its line's `number` and `end`, and either its new `task` as
     * text or the GROUP/ID of its `workflow`. They are in the order of the lines. */
    json_t *entries;
    size_t n_bad;
};

/* Returns why a value cannot go to a new task, or NULL. The parser has bounded
 * the depth. */
static const char *value_obstacle(json_t *v)
{
    const char *name, *why = NULL;
    const char *text = json_string_value(v);
    const char *kind =
        json_string_value(json_array_get(json_object_get(v, "$stint"), 0));
    json_t *inner;
    if (text != NULL && strcmp(text, JSON_HIDDEN) == 0)
        return "lacks values: the archiver has hidden some";
    if (kind != NULL && strcmp(kind, "blob") == 0)
        return "has the handle of a blob, which is deleted with its workflow";
    for (size_t i = 0; why == NULL && i < json_array_size(v); i++)
        why = value_obstacle(json_array_get(v, i));
    json_object_foreach (v, name, inner)
        why = why != NULL ? why : value_obstacle(inner);
    return why;
}

/* Returns the new task. It leaves out what is empty, so that the options of the
 * function and of the command line apply. */
static json_t *task_of(const json_t *line)
{
    static const char *const names[] = {
        "function", "args", "vars", "tags", "group_name", "limits", "context"};
    json_t *task = json_new_object();
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        json_t *v = json_object_get(line, names[i]);
        if (json_is_string(v) || json_array_size(v) + json_object_size(v) > 0)
            json_put(task, names[i], json_incref(v));
    }
    return task;
}

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

static bool is_child(const json_t *line)
{
    return json_is_string(json_object_get(line, "workflow_id"));
}

/* Returns why the line cannot be queued, or NULL. */
static const char *line_obstacle(const json_t *line, json_t *task)
{
    if (line == NULL)
        return "is no line of an archive";
    if (json_is_true(json_object_get(line, "round")))
        return "lacks values: it is a round of a schedule, which has no "
               "arguments. Use run-now";
    if (is_child(line))
        return NULL;
    if (json_is_null(json_object_get(line, "args")) ||
        json_object_get(line, "args") == NULL)
        return "lacks values: it was written with --no-values";
    return value_obstacle(task);
}

static void line_refuse(struct converter *c, size_t number, const char *why)
{
    if (c->n_bad++ < BAD_SHOWN)
        message("%s:%zu: %s", c->name, number, why);
}

/* Returns GROUP/ID, made of these two members. */
static json_t *ref_of(const json_t *line, const char *group, const char *id)
{
    json_t *ref =
        json_sprintf("%s/%s", text_of(line, group), text_of(line, id));
    check(ref != NULL);
    return ref;
}

static json_t *entry_of(const json_t *line, const json_t *task, size_t number)
{
    json_t *entry = json_new_object();
    json_put(entry, "number", json_integer((json_int_t)number));
    json_put(entry, "end", json_incref(json_object_get(line, "end_time")));
    if (is_child(line)) {
        json_put(entry, "workflow",
                 ref_of(line, "workflow_group", "workflow_id"));
        return entry;
    }
    char *written = json_write(task, JSON_COMPACT);
    check(written != NULL);
    json_put(entry, "task", json_string_nocheck(written));
    free(written);
    return entry;
}

/* An archive_text_fn. */
static void line_convert(const char *text, size_t len, size_t number, void *arg)
{
    struct converter *c = arg;
    json_t *line = archive_lines_parse(text, len), *task = task_of(line);
    const char *why = line_obstacle(line, task);
    json_t *ref = ref_of(line, "group_name", "id");
    const char *key = json_string_value(ref);
    if (why != NULL)
        line_refuse(c, number, why);
    /* All times have the same form, so they sort as strings. */
    if (line != NULL &&
        strcmp(text_of(line, "end_time"),
               text_of(json_object_get(c->entries, key), "end")) >= 0) {
        json_object_del(c->entries, key);
        json_put(c->entries, key, entry_of(line, task, number));
    }
    json_decref(ref);
    json_decref(task);
    json_decref(line);
}

/* Writes the tasks, and refuses each child whose workflow has no line. */
static void entries_write(struct converter *c)
{
    const char *key;
    json_t *entry;
    size_t at = 1;
    json_object_foreach (c->entries, key, entry) {
        const char *workflow = text_of(entry, "workflow");
        size_t number =
            (size_t)json_integer_value(json_object_get(entry, "number"));
        if (*workflow != '\0' && json_object_get(c->entries, workflow) == NULL)
            line_refuse(c, number,
                        "is the child of a workflow that has no line here. "
                        "Queue the workflow instead");
        for (; at < number; at++)
            fputc('\n', c->out);
        fputs(text_of(entry, "task"), c->out);
    }
}

/* Makes the tasks the standard input. Returns the exit status. */
static int file_convert(struct converter *c, FILE *in)
{
    const char *fault = archive_lines_read(in, line_convert, c);
    if (fault != NULL)
        message("%s: %s", c->name, fault);
    else
        entries_write(c);
    if (c->n_bad > BAD_SHOWN)
        message("%s: %zu more bad lines", c->name, c->n_bad - BAD_SHOWN);
    if (fault != NULL || c->n_bad > 0)
        return EXIT_USAGE;
    if (fflush(c->out) || ferror(c->out) || fseek(c->out, 0, SEEK_SET) ||
        dup2(fileno(c->out), STDIN_FILENO) < 0) {
        message("a temporary file: %s", strerror(errno));
        return EXIT_FAILED;
    }
    return EXIT_DONE;
}

int queue_archived_run(const struct common *common, const struct queue_file *f)
{
    bool is_stdin = strcmp(f->path, "-") == 0;
    struct converter c = {.name = is_stdin ? "stdin" : f->path,
                          .entries = json_new_object()};
    int status = EXIT_USAGE;
    FILE *in = is_stdin ? stdin : fopen(f->path, "re");
    c.out = in != NULL ? tmpfile() : NULL;
    if (c.out == NULL) {
        message("%s: %s", in == NULL ? c.name : "a temporary file",
                strerror(errno));
    } else {
        status = file_convert(&c, in);
        fclose(c.out);
    }
    if (in != NULL && !is_stdin)
        fclose(in);
    json_decref(c.entries);
    if (status != EXIT_DONE) {
        message("%s: nothing was queued", c.name);
        return status;
    }
    struct queue_file tasks = *f;
    tasks.path = "-";
    tasks.name = c.name;
    return queue_file_run(common, &tasks);
}
