/* SPDX-License-Identifier: MIT */
#include "worker_child.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bounds.h"

/* ---- The command of the child -------------------------------------------- */

/* The Python that pip's launcher or the user names, or that of the active
 * virtualenv, or of one in this directory. */
static json_t *python_find(void)
{
    const char *named = getenv("STINT_PYTHON");
    if (named != NULL && named[0] != '\0')
        return json_string(named);
    const char *active = getenv("VIRTUAL_ENV");
    if (active != NULL && active[0] != '\0')
        return json_sprintf("%s/bin/python", active);
    if (access(".venv/bin/python", X_OK) == 0)
        return json_string(".venv/bin/python");
    if (access("venv/bin/python", X_OK) == 0)
        return json_string("venv/bin/python");
    return json_string("python3");
}

/* Does nothing if the value is NULL. Returns -1 if it is not UTF-8. */
static int flag_add(json_t *argv, const char *flag, const char *value)
{
    return value == NULL ? 0
                         : json_array_append_new(
                               argv, json_sprintf("--%s=%s", flag, value));
}

json_t *child_flags_celery(const struct child_flags *f, const char *job)
{
    json_t *argv =
        json_pack("[o,s,s,s,s]", python_find(), f->reload ? "-Bm" : "-m",
                  "stint.celery", job, f->celery);
    int rc =
        flag_add(argv, "name", f->name) | flag_add(argv, "log-level", f->level);
    for (size_t i = 0; i < f->queues->n; i++)
        rc |= flag_add(argv, "queues", f->queues->at[i]);
    if (rc == 0)
        return argv;
    json_decref(argv);
    return NULL;
}

int child_flags_set_user(const struct child_flags *f)
{
    for (size_t i = 0; i < f->set.n; i++)
        if (strncmp(f->set.at[i], "user=", strlen("user=")) == 0)
            return 1;
    return 0;
}

json_t *child_flags_django(const struct child_flags *f)
{
    return json_pack("[o,s,s,s*]", python_find(), f->reload ? "-Bm" : "-m",
                     "stint._django_settings",
                     f->queues->n > 0 ? "--no-groups" : NULL);
}

static json_t *python_child(const struct child_flags *f)
{
    if (f->celery != NULL)
        return child_flags_celery(f, "serve");
    /* -B: cached bytecode hides a second change within the same second. */
    json_t *argv =
        json_pack("[o,s,s]", python_find(), f->reload ? "-Bm" : "-m", "stint");
    struct words modules = {0};
    if (f->django)
        json_array_append_new(argv, json_string("--django"));
    words_split(&f->python, &modules);
    for (size_t i = 0; i < modules.n; i++)
        if (json_array_append_new(argv, json_string(modules.at[i])) < 0) {
            json_decref(argv);
            argv = NULL;
            break;
        }
    words_free_copies(&modules);
    return argv;
}

/* Runs before a TypeScript file. It loads the project's tsx, or else relies on
 * Node.js to strip the types. It has no braces, which would be placeholders, and
 * no ?, # or %, which a URL would read. */
static const char typescript_loader[] =
    "data:text/javascript,"
    "const file = process.argv[1] || '/';"
    "const url = await import('node:url');"
    "await import('node:module')"
    ".then((m) => m.createRequire(file).resolve('tsx'))"
    ".then((tsx) => import(url.pathToFileURL(tsx)), () =>"
    " !file.endsWith('.tsx') ||"
    " process.exit(console.error('stint: Node.js cannot run ' + file +"
    " ': npm install tsx') || 1));";

static int is_typescript(const char *file)
{
    static const char *const endings[] = {".ts", ".mts", ".cts", ".tsx"};
    const char *dot = strrchr(file, '.');
    for (size_t i = 0; dot && i < sizeof endings / sizeof *endings; i++)
        if (strcmp(dot, endings[i]) == 0)
            return 1;
    return 0;
}

static json_t *node_child(const char *file)
{
    if (is_typescript(file))
        return json_pack("[s,s,s,s,s]", "node", "--import", typescript_loader,
                         "--", file);
    return json_pack("[s,s,s]", "node", "--", file);
}

/* ---- The entry ----------------------------------------------------------- */

static int is_python(const struct child_flags *f)
{
    return f->python.n > 0 || f->django || f->celery != NULL;
}

static int is_given(int64_t number)
{
    return number != INT64_MIN;
}

int child_flags_are_given(const struct child_flags *f)
{
    return is_python(f) || f->node != NULL || is_given(f->attach);
}

/* Flags that need others. */
static int needs_check(const struct command *c, const struct child_flags *f)
{
    const char *of_python = is_given(f->threads) ? "--threads"
                            : f->preload         ? "--preload"
                                                 : NULL;
    const char *of_process = is_given(f->processes)   ? "--processes"
                             : is_given(f->max_tasks) ? "--max-tasks"
                             : f->max_rss != NULL     ? "--max-rss"
                                                      : NULL;
    if (f->celery != NULL &&
        (f->python.n > 0 || f->django || f->node || is_given(f->attach)))
        return usage_fail(c, "--celery: does not go with --python, --django, "
                             "--node or --attach");
    if (is_python(f) && f->node)
        return usage_fail(c, "--python, --node: start a worker for each");
    if (is_given(f->attach) && (is_python(f) || f->node || f->reload))
        return usage_fail(c, "--attach: does not go with --python, --node, "
                             "--django or --reload");
    if (of_python != NULL && !is_python(f))
        return usage_fail(c, "%s: needs --python or --django", of_python);
    if (of_process != NULL && !is_python(f) && !f->node)
        return usage_fail(c, "%s: needs --python or --node", of_process);
    if (f->set.n > 0 && !child_flags_are_given(f))
        return usage_fail(c, "--set: needs --python or --node");
    return -1;
}

int child_flags_check(const struct command *c, const struct child_flags *f)
{
    int status = needs_check(c, f);
    if (status >= 0)
        return status;
    if (f->node && access(f->node, R_OK) < 0)
        return usage_fail(c, "--node: %s: %s", f->node, strerror(errno));
    if (is_given(f->processes) &&
        (f->processes < 1 || f->processes > CONCURRENCY_MAX))
        return usage_fail(c, "--processes: must be from 1 to %d",
                          CONCURRENCY_MAX);
    if (is_given(f->threads) &&
        (f->threads < 1 || f->threads > CONCURRENCY_MAX))
        return usage_fail(c, "--threads: must be from 1 to %d",
                          CONCURRENCY_MAX);
    for (size_t i = 0; i < f->set.n; i++)
        if (f->set.at[i][0] == '=' || strchr(f->set.at[i], '=') == NULL)
            return usage_fail(c, "--set: must be KEY=VALUE, such as nice=5");
    return -1;
}

/* JSON, or else a text: 512M needs no quotes. */
static json_t *value_read(const char *text)
{
    json_t *value = json_loads(text, JSON_DECODE_ANY, NULL);
    return value != NULL ? value : json_string(text);
}

static json_t *count_write(int64_t number)
{
    return is_given(number) ? json_integer(number) : NULL;
}

static json_t *entry_make(const struct child_flags *f)
{
    if (is_given(f->attach))
        return json_pack("{s:I}", "attach", (json_int_t)f->attach);
    return json_pack("{s:o, s:o*, s:o*, s:o*, s:o*, s:o*}", "child",
                     f->node ? node_child(f->node) : python_child(f),
                     "processes", count_write(f->processes), "threads",
                     count_write(f->threads), "max_tasks",
                     count_write(f->max_tasks), "preload",
                     f->preload ? json_true() : NULL, "log_output",
                     f->logs_output ? json_true() : NULL);
}

/* The worker judges the keys and values, as those of a file. */
char *child_flags_write(const struct child_flags *f)
{
    json_t *entry = entry_make(f);
    int rc = f->max_rss == NULL ? 0
                                : json_object_set_new(entry, "max_rss",
                                                      value_read(f->max_rss));
    for (size_t i = 0; i < f->set.n && rc == 0; i++) {
        const char *key = f->set.at[i], *value = strchr(key, '=') + 1;
        char *name = text_copy(key, (size_t)(value - key) - 1);
        rc = json_object_set_new(entry, name, value_read(value));
        free(name);
    }
    json_t *tasks = json_pack("{s:o}", "*", entry);
    char *text = rc == 0 ? json_dumps(tasks, JSON_COMPACT) : NULL;
    json_decref(tasks);
    return text;
}
