/* SPDX-License-Identifier: MIT */
/* Finds the Redis of a program that does not name one. This is the only place
 * that starts the embedded Redis. */
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "embedded.h"
#include "err.h"
#include "redis/url/conf.h"

/* The least brand of a run. The lower bits tell which run it is. */
#define BRAND_LEAST (1 << 23)
#define URL_CAP     600

/* Set on threads that run C functions of a worker. */
static thread_local const struct conf *inherited;

void conf_inherit(const struct conf *c)
{
    inherited = c;
}

/* A worker sets STINT_WORKER for its processes. A process that has lost its
 * environment still has the worker's brand. That is a resource limit which is
 * infinite elsewhere (see worker/run/process/orphan.h). */
static int is_inside_run(void)
{
    struct rlimit brand;
    const char *worker = getenv("STINT_WORKER");

    return (worker && *worker) ||
           (getrlimit(RLIMIT_LOCKS, &brand) == 0 &&
            brand.rlim_cur != RLIM_INFINITY && brand.rlim_cur >= BRAND_LEAST);
}

int conf_is_of_run(void)
{
    return inherited != NULL || is_inside_run();
}

static int access_refuse(struct stint_err *err)
{
    const char *function = getenv("STINT_FUNCTION");

    if (!getenv("STINT_WORKER"))
        return err_set(err, STINT_AUTH,
                       "this program runs inside a task, but its environment "
                       "was cleared: STINT_URL is missing");
    return err_set(err, STINT_AUTH,
                   "this run has no access to Redis: "
                   "\"may_queue\": true for %.60s in the worker's "
                   "configuration gives it",
                   function && *function ? function : "its function");
}

/* The units and images of this project set STINT_EMBEDDED=no. */
static int is_service(void)
{
    const char *embedded = getenv("STINT_EMBEDDED");

    return embedded && strcmp(embedded, "no") == 0;
}

static int embedded_permit(struct stint_err *err)
{
    const char *url = getenv("STINT_URL");

    if (is_inside_run())
        return access_refuse(err);
    if (url && !*url) /* mostly a variable that a script has failed to set */
        return err_set(err, STINT_INVALID,
                       "STINT_URL is empty: set it, or unset it to use the "
                       "embedded Redis");
    if (is_service())
        return err_set(err, STINT_INVALID,
                       "STINT_URL is not set, and a service starts no "
                       "Redis of its own: set it in the environment, as by "
                       "`dotenv run`, or for systemd in the .env file of "
                       "the unit in /etc/stint");
    return 0;
}

int stint_embedded_start(struct stint_err *err)
{
    ERR_OWN(err);
    char url[URL_CAP];

    return embedded_permit(err) ? -1 : embedded_start(url, sizeof(url), err);
}

int conf_provide(const char *url, struct stint_err *err)
{
    const char *named = url && *url ? url : getenv("STINT_URL");

    return inherited || (named && *named) ? 0 : stint_embedded_start(err);
}

int conf_resolve(struct conf *c, const char *url, struct stint_err *err)
{
    char embedded[URL_CAP];

    if ((!url || !*url) && inherited) {
        *c = *inherited;
        return 0;
    }
    if (!url || !*url)
        url = getenv("STINT_URL");
    if (!url || !*url) {
        if (embedded_permit(err) ||
            embedded_find(embedded, sizeof(embedded), err))
            return -1;
        url = embedded;
    }
    return conf_parse_url(c, url, err);
}
