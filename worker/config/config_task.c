/* SPDX-License-Identifier: MIT */
/* Reads one entry of "tasks": {"exec": […]}, {"child": […]} or {"module":
 * PATH}, with settings. The table `keys` has all keys but those of
 * run/sandbox/confine.h, which limit a process. */
#include <dlfcn.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bounds.h"
#include "config.h"
#include "err.h"
#include "run/again.h"
#include "run/base/quantity.h"
#include "run/base/string_list.h"
#include "run/program/placeholder.h"
#include "task/function_options.h"
#include "task/task.h"
#include "text/json_text.h"
#include "trusted.h"

#define PROCESSES_MAX 1000

/* What an entry says, before its kind is known. */
struct entry {
    struct config *config;
    struct task_type *type;
    char **argv;            /* owned until it is taken */
    struct child_pool pool; /* the numbers that the entry sets for its pool */
    int isolated;           /* isolation "process" */
    struct confine confine; /* owned until it is taken */
    int is_confined;
    unsigned kind; /* KIND_…, by its keys */
    int n_kinds;   /* how many keys decide the kind: must be 1 */
};

enum {
    KIND_EXEC = 1,
    KIND_CHILD = 2,
    KIND_FUNCTION = 4,
    KIND_ATTACH = 8,
    KIND_ANY = KIND_EXEC | KIND_CHILD | KIND_FUNCTION | KIND_ATTACH
};

struct entry_key {
    const char *name;
    unsigned kinds; /* the kinds of entry that may have it */
    unsigned makes; /* the kind that it decides, or 0 */
    int (*read)(struct entry *e, const json_t *v, struct stint_err *err);
};

static int read_argv(struct entry *e, const json_t *v, struct stint_err *err)
{
    size_t n = json_array_size(v);
    if (!json_is_array(v) || n == 0)
        return err_set(err, STINT_INVALID,
                       "must be a list of strings, the program first");
    string_list_free(e->argv);
    e->argv = calloc(n + 1, sizeof(char *));
    for (size_t i = 0; e->argv != NULL && i < n; i++) {
        const char *s = json_string_value(json_array_get(v, i));
        if (s == NULL)
            return err_set(err, STINT_INVALID, "must hold strings only");
        e->argv[i] = strdup(s);
        if (e->argv[i] == NULL)
            break;
    }
    if (e->argv == NULL || e->argv[n - 1] == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

/* The module must have a function of the entry's name. */
static int read_module(struct entry *e, const json_t *v, struct stint_err *err)
{
    struct config *c = e->config;
    struct task_type *t = e->type;
    const char *path = json_string_value(v);
    if (path == NULL)
        return err_set(err, STINT_INVALID, "must be a path");
    /* Without a slash, dlopen searches the system's libraries. */
    if (strchr(path, '/') != NULL) {
        int fd = trusted_open(path, err);
        if (fd < 0)
            return -1;
        close(fd);
    }
    void *handle = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL)
        return err_set(err, STINT_INVALID, "%.170s", dlerror());
    c->modules[c->n_modules++] = handle;
    const struct stint_module *m = dlsym(handle, "stint_module");
    if (m == NULL)
        return err_set(err, STINT_INVALID, "%s does not export stint_module",
                       path);
    if (m->abi != STINT_MODULE_ABI)
        return err_set(err, STINT_INVALID,
                       "%s was built for ABI %u, this is "
                       "%u",
                       path, m->abi, STINT_MODULE_ABI);
    for (uint32_t i = 0; i < m->n_functions; i++)
        if (strcmp(m->functions[i].name, t->name) == 0) {
            t->function =
                (struct function){m->functions[i].fn, m->functions[i].arg};
            return 0;
        }
    return err_set(err, STINT_INVALID, "%s has no function %s", path, t->name);
}

static int read_isolation(struct entry *e, const json_t *v,
                          struct stint_err *err)
{
    const char *s = json_string_value(v);
    if (s == NULL || (strcmp(s, "thread") != 0 && strcmp(s, "process") != 0))
        return err_set(err, STINT_INVALID, "must be thread or process");
    e->isolated = s[0] == 'p';
    return 0;
}

static int seconds_take(int64_t *ms, const json_t *v, struct stint_err *err)
{
    double s = json_number_value(v);
    if (!(s > 0 && s <= TEN_YEARS_S))
        return err_set(err, STINT_INVALID, "must be a number of seconds > 0");
    *ms = (int64_t)(s * 1000);
    return 0;
}

static int read_timeout(struct entry *e, const json_t *v, struct stint_err *err)
{
    return seconds_take(&e->type->timeout_ms, v, err);
}

static int read_grace(struct entry *e, const json_t *v, struct stint_err *err)
{
    return seconds_take(&e->type->settings.grace_ms, v, err);
}

static int read_start_timeout(struct entry *e, const json_t *v,
                              struct stint_err *err)
{
    return seconds_take(&e->pool.start_timeout_ms, v, err);
}

static int read_log_output(struct entry *e, const json_t *v,
                           struct stint_err *err)
{
    const char *word = json_string_value(v);
    if (!json_is_boolean(v) && (word == NULL || strcmp(word, "all") != 0))
        return err_set(err, STINT_INVALID, "must be true, false or \"all\"");
    e->type->log_output = e->pool.log_output = word != NULL      ? ECHO_ALL
                                               : json_is_true(v) ? ECHO_ON
                                                                 : ECHO_OFF;
    return 0;
}

static int read_preload(struct entry *e, const json_t *v, struct stint_err *err)
{
    e->pool.preloads = json_is_true(v);
    return json_is_boolean(v)
               ? 0
               : err_set(err, STINT_INVALID, "must be true or false");
}

/* Programs that the worker starts must not inherit the socket. */
static int read_attach(struct entry *e, const json_t *v, struct stint_err *err)
{
    json_int_t fd = json_integer_value(v);
    struct stat st;
    if (fd < 3 || fd > INT_MAX || fstat((int)fd, &st) < 0 ||
        !S_ISSOCK(st.st_mode) || fcntl((int)fd, F_SETFD, FD_CLOEXEC) < 0)
        return err_set(err, STINT_INVALID,
                       "must be the descriptor of a socket, 3 or more");
    e->pool.attach_fd = (int)fd;
    e->pool.processes = 1;
    return 0;
}

static int read_processes(struct entry *e, const json_t *v,
                          struct stint_err *err)
{
    json_int_t n = json_integer_value(v);
    if (n < 1 || n > PROCESSES_MAX)
        return err_set(err, STINT_INVALID, "must be an integer from 1 to %d",
                       PROCESSES_MAX);
    e->pool.processes = (int)n;
    return 0;
}

static int read_concurrency(struct entry *e, const json_t *v,
                            struct stint_err *err)
{
    json_int_t n = json_integer_value(v);
    if (n < 1 || n > CONCURRENCY_MAX)
        return err_set(err, STINT_INVALID, "must be an integer from 1 to %d",
                       CONCURRENCY_MAX);
    e->pool.concurrency = (int)n;
    return 0;
}

static int read_threads(struct entry *e, const json_t *v, struct stint_err *err)
{
    int rc = read_concurrency(e, v, err);
    e->pool.threads = e->pool.concurrency;
    return rc;
}

static int read_max_tasks(struct entry *e, const json_t *v,
                          struct stint_err *err)
{
    e->pool.max_tasks = json_integer_value(v);
    if (e->pool.max_tasks < 1)
        return err_set(err, STINT_INVALID, "must be an integer > 0");
    return 0;
}

static int read_max_rss(struct entry *e, const json_t *v, struct stint_err *err)
{
    uint64_t bytes;
    int rc = quantity_read(v, 1, &bytes);
    e->pool.max_rss_bytes = rc == 0 ? (int64_t)bytes : 0;
    if (e->pool.max_rss_bytes <= 0)
        return err_set(err, STINT_INVALID,
                       "must be a number of bytes, or as \"512M\"");
    return 0;
}

static int read_background(struct entry *e, const json_t *v,
                           struct stint_err *err)
{
    e->type->program.keeps_background = json_is_true(v);
    return json_is_boolean(v)
               ? 0
               : err_set(err, STINT_INVALID, "must be true or false");
}

static int read_collect(struct entry *e, const json_t *v, struct stint_err *err)
{
    json_int_t n = 0;
    double wait_s = 0;
    if (json_unpack((json_t *)(uintptr_t)v, "{s:I, s?F !}", "tasks", &n, "wait",
                    &wait_s) < 0)
        return err_set(err, STINT_INVALID,
                       "must be as {\"tasks\": 100, \"wait\": 0.2}");
    if (n < 1 || n > COLLECT_TASKS_MAX)
        return err_set(err, STINT_INVALID, "tasks must be from 1 to %d",
                       COLLECT_TASKS_MAX);
    if (wait_s < 0 || wait_s > COLLECT_WAIT_S)
        return err_set(err, STINT_INVALID, "wait must be from 0 to %d seconds",
                       COLLECT_WAIT_S);
    e->type->collect.tasks = (int)n;
    e->type->collect.wait_ms = (int64_t)(wait_s * 1000);
    return 0;
}

static int read_steps(struct entry *e, const json_t *v, struct stint_err *err)
{
    e->type->program.has_steps = json_is_true(v);
    return json_is_boolean(v)
               ? 0
               : err_set(err, STINT_INVALID, "must be true or false");
}

static int read_allow_options(struct entry *e, const json_t *v,
                              struct stint_err *err)
{
    e->type->program.allows_options = json_is_true(v);
    return json_is_boolean(v)
               ? 0
               : err_set(err, STINT_INVALID, "must be true or false");
}

#define KIND_POOL (KIND_CHILD | KIND_FUNCTION)

static const struct entry_key keys[] = {
    {"exec", KIND_EXEC, KIND_EXEC, read_argv},
    {"child", KIND_CHILD, KIND_CHILD, read_argv},
    {"module", KIND_FUNCTION, KIND_FUNCTION, read_module},
    {"attach", KIND_ATTACH, KIND_ATTACH, read_attach},
    {"isolation", KIND_FUNCTION, 0, read_isolation},
    {"timeout", KIND_ANY, 0, read_timeout},
    {"grace", KIND_ANY, 0, read_grace},
    {"log_output", KIND_ANY, 0, read_log_output},
    {"collect", KIND_ANY, 0, read_collect},
    {"keep_background", KIND_EXEC, 0, read_background},
    {"allow_options", KIND_EXEC, 0, read_allow_options},
    {"steps", KIND_EXEC, 0, read_steps},
    {"processes", KIND_POOL, 0, read_processes},
    {"concurrency", KIND_CHILD, 0, read_concurrency},
    {"threads", KIND_CHILD, 0, read_threads},
    {"preload", KIND_CHILD, 0, read_preload},
    {"start_timeout", KIND_POOL, 0, read_start_timeout},
    {"max_tasks", KIND_POOL, 0, read_max_tasks},
    {"max_rss", KIND_POOL, 0, read_max_rss},
};
enum { KEYS = sizeof(keys) / sizeof(keys[0]) };

static const struct entry_key *key_find(const char *name)
{
    for (int i = 0; i < KEYS; i++)
        if (strcmp(keys[i].name, name) == 0)
            return &keys[i];
    return NULL;
}

/* Reads one key. entry_judge checks later if it fits the kind. */
static int entry_read(struct entry *e, const char *name, const json_t *v,
                      struct stint_err *err)
{
    const struct entry_key *key = key_find(name);
    if (key != NULL) {
        e->kind |= key->makes;
        e->n_kinds += key->makes != 0;
        return key->read(e, v, err) < 0 ? err_wrap(err, "%s", name) : 0;
    }
    /* These are read together. An entry names retry_delay, and no period. */
    if (function_option_is_known(name) && strcmp(name, "period") != 0)
        return 0;
    int rc = confine_read(&e->confine, name, v, err);
    if (rc == 0)
        return err_set(err, STINT_INVALID, "unknown key \"%.60s\"", name);
    e->is_confined = 1;
    return rc < 0 ? -1 : 0;
}

static int argv_has_placeholder(char *const *argv)
{
    for (; *argv != NULL; argv++) {
        const char *at = *argv;
        struct token t;
        enum token_kind kind = TOKEN_LITERAL;
        while (kind == TOKEN_LITERAL)
            kind = token_read(&at, &t);
        if (kind != TOKEN_END)
            return 1;
    }
    return 0;
}

/* Checks that the keys of the entry go together. */
static int entry_judge(const struct entry *e, const json_t *spec,
                       struct stint_err *err)
{
    const char *name;
    json_t *v;
    if (e->n_kinds != 1)
        return err_set(err, STINT_INVALID,
                       "needs exactly one of exec, child and module");
    json_object_foreach ((json_t *)(uintptr_t)spec, name, v) {
        const struct entry_key *key = key_find(name);
        if (key != NULL && !(key->kinds & e->kind))
            return err_set(err, STINT_INVALID, "%.60s is not for %s", name,
                           e->kind == KIND_EXEC     ? "exec"
                           : e->kind == KIND_CHILD  ? "child"
                           : e->kind == KIND_ATTACH ? "attach"
                                                    : "C functions");
    }
    if (e->kind == KIND_ATTACH && e->is_confined)
        return err_set(err, STINT_INVALID,
                       "nice, user, rlimits and the like are not for attach");
    if (e->pool.threads > 0 && json_object_get(spec, "concurrency") != NULL)
        return err_set(
            err, STINT_INVALID,
            "threads sets the concurrency of a process: give only one of them");
    if (e->kind == KIND_FUNCTION && !e->isolated && e->is_confined)
        return err_set(err, STINT_INVALID,
                       "nice, user, rlimits and the like "
                       "need \"isolation\": \"process\"");
    if (e->kind == KIND_EXEC && e->type->collect.tasks > 0 &&
        argv_has_placeholder(e->argv))
        return err_set(err, STINT_INVALID,
                       "collect does not go with placeholders: the program "
                       "reads its tasks from standard input");
    if (e->type->program.has_steps && e->type->collect.tasks > 0)
        return err_set(err, STINT_INVALID, AGAIN_COLLECTS);
    if (e->type->program.keeps_background && e->confine.cgroup.is_set)
        return err_set(err, STINT_INVALID,
                       "keep_background does not go with "
                       "cgroup, which ends with its run");
    /* Without CAP_SYS_RESOURCE, orphans_keep cannot reach the processes of
     * another user. */
    if (e->type->program.keeps_background && e->confine.user.text != NULL)
        return err_set(err, STINT_INVALID,
                       "keep_background does not go with "
                       "user: run a worker as that user");
    return 0;
}

/* Finds the pool with the same settings, or makes it. Functions with different
 * timeouts, or of different modules, share a pool. */
static struct child_pool *pool_take(struct entry *e, const json_t *spec)
{
    struct config *c = e->config;
    struct child_pool *pool = NULL;
    json_t *own = json_copy((json_t *)(uintptr_t)spec);
    json_object_del(own, "timeout");
    json_object_del(own, "grace");
    json_object_del(own, "collect");
    json_object_del(own, "module");
    const char *name;
    json_t *v;
    json_object_foreach ((json_t *)(uintptr_t)spec, name, v)
        if (function_option_is_known(name))
            json_object_del(own, name);
    char *settings = json_write(own, JSON_COMPACT | JSON_SORT_KEYS);
    json_decref(own);
    for (int i = 0; settings != NULL && i < c->n_pools; i++)
        if (strcmp(c->pools[i]->settings, settings) == 0)
            pool = c->pools[i];
    if (settings != NULL && pool == NULL)
        pool = calloc(1, sizeof(*pool));
    if (pool == NULL || pool->settings != NULL) {
        free(settings);
        return pool;
    }
    *pool = e->pool;
    pool->confine = e->confine;
    memset(&e->confine, 0, sizeof(e->confine));
    pool->argv = e->argv;
    pool->settings = settings;
    e->argv = NULL;
    c->pools[c->n_pools++] = pool;
    return pool;
}

static int entry_take(struct entry *e, const json_t *spec,
                      struct stint_err *err)
{
    struct task_type *t = e->type;
    const struct child_pool *p = &e->pool;
    if (e->kind == KIND_EXEC) {
        t->runs_on = EXECUTOR_PROGRAM;
        t->program.argv = e->argv;
        t->program.confine = e->confine;
        e->argv = NULL;
        memset(&e->confine, 0, sizeof(e->confine));
        return program_check(&t->program, err);
    }
    if (e->kind == KIND_FUNCTION && !e->isolated) {
        t->runs_on = EXECUTOR_THREAD;
        if (p->processes || p->max_tasks || p->max_rss_bytes)
            return err_set(err, STINT_INVALID,
                           "processes, max_tasks and "
                           "max_rss need \"isolation\": \"process\"");
        if (p->start_timeout_ms)
            return err_set(err, STINT_INVALID,
                           "start_timeout needs \"isolation\": \"process\"");
        return 0;
    }
    t->runs_on = e->kind == KIND_FUNCTION ? EXECUTOR_FORKS : EXECUTOR_CHILDREN;
    t->pool = pool_take(e, spec);
    return t->pool != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
}

int config_read_task(struct config *c, struct task_type *t,
                     const struct json_t *spec, struct stint_err *err)
{
    struct entry e = {.config = c, .type = t};
    const char *name;
    json_t *v;
    int rc = 0;
    if (!json_is_object(spec))
        return err_set(err, STINT_INVALID, "must be an object");
    if (t->function.fn != NULL) {
        e.kind = KIND_FUNCTION;
        e.n_kinds = 1;
    }
    json_object_foreach ((json_t *)(uintptr_t)spec, name, v)
        if (rc == 0)
            rc = entry_read(&e, name, v, err);
    if (rc == 0)
        rc = function_options_add(&t->options, spec, err);
    if (rc == 0)
        rc = entry_judge(&e, spec, err);
    if (rc == 0)
        rc = entry_take(&e, spec, err);
    string_list_free(e.argv);
    confine_close(&e.confine);
    return rc;
}

static int module_take(struct task_type *t, const json_t *v,
                       struct stint_err *err)
{
    const char *name = json_string_value(v);
    if (name == NULL || strlen(name) > MODULE_BYTES_MAX)
        return err_set(err, STINT_INVALID,
                       "module: must be a string of at most %d bytes",
                       MODULE_BYTES_MAX);
    memcpy(t->module, name, strlen(name) + 1);
    return 0;
}

int config_read_reported(struct task_type *t, const struct json_t *settings,
                         struct stint_err *err)
{
    static const char *const names[] = {"timeout", "grace", "collect",
                                        "max_tasks", "max_rss"};
    struct entry e = {.type = t};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const json_t *v = json_object_get(settings, names[i]);
        if (v != NULL && entry_read(&e, names[i], v, err) < 0)
            return -1;
    }
    if (function_options_add(&t->options, settings, err))
        return -1;
    t->settings.max_tasks = e.pool.max_tasks;
    t->settings.max_rss_bytes = e.pool.max_rss_bytes;
    t->is_irreplaceable =
        json_is_true(json_object_get(settings, "irreplaceable"));
    t->source = json_integer_value(json_object_get(settings, "source"));
    const char *ref = json_string_value(json_object_get(settings, "schedule"));
    if (ref != NULL && strlen(ref) < sizeof(t->schedule))
        memcpy(t->schedule, ref, strlen(ref) + 1);
    const json_t *module = json_object_get(settings, "module");
    return module != NULL ? module_take(t, module, err) : 0;
}
