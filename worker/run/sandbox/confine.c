/* SPDX-License-Identifier: MIT */
/* Names are looked up, texts made and memory allocated when the configuration
 * is loaded: so the child only makes system calls. */
#include "confine.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "err.h"
#include "run/base/quantity.h"
#include "run/base/string_list.h"

static const struct {
    const char *key, *step;
    int resource;
    uint64_t min;
} limits[N_CONFINE_LIMITS] = {
    [CONFINE_MEMORY] = {"memory", "rlimits: memory", RLIMIT_AS, 1},
    [CONFINE_CPU] = {"cpu", "rlimits: cpu", RLIMIT_CPU, 1},
    /* 0 to 3, and one for the dynamic loader: */
    [CONFINE_FILES] = {"files", "rlimits: files", RLIMIT_NOFILE, 5},
    [CONFINE_CORE] = {"core", "rlimits: core", RLIMIT_CORE, 0},
    [CONFINE_PROCESSES] = {"processes", "rlimits: processes", RLIMIT_NPROC, 1},
};

static int nomem(struct stint_err *err)
{
    return err_set(err, STINT_NOMEM, "out of memory");
}

/* ---- Numbers ------------------------------------------------------------- */

static int nice_read(struct confine *c, const json_t *value,
                     struct stint_err *err)
{
    json_int_t n = json_integer_value(value);

    if (!json_is_integer(value) || n < -20 || n > 19)
        return err_set(err, STINT_INVALID,
                       "nice must be an integer from -20 to 19");
    c->nice = (int)n;
    return 0;
}

static int rlimits_read(struct confine *c, const json_t *object,
                        struct stint_err *err)
{
    const char *key;
    json_t *v;

    if (!json_is_object(object))
        return err_set(err, STINT_INVALID, "rlimits must be an object");
    json_object_foreach ((json_t *)(uintptr_t)object, key, v) {
        int i = 0;

        while (i < N_CONFINE_LIMITS && strcmp(limits[i].key, key) != 0)
            i++;
        if (i == N_CONFINE_LIMITS)
            return err_set(err, STINT_INVALID, "rlimits: unknown key \"%.60s\"",
                           key);
        if (quantity_read(v, i == CONFINE_MEMORY || i == CONFINE_CORE,
                          &c->limits[i]) < 0 ||
            c->limits[i] < limits[i].min)
            return err_set(err, STINT_INVALID, "%s must be %s, at least %d",
                           limits[i].step,
                           i == CONFINE_MEMORY || i == CONFINE_CORE
                               ? "bytes, or a string like \"512M\""
                               : "an integer",
                           (int)limits[i].min);
        c->limits_set |= 1U << i;
    }
    return 0;
}

static int umask_read(struct confine *c, const json_t *value,
                      struct stint_err *err)
{
    const char *text = json_string_value(value);
    size_t len = text ? strlen(text) : 0;

    if (len < 1 || len > 4 || strspn(text, "01234567") != len ||
        strtol(text, NULL, 8) > 0777)
        return err_set(err, STINT_INVALID,
                       "umask must be a string of octal digits, like \"0027\"");
    c->umask = (mode_t)strtol(text, NULL, 8);
    c->has_umask = 1;
    return 0;
}

static int may_queue_read(struct confine *c, const json_t *value,
                          struct stint_err *err)
{
    if (!json_is_boolean(value))
        return err_set(err, STINT_INVALID, "may_queue must be a boolean");
    c->may_queue = json_is_true(value) ? QUEUE_YES : QUEUE_NO;
    return 0;
}

static int privs_read(struct confine *c, const json_t *value,
                      struct stint_err *err)
{
    if (!json_is_boolean(value))
        return err_set(err, STINT_INVALID, "no_new_privs must be a boolean");
    c->may_gain_privs = json_is_false(value);
    return 0;
}

/* ---- Texts --------------------------------------------------------------- */

static int cwd_read(struct confine *c, const json_t *value,
                    struct stint_err *err)
{
    const char *path = json_string_value(value);

    if (!path || path[0] != '/')
        return err_set(err, STINT_INVALID, "cwd must be an absolute path");
    c->cwd = string_join("cwd ", path);
    return c->cwd ? 0 : nomem(err);
}

/* Refuses the variables that tell a run about itself. */
static int name_is_free(const char *name)
{
    static const char *const own[] = {
        "STINT_WORKER",   "STINT_TASK_ID",   "STINT_RUN_ID",
        "STINT_FENCE",    "STINT_ATTEMPT",   "STINT_FUNCTION",
        "STINT_DEADLINE", "STINT_RESULT_FD", "STINT_CHILD_ID",
        "STINT_CHILD_FD", "STINT_PROTOCOL",  "STINT_SCHEDULED_TIME"};

    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
        if (strcmp(name, own[i]) == 0)
            return 0;
    return name[0] && !strchr(name, '=');
}

static int env_read(struct confine *c, const json_t *list,
                    struct stint_err *err)
{
    size_t n = json_array_size(list);

    if (!json_is_array(list))
        return err_set(err, STINT_INVALID,
                       "env must be a list of \"NAME\" and \"PREFIX*\"");
    c->env_allow = calloc(n + 1, sizeof(char *));
    if (!c->env_allow)
        return nomem(err);
    for (size_t i = 0; i < n; i++) {
        const char *name = json_string_value(json_array_get(list, i));
        const char *star = name ? strchr(name, '*') : NULL;

        if (!name || !name[0] || strchr(name, '=') || (star && star[1]))
            return err_set(err, STINT_INVALID,
                           "env must hold \"NAME\" or \"PREFIX*\"");
        c->env_allow[i] = strdup(name);
        if (!c->env_allow[i])
            return nomem(err);
    }
    return 0;
}

static int setenv_read(struct confine *c, const json_t *object,
                       struct stint_err *err)
{
    size_t n = 0;
    const char *name;
    json_t *v;

    if (!json_is_object(object))
        return err_set(err, STINT_INVALID, "setenv must be an object");
    c->env_set = calloc(json_object_size(object) + 1, sizeof(char *));
    if (!c->env_set)
        return nomem(err);
    json_object_foreach ((json_t *)(uintptr_t)object, name, v) {
        const char *value = json_string_value(v);

        if (!name_is_free(name))
            return err_set(err, STINT_INVALID,
                           "setenv: \"%.60s\" cannot be "
                           "set",
                           name);
        if (!value)
            return err_set(err, STINT_INVALID, "setenv: %.60s must be a string",
                           name);
        c->env_set[n] = string_entry(name, value);
        if (!c->env_set[n++])
            return nomem(err);
    }
    return 0;
}

/* ---- All of it ----------------------------------------------------------- */

static int user_read(struct confine *c, const json_t *value,
                     struct stint_err *err)
{
    return account_read(&c->user, value, err);
}

/* Prepares the base now, as this may move us, and the guard must start where we
 * are. */
static int cgroup_read(struct confine *c, const json_t *value,
                       struct stint_err *err)
{
    char base[CGROUP_PATH_MAX];
    struct stint_err why = {STINT_OK, ""};

    if (cgroup_limits_read(&c->cgroup, value, err) < 0)
        return -1;
    if (cgroup_base_find(base, &why) == 0 &&
        cgroup_base_prepare(base, &c->cgroup, &why) == 0)
        return 0;
    c->cgroup.is_set = 0;
    return c->cgroup.is_optional ? 0
                                 : err_set(err, STINT_INVALID, "%s", why.text);
}

int confine_read(struct confine *c, const char *key, const json_t *value,
                 struct stint_err *err)
{
    static const struct {
        const char *key;
        int (*read)(struct confine *c, const json_t *value,
                    struct stint_err *err);
    } keys[] = {{"user", user_read},          {"nice", nice_read},
                {"rlimits", rlimits_read},    {"cwd", cwd_read},
                {"umask", umask_read},        {"env", env_read},
                {"setenv", setenv_read},      {"may_queue", may_queue_read},
                {"no_new_privs", privs_read}, {"cgroup", cgroup_read}};

    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
        if (strcmp(keys[i].key, key) == 0)
            return keys[i].read(c, value, err) < 0 ? -1 : 1;
    return 0;
}

void confine_close(struct confine *c)
{
    account_close(&c->user);
    free(c->cwd);
    free(c->access);
    free(c->keys);
    string_list_free(c->env_allow);
    string_list_free(c->env_set);
    memset(c, 0, sizeof(*c));
}

/* ---- In the child -------------------------------------------------------- */

/* After its seconds a program gets SIGXCPU, and a second later SIGKILL. */
static int rlimits_apply(const struct confine *c, const char **step)
{
    for (int i = 0; i < N_CONFINE_LIMITS; i++) {
        rlim_t n = (rlim_t)c->limits[i];
        struct rlimit limit = {n, n + (i == CONFINE_CPU)};

        *step = limits[i].step;
        if ((c->limits_set & 1U << i) &&
            setrlimit((unsigned)limits[i].resource, &limit) < 0)
            return -1;
    }
    return 0;
}

/* First what only root may do; the new user must be able to reach cwd. */
int confine_apply(const struct confine *c, const char **step)
{
    *step = "nice";
    if (c->nice != 0 && setpriority(PRIO_PROCESS, 0,
                                    getpriority(PRIO_PROCESS, 0) + c->nice) < 0)
        return -1;
    if (rlimits_apply(c, step) < 0)
        return -1;
    *step = c->user.text;
    if (account_apply(&c->user) < 0)
        return -1;
    *step = c->cwd;
    if (c->cwd && chdir(c->cwd + strlen("cwd ")) < 0)
        return -1;
    if (c->has_umask)
        umask(c->umask);
    *step = "no_new_privs";
    return c->may_gain_privs ? 0 : prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

/* ---- The environment ----------------------------------------------------- */

static int env_is_allowed(const struct confine *c, const char *entry,
                          size_t len)
{
    if (!c->env_allow)
        return 1;
    for (char *const *a = c->env_allow; *a; a++) {
        size_t n = strcspn(*a, "*");

        if ((*a)[n] ? n <= len && memcmp(*a, entry, n) == 0
                    : n == len && memcmp(*a, entry, n) == 0)
            return 1;
    }
    return 0;
}

/* Does one of the entries have this name? */
static int env_has(char *const *entries, const char *entry, size_t len)
{
    for (; entries && *entries; entries++)
        if (strncmp(*entries, entry, len) == 0 && (*entries)[len] == '=')
            return 1;
    return 0;
}

const char *confine_path(const struct confine *c)
{
    static const char name[] = "PATH=";

    for (char *const *e = c->env_set; e && *e; e++)
        if (strncmp(*e, name, strlen(name)) == 0)
            return *e + strlen(name);
    return getenv("PATH");
}

int confine_is_strange(const struct confine *c)
{
    return c->user.text && c->user.uid != geteuid();
}

int confine_sets(const struct confine *c, const char *name)
{
    return env_has(c->env_set, name, strlen(name));
}

static int env_is_secret(const char *entry, size_t len)
{
    static const char *const names[] = {"STINT_PASSWORD_FILE", "STINT_TLS_CERT",
                                        "STINT_TLS_KEY"};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (strlen(names[i]) == len && memcmp(names[i], entry, len) == 0)
            return 1;
    return 0;
}

size_t confine_env_max(const struct confine *c, char *const *inherited)
{
    return string_list_count(inherited) + string_list_count(c->env_set) +
           string_list_count(c->user.env) + (c->access != NULL) +
           (c->keys != NULL);
}

size_t confine_env(const struct confine *c, char *const *inherited, char **to)
{
    int has_secrets = c->may_queue != QUEUE_NO && !confine_is_strange(c);
    size_t n = 0;

    for (; inherited && *inherited; inherited++) {
        size_t len = strcspn(*inherited, "=");

        if (env_is_allowed(c, *inherited, len) &&
            (has_secrets || !env_is_secret(*inherited, len)) &&
            !env_has(c->env_set, *inherited, len) &&
            !env_has(c->user.env, *inherited, len))
            to[n++] = *inherited;
    }
    for (char *const *u = c->user.env; u && *u; u++)
        if (!env_has(c->env_set, *u, strcspn(*u, "=")))
            to[n++] = *u;
    if (c->access && !confine_sets(c, "STINT_URL"))
        to[n++] = c->access;
    if (c->keys && !confine_sets(c, "STINT_KEY_FILE"))
        to[n++] = c->keys;
    for (char *const *e = c->env_set; e && *e; e++)
        to[n++] = *e;
    return n;
}
