/* SPDX-License-Identifier: MIT */
/* Turns the lines of an archive into a file of tasks, which queue_file.c checks
 * and queues. Each task stands on the line of its source, so that all messages
 * name the user's lines. */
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
    size_t n_lines; /* in `out` */
    json_t *seen;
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

/* Returns why the line cannot be queued, or NULL. */
static const char *line_obstacle(const json_t *line, json_t *task)
{
    if (line == NULL)
        return "is no line of an archive";
    if (json_is_true(json_object_get(line, "round")))
        return "lacks values: it is a round of a schedule, which has no "
               "arguments. Use run-now";
    if (json_is_string(json_object_get(line, "workflow_id")))
        return "is the child of a workflow. Queue the workflow instead";
    if (json_is_null(json_object_get(line, "args")) ||
        json_object_get(line, "args") == NULL)
        return "lacks values: it was written with --no-values";
    return value_obstacle(task);
}

/* An archive_text_fn. */
static void line_convert(const char *text, size_t len, size_t number, void *arg)
{
    struct converter *c = arg;
    json_t *line = archive_lines_parse(text, len), *task = task_of(line);
    const char *why = line_obstacle(line, task);
    if (why != NULL && c->n_bad++ < BAD_SHOWN)
        message("%s:%zu: %s", c->name, number, why);
    if (c->n_bad == 0 && !archive_lines_repeats(c->seen, line)) {
        char *written = json_write(task, JSON_COMPACT);
        check(written != NULL);
        for (; c->n_lines + 1 < number; c->n_lines++)
            fputc('\n', c->out);
        fputs(written, c->out);
        free(written);
    }
    json_decref(task);
    json_decref(line);
}

/* Makes the tasks the standard input. Returns the exit status. */
static int file_convert(struct converter *c, FILE *in)
{
    const char *fault = archive_lines_read(in, line_convert, c);
    if (fault != NULL)
        message("%s: %s", c->name, fault);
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
                          .seen = json_new_object()};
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
    json_decref(c.seen);
    if (status != EXIT_DONE) {
        message("%s: nothing was queued", c.name);
        return status;
    }
    struct queue_file tasks = *f;
    tasks.path = "-";
    tasks.name = c.name;
    return queue_file_run(common, &tasks);
}
