/* SPDX-License-Identifier: MIT */
/* client/python/stint/celery/__main__.py writes the answer that this reads. */
#define _GNU_SOURCE /* pipe2, environ */
#include "worker_celery.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bounds.h"

/* At a shutdown, Celery lets runs finish however long they take. It kills a run
 * at once at its time limit, and at `terminate`. */
#define SHUTDOWN_S (365.0 * 86400)
#define GRACE_S    1.0

/* Starts the command with `out` as its stdout. Returns 0, or a value of errno. */
static int command_start(const json_t *command, int out, pid_t *pid)
{
    struct words argv = {0};
    posix_spawn_file_actions_t actions;
    int rc = command == NULL ? EILSEQ : posix_spawn_file_actions_init(&actions);
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < json_array_size(command); i++)
        words_add(&argv, json_string_value(json_array_get(command, i)));
    words_add(&argv, NULL);
    rc = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
    if (rc == 0)
        rc = posix_spawnp(pid, argv.at[0], &actions, NULL,
                          (char *const *)(uintptr_t)argv.at, environ);
    posix_spawn_file_actions_destroy(&actions);
    words_free(&argv);
    return rc;
}

/* Returns NULL after it or Python has printed why. */
static json_t *answer_get(const struct child_flags *f)
{
    int fds[2];
    pid_t pid = 0;
    json_t *answer = NULL, *command = child_flags_celery(f, "describe");
    int rc = pipe2(fds, O_CLOEXEC) < 0 ? errno : 0;
    if (rc == 0) {
        rc = command_start(command, fds[1], &pid);
        close(fds[1]);
        if (rc == 0)
            answer = json_loadfd(fds[0], JSON_DISABLE_EOF_CHECK, NULL);
        close(fds[0]);
    }
    if (rc == 0)
        waitpid(pid, NULL, 0);
    else
        fprintf(stderr, "stint: cannot start Python: %s\n", strerror(rc));
    json_decref(command);
    return answer;
}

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

int celery_ask(struct celery *celery, struct child_flags *f,
               struct stint_worker_options *o, struct words *groups)
{
    const json_t *answer = celery->answer = answer_get(f);
    const json_t *names = json_object_get(answer, "groups");
    if (answer == NULL) {
        fprintf(stderr, "stint: cannot load the Celery application %s\n",
                f->celery);
        return EXIT_FAILED;
    }
    if (o->url == NULL)
        o->url = json_string_value(json_object_get(answer, "url"));
    for (size_t i = 0; i < json_array_size(names); i++)
        words_add(groups, json_string_value(json_array_get(names, i)));
    words_add(groups, NULL);
    o->groups = groups->at;
    if (o->shutdown_s == 0)
        o->shutdown_s = SHUTDOWN_S;
    if (o->grace_s == 0)
        o->grace_s = GRACE_S;
    processes_set(celery, f, o);
    return -1;
}

void celery_close(struct celery *celery)
{
    json_decref(celery->answer);
}
