/* SPDX-License-Identifier: MIT */
/* stint check: says what a deployment would do to the unfinished tasks. */
#include "cli.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "check_groups.h"
#include "check_report.h"
#include "check_tasks.h"
#include "commands/fleet/worker_application.h"

enum { IMPORT_LATE_S = 10 };

const char cmd_check_usage[] =
    "usage: stint check [options] [-- PROGRAM [ARGUMENT...]]\n"
    "\n"
    "Loads new code, and says what it would do to the tasks that are in "
    "Redis.\n"
    "It replays each running, paused or failed workflow up to its wait or its\n"
    "last completed step, tries the arguments of tasks and schedules, and\n"
    "names the functions that the code lacks. It exits with 1 if it has found\n"
    "something.\n"
    "\n"
    "It runs no step and no task, and changes nothing in Redis. But the code\n"
    "of a workflow outside its steps does run, and so do imports, start "
    "hooks,\n"
    "and the main function of a Go PROGRAM up to Serve.\n"
    "\n"
    "  --python MODULE   Check the functions of a Python module. Repeat the\n"
    "                    option for more modules.\n"
    "  --node FILE       Check the functions of a JavaScript module.\n"
    "  --django          Check the functions of the Django project in this\n"
    "                    directory.\n"
    "  --config FILE     Check the functions in this configuration of a\n"
    "                    worker.\n"
    "  --set KEY=VALUE   As for stint worker. Only cwd, env and start_timeout\n"
    "                    matter here.\n"
    "  --directory DIR   Work in this directory.\n"
    "  --group G         Check only this group. For more, repeat the option "
    "or\n"
    "                    write G,H. Default: the groups of the worker, and "
    "the\n"
    "                    code's functions in main and in the groups they "
    "name.\n"
    "  --ignore NAME     Leave out this function, or the task with this id.\n"
    "                    Repeat the option for more.\n"
    "  --sample N        Check only N random tasks of each function.\n";

struct given {
    struct child_flags child;
    struct words nodes, groups;
    const char *config, *directory;
    int64_t sample;
};

static int given_check(const struct command *c, const struct common *common,
                       const struct given *g)
{
    bool has_flags = child_flags_are_given(&g->child);
    if (g->nodes.n > 1)
        return usage_fail(c, "--node is given twice: let one module import "
                             "the others");
    if (has_flags && common->words.n > 0)
        return usage_fail(c, "unexpected word %s", common->words.at[0]);
    if (!has_flags && common->words.n == 0 && g->config == NULL)
        return usage_fail(c, "name the code: --python, --node, --django, "
                             "--config or a program");
    if (g->sample != INT64_MIN && g->sample < 1)
        return usage_fail(c, "--sample: must be at least 1");
    if (g->directory != NULL && chdir(g->directory) < 0)
        return usage_fail(c, "--directory: %s: %s", g->directory,
                          strerror(errno));
    return child_flags_check(c, &g->child);
}

/* Returns the configuration that a worker would have, or NULL after a message. */
static json_t *config_make(const struct given *g, const struct words *program)
{
    json_error_t why;
    json_t *config = g->config != NULL ? json_load_file(g->config, 0, &why)
                                       : json_new_object();
    if (!json_is_object(config)) {
        message("%s: %s", g->config,
                config ? "must be a JSON object" : why.text);
        json_decref(config);
        return NULL;
    }
    if (!json_is_object(json_object_get(config, "tasks")))
        json_put(config, "tasks", json_new_object());
    json_t *tasks = json_object_get(config, "tasks"), *more = NULL;
    if (child_flags_are_given(&g->child)) {
        char *text = child_flags_write(&g->child);
        more = text != NULL ? json_loads(text, 0, NULL) : NULL;
        free(text);
    } else if (program->n > 0) {
        json_t *command = json_array();
        for (size_t i = 0; i < program->n; i++)
            json_array_append_new(command, json_of_text(program->at[i]));
        more = json_pack("{s:{s:o}}", "*", "child", command);
    }
    json_object_update(tasks, more);
    json_decref(more);
    return config;
}

/* Lets the code read from the Redis that is checked. */
static void url_pass(const struct common *common)
{
    const char *url = common->url != NULL ? common->url : getenv("STINT_URL");
    if (url == NULL || *url == '\0')
        return;
    json_t *whole =
        common->name_space == NULL || strstr(url, "namespace=")
            ? json_string(url)
            : json_sprintf("%s%cnamespace=%s", url,
                           strchr(url, '?') ? '&' : '?', common->name_space);
    if (whole != NULL)
        setenv("STINT_URL", json_string_value(whole), 1);
    json_decref(whole);
}

static bool is_same(const json_t *a, const json_t *b, const char *key)
{
    const json_t *x = json_object_get(a, key), *y = json_object_get(b, key);
    return x == y || json_equal(x, y);
}

/* Returns the process of an entry, which similar entries share. Returns NULL after
 * a message. */
static struct check_child *child_find(struct check *c, const json_t *entry)
{
    for (size_t i = 0; i < c->n_children; i++) {
        const json_t *other = c->children[i].entry;
        if (is_same(entry, other, "child") && is_same(entry, other, "cwd") &&
            is_same(entry, other, "env"))
            return &c->children[i];
    }
    struct check_child *child = &c->children[c->n_children++];
    *child = (struct check_child){.entry = entry};
    return check_child_start(child) < 0 ? NULL : child;
}

/* Notes the functions that a child serves for the entry `key`. */
static void functions_add(struct check *c, const struct check_child *child,
                          const json_t *tasks, const char *key)
{
    const json_t *names = json_object_get(child->hello, "functions");
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL &&
            strcmp(key, json_object_get(tasks, name) != NULL ? name : "*") == 0)
            json_put(c->functions, name, json_integer(child - c->children));
    }
}

/* Starts the children, and learns which functions there are. Returns -1 after a
 * message. */
static int functions_find(struct check *c, json_t *tasks)
{
    const char *key;
    json_t *entry;
    c->children = memory_new(json_object_size(tasks) + 1, sizeof(*c->children));
    json_object_foreach (tasks, key, entry) {
        struct check_child *child = NULL;
        if (json_object_get(entry, "child") != NULL &&
            (child = child_find(c, entry)) == NULL)
            return -1;
        if (child != NULL &&
            json_is_object(json_object_get(child->hello, "check"))) {
            functions_add(c, child, tasks, key);
        } else if (strcmp(key, "*") != 0) {
            json_put(c->functions, key, json_null());
        } else {
            message("the code cannot be checked: it needs Stint's package of "
                    "version 0.5 or later");
            return -1;
        }
    }
    return 0;
}

/* Ends the children. One that knows nothing of a check gets no further frame. */
static void children_close(struct check *c)
{
    for (size_t i = 0; i < c->n_children; i++) {
        struct check_child *child = &c->children[i];
        check_child_stop(child, json_object_get(child->hello, "check") == NULL);
        json_decref(child->hello);
    }
    free(c->children);
}

static void import_on_late(int)
{
    static const char text[] = "stint: still waiting for the import of the "
                               "code, which must not block\n";
    int saved = errno;
    (void)!write(STDERR_FILENO, text,
                 sizeof(text) - 1); /* It is only a hint. */
    errno = saved;
}

/* Says so if the code has not loaded in IMPORT_LATE_S, unless alarm(0) comes
 * first. A signal also covers the wait for the settings of Django. */
static void import_watch(void)
{
    struct sigaction action = {.sa_handler = import_on_late,
                               .sa_flags = SA_RESTART};
    if (sigaction(SIGALRM, &action, NULL) == 0)
        alarm(IMPORT_LATE_S);
}

static int check_run(struct check *c, struct common *common,
                     const struct given *g, json_t *config)
{
    int status = EXIT_FAILED;
    json_t *django = NULL;
    setenv("STINT_CHECK", "1", 1);
    import_watch();
    if (g->child.django)
        django = application_ask(child_flags_django(&g->child));
    if (common->url == NULL)
        common->url = json_string_value(json_object_get(django, "url"));
    unsigned left_s = alarm(0);
    c->s = common_open(common, &status);
    url_pass(common);
    alarm(left_s);
    bool has_loaded = c->s != NULL &&
                      functions_find(c, json_object_get(config, "tasks")) == 0;
    alarm(0);
    if (has_loaded) {
        check_groups_choose(c, &g->groups, django, config);
        status = check_tasks(c);
    } else if (c->s != NULL) {
        status = EXIT_FAILED;
    }
    children_close(c);
    if (has_loaded && status == EXIT_DONE &&
        check_report_print(c, common->json) > 0)
        status = EXIT_FAILED;
    stint_close(c->s);
    json_decref(django);
    return status;
}

int cmd_check_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct given g = {.child = CHILD_FLAGS_INIT, .sample = INT64_MIN};
    struct check check = {0};
    const struct option_row rows[] = {
        {"python", OPTION_WORDS, &g.child.python},
        {"node", OPTION_WORDS, &g.nodes},
        {"django", OPTION_FLAG, &g.child.django},
        {"config", OPTION_TEXT, &g.config},
        {"set", OPTION_WORDS, &g.child.set},
        {"directory", OPTION_TEXT, &g.directory},
        {"group", OPTION_WORDS, &g.groups},
        {"ignore", OPTION_WORDS, &check.ignored},
        {"sample", OPTION_COUNT, &g.sample},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    g.child.queues = &g.groups;
    g.child.node = g.nodes.n > 0 ? g.nodes.at[0] : NULL;
    if (status < 0)
        status = given_check(c, &common, &g);
    if (status < 0) {
        json_t *config = config_make(&g, &common.words);
        check.sample = g.sample > 0 ? (size_t)g.sample : 0;
        check.functions = json_new_object();
        check.groups = json_new_object();
        check.left_out = json_new_object();
        check.homes = json_new_object();
        check.report = json_new_object();
        status = config ? check_run(&check, &common, &g, config) : EXIT_USAGE;
        json_decref(check.functions);
        json_decref(check.groups);
        json_decref(check.left_out);
        json_decref(check.homes);
        json_decref(check.report);
        json_decref(config);
    }
    words_free(&g.child.python);
    words_free(&g.child.set);
    words_free(&g.nodes);
    words_free(&g.groups);
    words_free(&check.ignored);
    words_free(&common.words);
    return status;
}
