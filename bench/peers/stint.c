/* SPDX-License-Identifier: MIT */
/* Stint as a peer, through its public library, so that bench/compare times it
 * like the others. Making the tasks counts as queueing, as it does for them. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <stint/stint.h>

#include "wire.h"

enum { BULK = 10000, CONCURRENCY = 64, WAIT_S = 30, RETRIES = 3 };

static const char *const functions[] = {"noop0", "noop1", "noop2", "noop3",
                                        "noop4", "noop5", "noop6", "noop7",
                                        "noop8", "noop9"};
#define N_FUNCTIONS (sizeof functions / sizeof *functions)

static struct turn turn;
static stint *client;
static struct stint_errors errors;
static struct stint_err err;

/* The arguments stay valid until the next call. */
static struct stint_task_options options(int64_t stamp_ns)
{
    static char args[PAYLOAD_BYTES + 2] = "[\"";
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    payload_make(args + 2, stamp_ns);
    memcpy(args + PAYLOAD_BYTES - 2, "\"]", 3);
    o.function = "noop";
    o.group_name = "bench";
    o.args = args;
    o.retry_failed = RETRIES;
    return o;
}

static void queue_all(void)
{
    static stint_task *tasks[BULK];
    const struct stint_task_options o = options(-1);
    turn_start(&turn);
    for (long left = turn.tasks; left > 0; left -= BULK) {
        size_t n = (size_t)(left < BULK ? left : BULK), done;
        for (size_t i = 0; i < n; i++)
            if (!(tasks[i] = stint_task_new(&o, &errors, &err)))
                fail("%s", err.text);
        if (stint_queue_tasks(client, tasks, n, &done, NULL, NULL, NULL, &err))
            fail("%s", err.text);
        for (size_t i = 0; i < n; i++)
            stint_task_free(tasks[i]);
    }
    turn_answer(&turn);
}

static void queue_one(int64_t stamp_ns)
{
    const struct stint_task_options o = options(stamp_ns);
    char id[STINT_ID_LEN + 1];
    if (stint_queue_task(client, &o, id, &errors, &err))
        fail("%s", err.text);
}

static void queue_mixed(void)
{
    const int has_limit = getenv("STINT_BENCH_LIMIT") != NULL;
    struct stint_limit_options five = STINT_LIMIT_OPTIONS_INIT;
    five.running = 5;
    if (has_limit && stint_set_limit(client, "bench", "api", &five, &err))
        fail("%s", err.text);
    if (turn_is(&turn, "flood"))
        turn_go();
    turn_start(&turn);
    for (long i = 0; i < turn.tasks; i++) {
        struct stint_task_options o = options(-1);
        char id[STINT_ID_LEN + 1], start[32], limit[48];
        snprintf(start, sizeof start, "+0.%03lds", 1 + i % 50);
        snprintf(limit, sizeof limit, "[\"api/customer-%ld\"]", i % 100);
        o.function = functions[(size_t)i % N_FUNCTIONS];
        o.start_time = i % 11 ? NULL : start;
        o.limits = has_limit ? limit : NULL;
        if (stint_queue_task(client, &o, id, &errors, &err))
            fail("%s", err.text);
    }
    turn_answer(&turn);
}

static void ask(int64_t stamp_ns)
{
    const struct stint_task_options o = options(stamp_ns);
    char id[STINT_ID_LEN + 1];
    struct stint_status *ended =
        stint_queue_and_wait(client, &o, WAIT_S, id, &errors, &err);
    if (!ended)
        fail("%s", err.text);
    if (!ended->result || strcmp(ended->result, "1") != 0)
        fail("the result is not 1");
    stint_status_free(ended);
}

static int noop(stint_run *run, void *lock)
{
    const char *args = stint_run_args(run);
    pthread_mutex_lock(lock);
    turn_take(&turn, args + 2, strlen(args));
    if (turn.taken == turn.tasks)
        turn_answer(&turn);
    pthread_mutex_unlock(lock);
    return turn_is(&turn, "serve") || turn_is(&turn, "mixed")
               ? stint_run_set_result(run, "1")
               : 0;
}

static void work(const char *url)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    const char *groups[] = {"bench", NULL};
    o.url = url;
    o.groups = groups;
    o.concurrency = turn_is(&turn, "solo") ? 1 : CONCURRENCY;
    stint_worker *w = stint_worker_new(&o, &err);
    if (!w || stint_worker_register(w, "noop", noop, &lock, NULL, &err))
        fail("%s", err.text);
    for (size_t i = 0; i < N_FUNCTIONS && turn_is(&turn, "mixed"); i++)
        if (stint_worker_register(w, functions[i], noop, &lock, NULL, &err))
            fail("%s", err.text);
    turn_go();
    if (stint_worker_run(w, &err))
        fail("%s", err.text);
    stint_worker_free(w);
}

int main(int argc, char **argv)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    char url[256];
    turn_init(&turn, argc, argv);
    snprintf(url, sizeof url, "unix://%.200s", turn.address);
    o.url = url;
    if (turn_is_worker(&turn))
        work(url);
    else if (!(client = stint_open(&o, &err)))
        fail("%s", err.text);
    else if (turn_is(&turn, "queue"))
        queue_all();
    else if (turn_is(&turn, "mix") || turn_is(&turn, "flood"))
        queue_mixed();
    else
        turn_send(&turn, turn_is(&turn, "ask") ? ask : queue_one);
    stint_close(client);
    return 0;
}
