/* SPDX-License-Identifier: MIT */
/* `described` in client/python/stint/celery/_node.py makes the answer that this
 * reads. */
#include "worker_celery.h"

#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "bounds.h"
#include "worker_application.h"

/* At a shutdown, Celery lets runs finish however long they take. But it kills a
 * run at once when the time limit is reached, or on `terminate`. */
#define SHUTDOWN_S (365.0 * 86400)
#define GRACE_S    1.0

static int64_t number_of(const json_t *answer, const char *key)
{
    return json_integer_value(json_object_get(answer, key));
}

static void processes_set(struct celery *celery, struct child_flags *f,
                          struct stint_worker_options *o)
{
    const json_t *answer = celery->answer;
    int64_t concurrency = number_of(answer, "concurrency");
    if (o->concurrency == 0 && concurrency > 0 && f->threads == INT64_MIN)
        o->concurrency =
            concurrency < CONCURRENCY_MAX ? (int)concurrency : CONCURRENCY_MAX;
    if (json_is_true(json_object_get(answer, "has_threads")) &&
        f->threads == INT64_MIN && o->concurrency > 0)
        f->threads = o->concurrency;
    if (f->max_tasks == INT64_MIN && number_of(answer, "max_tasks") > 0)
        f->max_tasks = number_of(answer, "max_tasks");
    if (f->max_rss == NULL && number_of(answer, "max_rss_kb") > 0) {
        snprintf(celery->max_rss, sizeof(celery->max_rss), "%" PRId64 "K",
                 number_of(answer, "max_rss_kb"));
        f->max_rss = celery->max_rss;
    }
    f->preload = 1;
}

/* client/python/stint/celery/_ticker.py starts a second worker for the ticks.
 * It reads this program's path, and the options that the two share. Without
 * them, it looks for the program as stint.Worker does. */
static void ticker_prepare(const struct stint_worker_options *o,
                           const char *log_form)
{
    char path[PATH_MAX] = "";
    if (readlink("/proc/self/exe", path, sizeof(path) - 1) < 0)
        return;
    json_t *words = json_pack(
        "[s,s,s,o*]", path, "--log", log_form,
        o->heartbeat_s > 0 ? json_sprintf("--heartbeat=%f", o->heartbeat_s)
                           : NULL);
    char *text = json_dumps(words, JSON_COMPACT);
    if (text != NULL)
        setenv("STINT_CELERY_WORKER", text, 1);
    free(text);
    json_decref(words);
}

int celery_ask(struct celery *celery, struct child_flags *f,
               struct stint_worker_options *o, const char *log_form,
               struct words *groups)
{
    /* `celery worker` has loaded the application, and passes the answer. */
    const char *launch = getenv("STINT_CELERY_LAUNCH");
    celery->is_launched = launch != NULL;
    const json_t *answer = celery->answer =
        launch != NULL ? json_loads(launch, 0, NULL)
                       : application_ask(child_flags_celery(f, "describe"));
    if (answer == NULL) {
        message("cannot load the Celery application %s", f->celery);
        return EXIT_FAILED;
    }
    application_apply(answer, o, groups);
    if (o->shutdown_s == 0)
        o->shutdown_s = SHUTDOWN_S;
    if (o->grace_s == 0)
        o->grace_s = GRACE_S;
    processes_set(celery, f, o);
    ticker_prepare(o, log_form);
    return -1;
}

void celery_close(struct celery *celery)
{
    json_decref(celery->answer);
}
