/* SPDX-License-Identifier: MIT */
/* The workers, and commands for them. */
#include <stdio.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "task/public_json.h"

static int worker_add(const struct stint_worker_status *w, void *arg)
{
    json_add(arg, worker_json(w));
    return json_array_size(arg) >= API_WORKERS_MAX;
}

int api_workers(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *workers = json_new_array();
    int rc = stint_workers(s, worker_add, workers, err);
    return api_answer_list(c, rc, "workers", workers);
}

static int release_add(const struct stint_release *r, void *arg)
{
    json_add(arg, release_json(r));
    return 0;
}

int api_releases(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *releases = json_new_array();
    int rc = stint_releases(s, release_add, releases, err);
    return api_answer_list(c, rc, "releases", releases);
}

/* ---- Commands -------------------------------------------------------------- */

static int name_add(const struct stint_worker_status *w, void *arg)
{
    json_add(arg, json_of_text(w->name));
    return 0;
}

/* As on the command line, a command for all workers has to say so. */
static int workers_tell(stint *s, struct http_call *c, const char *verb,
                        struct stint_err *err)
{
    struct stint_command_options o = STINT_COMMAND_OPTIONS_INIT;
    const json_t *body = call_body(c);
    int64_t limit;
    int all;
    if (!member_text(c, body, "worker", &o.worker) ||
        !member_text(c, body, "group_name", &o.group) ||
        !member_number(c, body, "limit", 0, API_WORKERS_MAX, 0, &limit) ||
        !member_flag(c, body, "all", &all))
        return 0;
    if (!o.worker && !o.group && !limit && !all) {
        input_refuse(c, "worker",
                     "which workers? worker, group_name, limit, or "
                     "\"all\": true");
        return 0;
    }
    o.limit = (size_t)limit;
    json_t *names = json_new_array();
    int rc = stint_command(s, verb, &o, name_add, names, NULL, err);
    return api_answer_list(c, rc, "workers", names);
}

int api_workers_disable(stint *s, struct http_call *c, struct stint_err *err)
{
    return workers_tell(s, c, "disable", err);
}

int api_workers_resume(stint *s, struct http_call *c, struct stint_err *err)
{
    return workers_tell(s, c, "resume", err);
}

int api_workers_terminate(stint *s, struct http_call *c, struct stint_err *err)
{
    return workers_tell(s, c, "terminate", err);
}

int api_workers_kill(stint *s, struct http_call *c, struct stint_err *err)
{
    return workers_tell(s, c, "kill", err);
}
