/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* environ */
#include "environment.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "executor.h"
#include "run/base/string_list.h"
#include "run/sandbox/confine.h"
#include "text/time_text.h"

#define ENV_OWN 9 /* variables that env_fill allocates */

/* ---- What is inherited --------------------------------------------------- */

/* Otherwise children would reach Redis by accident, be taken for children of a
 * worker above us, speak for us to the service manager, or continue the trace
 * of whoever started us. */
static int env_is_hidden(const char *entry)
{
    static const char *const names[] = {
        "STINT_URL=",      "STINT_RUN_ID=",         "STINT_WORKER=",
        "STINT_TASK_ID=",  "STINT_FENCE=",          "STINT_ATTEMPT=",
        "STINT_FUNCTION=", "STINT_DEADLINE=",       "STINT_RESULT_FD=",
        "NOTIFY_SOCKET=",  "WATCHDOG_USEC=",        "WATCHDOG_PID=",
        "TRACEPARENT=",    "TRACESTATE=",           "STINT_KEY_FILE=",
        "STINT_RUN=",      "STINT_SCHEDULED_TIME=", "NODE_CHANNEL_FD=",
        "STINT_SETSID="};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (strncmp(entry, names[i], strlen(names[i])) == 0)
            return 1;
    return 0;
}

char **env_inherit(void)
{
    size_t n = string_list_count(environ), to = 0;
    char **env = calloc(n + 1, sizeof(*env));

    for (size_t i = 0; env && i < n; i++) {
        if (env_is_hidden(environ[i]))
            continue;
        env[to] = strdup(environ[i]);
        if (!env[to++]) {
            string_list_free(env);
            return NULL;
        }
    }
    return env;
}

/* ---- For a program ------------------------------------------------------- */

/* STINT_RESULT_FD; and behind it, in the same piece of memory, TRACEPARENT or
 * "", as env_free frees a fixed number of entries. */
static char *env_entry_last(const char *traceparent)
{
    static const char last[] = "STINT_RESULT_FD=3", name[] = "TRACEPARENT=";
    size_t len = traceparent != NULL ? strlen(traceparent) : 0;
    char *s = calloc(1, sizeof(last) + sizeof(name) + len);

    if (s)
        memcpy(s, last, sizeof(last));
    if (s && traceparent)
        snprintf(s + sizeof(last), sizeof(name) + len, "%s%s", name,
                 traceparent);
    return s;
}

/* Ours come first: orphan_has finds them early in /proc. */
char **env_fill(char *const *inherited, const char *worker,
                const char *run_entry, const struct run *run,
                const struct confine *confine)
{
    size_t n = confine_env_max(confine, inherited);
    char **env = calloc(ENV_OWN + n + 2, sizeof(*env));
    size_t own = ENV_OWN;
    char fence[24], attempt[16], deadline[TIME_TEXT_LEN];
    char scheduled[TIME_TEXT_LEN] = "";
    int ok = 1;

    if (!env)
        return NULL;
    snprintf(fence, sizeof(fence), "%" PRIu64, run->fence);
    snprintf(attempt, sizeof(attempt), "%d", run->attempt);
    time_text_write(run->deadline_wall_ms, deadline);
    if (run->scheduled_ms != 0)
        time_text_write(run->scheduled_ms, scheduled);
    env[0] = strdup(run_entry);
    env[1] = string_entry("STINT_WORKER", worker);
    env[2] = string_entry("STINT_TASK_ID", run->id);
    env[3] = string_entry("STINT_FENCE", fence);
    env[4] = string_entry("STINT_ATTEMPT", attempt);
    env[5] = string_entry("STINT_FUNCTION", run->function);
    env[6] = string_entry("STINT_DEADLINE", deadline);
    env[7] = env_entry_last(run->traceparent);
    env[8] = string_entry("STINT_SCHEDULED_TIME", scheduled);
    if (env[7] && run->traceparent && !confine_sets(confine, "TRACEPARENT"))
        env[own++] = env[7] + strlen(env[7]) + 1;
    for (size_t i = 0; i < ENV_OWN; i++)
        ok &= env[i] != NULL;
    confine_env(confine, inherited, env + own);
    if (ok)
        return env;
    env_free(env);
    return NULL;
}

void env_free(char **env)
{
    for (size_t i = 0; env && i < ENV_OWN; i++)
        free(env[i]);
    free(env);
}

/* ---- For a process that stays -------------------------------------------- */

static int is_own_of_child(const char *entry)
{
    return strncmp(entry, "STINT_CHILD_", 12) == 0 ||
           strncmp(entry, "STINT_PROTOCOL=", 15) == 0;
}

char **env_child(const char *worker)
{
    char **inherited = env_inherit(), **env = NULL;
    size_t to = ENV_CHILD_OWN;
    if (inherited != NULL)
        env = calloc(to + string_list_count(inherited) + 1, sizeof(*env));
    if (env == NULL) {
        string_list_free(inherited);
        return NULL;
    }
    env[0] = string_entry("STINT_CHILD_ID", "");
    env[1] = string_entry("STINT_WORKER", worker);
    env[2] = string_entry("STINT_CHILD_FD", "3");
    env[3] = string_entry("STINT_PROTOCOL", "1");
    for (int i = 0; i < ENV_CHILD_OWN; i++)
        check(env[i] != NULL); /* some bytes, at the start */
    for (char **e = inherited; *e != NULL; e++) {
        if (is_own_of_child(*e))
            free(*e);
        else
            env[to++] = *e;
    }
    free(inherited);
    return env;
}
