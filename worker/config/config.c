/* SPDX-License-Identifier: MIT */
/* Reads {"groups": […], "concurrency": N, "tasks": {NAME: {…}}}; config_task.c
 * reads the entries of "tasks". Unknown keys are errors: otherwise a misspelt
 * one would silently mean the default. */
#include "config.h"

#include <dlfcn.h>
#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "names/key_text.h"
#include "names/task_name.h"
#include "run/base/string_list.h"
#include "sized.h"
#include "task/limit_settings.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/json_text.h"
#include "text/text_file.h"
#include "trusted.h"

#define LIMIT_GROUPS_MAX 256 /* in the declaration of a limit */

void config_init(struct config *c)
{
    memset(c, 0, sizeof(*c));
    c->casts = CONCURRENCY_MAX;
}

int config_add_group(struct config *c, const char *name, struct stint_err *err)
{
    if (!task_group_is_valid(name, strlen(name)))
        return err_set(err, STINT_INVALID,
                       "groups: \"%.60s\" is no name of a "
                       "group (1 to 128 of A-Za-z0-9_.-)",
                       name);
    if (c->n_groups == GROUPS_MAX)
        return err_set(err, STINT_INVALID, "groups: more than %d", GROUPS_MAX);
    memcpy(c->groups[c->n_groups++], name, strlen(name) + 1);
    return 0;
}

int config_fits_keys(const struct config *c, size_t n_keys,
                     struct stint_err *err)
{
    int most = FUNCTION_NAMES_MAX / (1 + (int)n_keys);
    if (c->n_types <= most)
        return 0;
    return err_set(err, STINT_INVALID,
                   "tasks: a worker with %zu encryption key%s serves at most "
                   "%d functions, and this one has %d",
                   n_keys, n_keys == 1 ? "" : "s", most, c->n_types);
}

const struct task_type *config_find(const struct config *c, const char *name,
                                    size_t len)
{
    for (int i = 0; i < c->n_types; i++)
        if (strlen(c->types[i].name) == len &&
            memcmp(c->types[i].name, name, len) == 0)
            return &c->types[i];
    return NULL;
}

const struct function *config_find_function(const char *name, void *config)
{
    const struct task_type *t = config_find(config, name, strlen(name));
    return t != NULL && t->function.fn != NULL ? &t->function : NULL;
}

static struct task_type *config_add_type(struct config *c, const char *name,
                                         struct stint_err *err)
{
    size_t len = strlen(name);
    if (!task_name_is_valid(name, len)) {
        err_set(err, STINT_INVALID,
                "tasks: \"%.60s\" is no name of a "
                "function (1 to 128 of A-Za-z0-9_.:/-)",
                name);
        return NULL;
    }
    if (config_find(c, name, len) != NULL) {
        err_set(err, STINT_EXISTS, "tasks: %s is there twice", name);
        return NULL;
    }
    if (c->n_types == FUNCTIONS_MAX) {
        err_set(err, STINT_INVALID,
                "tasks: a worker serves at most %d functions", FUNCTIONS_MAX);
        return NULL;
    }
    if (c->types == NULL)
        c->types = calloc(FUNCTIONS_MAX, sizeof(*c->types));
    if (c->types == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    struct task_type *t = &c->types[c->n_types++];
    memcpy(t->name, name, len + 1);
    return t;
}

/* The options in the form of an entry of "tasks". */
static json_t *function_spec(const struct stint_function_options *o,
                             struct stint_err *err)
{
    json_error_t e;
    const char *settings = o->settings != NULL ? o->settings : "{}";
    json_t *spec =
        json_read(settings, strlen(settings), JSON_REJECT_DUPLICATES, &e);
    if (spec == NULL && errno != ENOMEM) {
        err_set(err, STINT_INVALID, "settings: %.100s", e.text);
        return NULL;
    }
    errno = 0;
    if (o->isolation == STINT_PROCESS)
        json_object_set_new(spec, "isolation", json_string("process"));
    if (o->timeout_s != 0)
        json_object_set_new(spec, "timeout", json_real(o->timeout_s));
    if (o->processes != 0)
        json_object_set_new(spec, "processes", json_integer(o->processes));
    if (spec == NULL || errno == ENOMEM) {
        json_decref(spec);
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    return spec;
}

int config_add_function(struct config *c, const char *name, stint_handler_fn fn,
                        void *arg, const struct stint_function_options *options,
                        struct stint_err *err)
{
    struct stint_function_options o = STINT_FUNCTION_OPTIONS_INIT;
    if (sized_read(&o, options, "stint_function_options", err))
        return -1;
    if (fn == NULL)
        return err_set(err, STINT_INVALID, "there is no function");
    if (o.isolation != STINT_THREAD && o.isolation != STINT_PROCESS)
        return err_set(err, STINT_INVALID, "isolation: no such one");
    if (isnan(o.timeout_s))
        return err_set(err, STINT_INVALID, "timeout_s is not a number");
    json_t *spec = function_spec(&o, err);
    if (spec == NULL)
        return -1;
    int rc = -1;
    struct task_type *t = config_add_type(c, name, err);
    if (t != NULL) {
        t->function = (struct function){fn, arg};
        rc = config_read_task(c, t, spec, err);
        if (rc < 0)
            c->n_types--; /* takes it back */
        if (rc < 0) {
            json_decref(t->options);
            memset(t, 0, sizeof(*t));
        }
    }
    json_decref(spec);
    return rc < 0 ? err_wrap(err, "%.128s", name) : 0;
}

const void *config_how(const struct task_type *t)
{
    switch (t->runs_on) {
    case EXECUTOR_PROGRAM: return &t->program;
    case EXECUTOR_CHILDREN:
    case EXECUTOR_FORKS: return t->pool;
    default: return &t->function;
    }
}

int config_count(const struct config *c, enum executor_kind kind)
{
    int n = c->any.pool != NULL && kind == EXECUTOR_CHILDREN;
    for (int i = 0; i < c->n_types; i++)
        n += c->types[i].runs_on == kind;
    return n;
}

/* Keeps the first names that fit, and ends at one that is no plain word. */
static void parameters_take(struct task_type *t, const json_t *names)
{
    size_t len = 0;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name == NULL || *name == '\0' || strpbrk(name, ", \t\n\v\f\r") ||
            len + 1 + strlen(name) >= sizeof(t->parameters))
            return;
        len +=
            (size_t)snprintf(t->parameters + len, sizeof(t->parameters) - len,
                             "%s%s", i > 0 ? "," : "", name);
    }
}

int config_add_reported(struct config *c, const char *name,
                        const json_t *settings, struct stint_err *err)
{
    if (config_find(c, name, strlen(name)) != NULL)
        return 0;
    struct task_type *t = config_add_type(c, name, err);
    if (t == NULL)
        return -1;
    *t = c->any;
    json_incref(t->options);
    memcpy(t->name, name, strlen(name) + 1);
    parameters_take(t, json_object_get(settings, "parameters"));
    return config_read_reported(t, settings, err) < 0
               ? err_wrap(err, "%s", name)
               : 0;
}

static int config_read_any(struct config *c, const json_t *spec,
                           struct stint_err *err)
{
    if (c->any.pool != NULL)
        return err_set(err, STINT_INVALID, "tasks: * is there twice");
    if ((json_object_get(spec, "child") == NULL &&
         json_object_get(spec, "attach") == NULL) ||
        json_object_get(spec, "module") != NULL)
        return err_set(err, STINT_INVALID, "tasks: * must be a child");
    if (config_read_task(c, &c->any, spec, err) < 0)
        return err_wrap(err, "tasks: *");
    c->any.pool->reports = c->awaits_functions = 1;
    return 0;
}

static int config_read_types(struct config *c, const json_t *tasks,
                             struct stint_err *err)
{
    const char *name;
    json_t *spec;
    if (!json_is_object(tasks))
        return err_set(err, STINT_INVALID, "tasks must be an object");
    json_object_foreach ((json_t *)(uintptr_t)tasks, name, spec) {
        if (strcmp(name, "*") == 0) {
            if (config_read_any(c, spec, err) < 0)
                return -1;
            continue;
        }
        struct task_type *t = config_add_type(c, name, err);
        if (t == NULL)
            return -1;
        if (config_read_task(c, t, spec, err) < 0)
            return err_wrap(err, "tasks: %s", t->name);
        if (t->pool != NULL && t->pool->attach_fd > 0)
            return err_set(err, STINT_INVALID,
                           "tasks: %s: attach is only for *", t->name);
    }
    return 0;
}

int config_add_tasks(struct config *c, const char *json, struct stint_err *err)
{
    json_error_t e;
    json_t *tasks = json_read(json, strlen(json), JSON_REJECT_DUPLICATES, &e);
    if (tasks == NULL)
        return errno == ENOMEM
                   ? err_set(err, STINT_NOMEM, "out of memory")
                   : err_set(err, STINT_INVALID, "tasks: %.100s", e.text);
    int rc = config_read_types(c, tasks, err);
    json_decref(tasks);
    return rc;
}

static int config_read_groups(struct config *c, const json_t *groups,
                              struct stint_err *err)
{
    if (!json_is_array(groups) || json_array_size(groups) == 0)
        return err_set(err, STINT_INVALID, "groups must be a list of names");
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const char *s = json_string_value(json_array_get(groups, i));
        if (config_add_group(c, s != NULL ? s : "", err) < 0)
            return -1;
    }
    return 0;
}

/* Writes the homes of a limit for the verb declare_limits. `given` is NULL, a
 * group, or a list of groups. Returns -1 if it is none of these. */
static int homes_write(struct buf *to, const json_t *given)
{
    size_t n = json_is_array(given) ? json_array_size(given) : 1;
    if (given == NULL)
        return buf_add_str(to, "group *");
    for (size_t i = 0; i < n; i++) {
        const json_t *one =
            json_is_array(given) ? json_array_get(given, i) : given;
        const char *group = json_string_value(one);
        if (group == NULL ||
            !task_group_is_valid(group, json_string_length(one)) ||
            buf_printf(to, "%s%s", i > 0 ? "," : "group ", group) < 0)
            return -1;
    }
    return n > 0 && n <= LIMIT_GROUPS_MAX ? 0 : -1;
}

/* Writes the ttl of a session for the same verb. Returns -1 if it is none. */
static int session_write(struct buf *to, const json_t *ttl)
{
    double s = json_number_value(ttl);
    if (json_is_string(ttl) && strcmp(json_string_value(ttl), "forever") == 0)
        return buf_add_str(to, " session forever");
    return s >= 0.001 && s <= 1e10 ? buf_printf(to, " session %.0f", s * 1000)
                                   : -1;
}

static int limit_add(struct config *c, const char *name, const json_t *settings,
                     struct buf *text, struct stint_err *err)
{
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    struct limit_word words[LIMIT_WORDS_MAX];
    const json_t *group = json_object_get(settings, "group");
    const json_t *session = json_object_get(settings, "session");
    const char *why, *wrong = limit_settings_read(settings, &o, &why);
    int n = wrong == NULL ? limit_settings_write(&o, words) : 0;
    if (!key_limit_is_valid(name, strlen(name)))
        return err_set(err, STINT_INVALID, "a limit is " LIMIT_TEXT_RULE);
    if (wrong != NULL)
        return err_set(err, STINT_INVALID, "limits: %.60s: %s %s", name, wrong,
                       why);
    if (!json_is_object(settings) || o.hold_s >= 0 ||
        json_object_size(settings) !=
            (size_t)n + (group != NULL) + (session != nullptr) ||
        (o.rate > 0 && o.per_s < 0))
        return err_set(err, STINT_INVALID,
                       "limits: %.60s: the settings are running, rate with "
                       "per, burst, waiting, weight, session and group",
                       name);
    if (homes_write(text, group) < 0)
        return err_set(err, STINT_INVALID,
                       "limits: %.60s: group must be the name of a group, or a "
                       "list of 1 to %d of them",
                       name, LIMIT_GROUPS_MAX);
    int rc = 0;
    for (int i = 0; rc == 0 && i < n; i++)
        rc = buf_printf(text, " %s %s", words[i].name, words[i].value);
    if (session != nullptr &&
        (strchr(name, '/') != nullptr || (o.running != 1 && o.running != -1) ||
         session_write(text, session) < 0))
        return err_set(
            err, STINT_INVALID,
            "limits: %.60s: session must be a ttl in seconds or "
            "\"forever\", for a name without a key whose running is 1",
            name);
    if (rc < 0 || (c->limits == NULL && (c->limits = json_object()) == NULL) ||
        json_object_set_new(c->limits, name, json_string(text->data)))
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

int config_add_limits(struct config *c, const struct json_t *limits,
                      struct stint_err *err)
{
    const char *name;
    json_t *settings;
    if (!json_is_object(limits))
        return err_set(err, STINT_INVALID, "limits must be an object");
    json_object_foreach ((json_t *)(uintptr_t)limits, name, settings) {
        struct buf text;
        buf_init(&text, (size_t)(LIMIT_GROUPS_MAX + 4) * (STINT_NAME_LEN + 1));
        int rc = limit_add(c, name, settings, &text, err);
        buf_close(&text);
        if (rc < 0)
            return -1;
    }
    return 0;
}

static int config_read(struct config *c, const json_t *root,
                       struct stint_err *err)
{
    const char *key;
    json_t *v;
    if (!json_is_object(root))
        return err_set(err, STINT_INVALID, "must be a JSON object");
    json_object_foreach ((json_t *)(uintptr_t)root, key, v) {
        int rv = 0;
        if (strcmp(key, "groups") == 0) {
            rv = config_read_groups(c, v, err);
        } else if (strcmp(key, "tasks") == 0) {
            rv = config_read_types(c, v, err);
        } else if (strcmp(key, "limits") == 0) {
            rv = config_add_limits(c, v, err);
        } else if (strcmp(key, "concurrency") == 0) {
            json_int_t n = json_integer_value(v);
            if (n < 1 || n > CONCURRENCY_MAX)
                rv = err_set(err, STINT_INVALID,
                             "concurrency must be an "
                             "integer from 1 to %d",
                             CONCURRENCY_MAX);
            c->concurrency = (int)n;
        } else {
            rv = err_set(err, STINT_INVALID, "unknown key \"%.60s\"", key);
        }
        if (rv < 0)
            return -1;
    }
    return 0;
}

int config_load(struct config *c, const char *path, struct stint_err *err)
{
    json_error_t e;
    char why[TEXT_FILE_WHY];
    size_t len;
    int fd = trusted_open(path, err);
    if (fd < 0)
        return -1;
    char *text = text_file_load(fd, CONFIG_BYTES_MAX, &len, why);
    int is_short = text == NULL && errno == ENOMEM;
    close(fd);
    if (text == NULL && !is_short)
        return err_set(err, STINT_INVALID, "%.80s: %s", path, why);
    json_t *root =
        is_short ? NULL : json_read(text, len, JSON_REJECT_DUPLICATES, &e);
    is_short |= root == NULL && errno == ENOMEM;
    free(text);
    if (is_short)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (root == NULL)
        return err_set(err, STINT_INVALID, "%.80s:%d: %.100s", path, e.line,
                       e.text);
    int rv = config_read(c, root, err);
    json_decref(root);
    return rv < 0 ? err_wrap(err, "%.80s", path) : 0;
}

void config_free(struct config *c)
{
    if (c == NULL)
        return;
    config_close(c);
    free(c);
}

void config_close(struct config *c)
{
    for (int i = 0; i < c->n_types; i++) {
        json_decref(c->types[i].options);
        string_list_free(c->types[i].program.argv);
        confine_close(&c->types[i].program.confine);
    }
    free(c->types);
    json_decref(c->any.options);
    json_decref(c->limits);
    for (int i = 0; i < c->n_pools; i++) {
        string_list_free(c->pools[i]->argv);
        confine_close(&c->pools[i]->confine);
        free(c->pools[i]->settings);
        free(c->pools[i]);
    }
    for (int i = 0; i < c->n_modules; i++)
        dlclose(c->modules[i]);
    config_init(c);
}
