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

static json_t *python_child(const struct child_flags *f)
{
    /* -B: cached bytecode hides a second change within the same second. */
    json_t *argv =
        json_pack("[o,s,s]", python_find(), f->reload ? "-Bm" : "-m", "stint");
    struct words modules = {0};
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
    " (process.features.typescript && !file.endsWith('.tsx')) ||"
    " !/tsx*$/.test(file) ||"
    " process.exit(console.error('stint: this Node.js cannot run ' + file +"
    " ': npm install tsx, or use Node.js 22.18 or later') || 1));";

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

int child_flags_are_given(const struct child_flags *f)
{
    return f->python.n > 0 || f->node != NULL;
}

int child_flags_check(const struct command *c, const struct child_flags *f)
{
    if (f->python.n && f->node)
        return usage_fail(c, "--python, --node: start a worker for each");
    if (f->node && access(f->node, R_OK) < 0)
        return usage_fail(c, "--node: %s: %s", f->node, strerror(errno));
    if (f->processes != INT64_MIN && !child_flags_are_given(f))
        return usage_fail(c, "--processes: needs --python or --node");
    if (f->processes != INT64_MIN &&
        (f->processes < 1 || f->processes > CONCURRENCY_MAX))
        return usage_fail(c, "--processes: must be from 1 to %d",
                          CONCURRENCY_MAX);
    return -1;
}

char *child_flags_write(const struct child_flags *f)
{
    json_t *tasks =
        json_pack("{s:{s:o,s:o*}}", "*", "child",
                  f->node ? node_child(f->node) : python_child(f), "processes",
                  f->processes > 0 ? json_integer(f->processes) : NULL);
    char *text = json_dumps(tasks, JSON_COMPACT);
    json_decref(tasks);
    return text;
}
