/* SPDX-License-Identifier: MIT */
/* The bare hand-over loop: the least that a queue on Redis does to start one
 * task. The client's script stores the task, notes who holds it and pushes it
 * to the list on which the worker blocks. The worker, a second process, passes
 * it to a thread. The time runs from just before the client's call until that
 * thread has the task. Nobody reports an end. */
#include <errno.h>
#include <hiredis/hiredis.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "ceiling.h"
#include "err.h"
#include "time/clock.h"

static const char hand_over[] =
    "local base, id, task = KEYS[1], ARGV[1], ARGV[2]\n"
    "redis.call('HSETNX', base .. ':task', id, task)\n"
    "redis.call('ZPOPMIN', base .. ':bare-idle')\n"
    "redis.call('HSET', base .. ':state', id, 'RUNNING " CEILING_WORKER "')\n"
    "redis.call('SADD', base .. ':running:" CEILING_WORKER "', id)\n"
    "return redis.call('RPUSH', base .. ':bare-hand', task)";

struct runs {
    long n;
    int64_t *us; /* when each was sent; the thread puts how long it took */
    sem_t waiting;
};

static void *runs_time(void *arg)
{
    struct runs *r = arg;
    for (long i = 0; i < r->n; i++) {
        while (sem_wait(&r->waiting))
            continue;
        r->us[i] = clock_mono_us() - r->us[i];
    }
    return NULL;
}

static int by_size(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static void times_print(int64_t *us, long n)
{
    qsort(us, (size_t)n, sizeof *us, by_size);
    int64_t p50_us = us[(n - 1) / 2], p99_us = us[(n * 99 - 1) / 100];
    printf("{\"ceiling\":\"latency\",\"tasks\":%ld,\"p50_ms\":%.3f,"
           "\"p99_ms\":%.3f}\n",
           n, (double)p50_us / 1e3, (double)p99_us / 1e3);
}

static void worker_run(struct ceiling *c, long n)
{
    struct runs runs = {.n = n, .us = calloc((size_t)n, sizeof(int64_t))};
    pthread_t thread;
    if (!runs.us || sem_init(&runs.waiting, 0, 0) ||
        pthread_create(&thread, NULL, runs_time, &runs))
        fail("no room for the worker");
    for (long i = 0; i < n; i++) {
        redisAppendCommand(c->redis, "ZADD %s:bare-idle 1 w", c->base);
        redisAppendCommand(c->redis, "BLPOP %s:bare-hand 0", c->base);
        freeReplyObject(reply_get(c));
        redisReply *r = reply_get(c);
        if (r->elements != 2)
            fail("BLPOP ended without a task");
        runs.us[i] = strtoll(r->element[1]->str, NULL, 10);
        sem_post(&runs.waiting);
        freeReplyObject(r);
    }
    pthread_join(thread, NULL);
    times_print(runs.us + n - c->tasks, c->tasks);
    free(runs.us);
}

/* Keeps the same pace as bench_lone.c. */
static void client_run(struct ceiling *c, long n)
{
    char *task = malloc((size_t)c->payload + 24);
    int64_t sent_us = clock_mono_us();
    check(task != NULL);
    memset(task, 'x', (size_t)c->payload);
    redisAppendCommand(c->redis, "SCRIPT LOAD %s", hand_over);
    redisReply *sha = reply_get(c);
    prctl(PR_SET_TIMERSLACK, 1000UL);
    for (long i = 0; i < n; i++) {
        int64_t due_us = sent_us + c->gap_us;
        struct timespec due = {due_us / 1000000, due_us % 1000000 * 1000};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
        sent_us = clock_mono_us();
        snprintf(task, 24, "%lld", (long long)sent_us);
        redisAppendCommand(c->redis, "EVALSHA %s 1 %s %ld %b", sha->str,
                           c->base, i, task, (size_t)c->payload);
        freeReplyObject(reply_get(c));
    }
    freeReplyObject(sha);
    free(task);
}

void pickup_run(struct ceiling *c, const char *url)
{
    long n = c->tasks + c->tasks / 10 + 1; /* the first ones warm up */
    int how = 0;
    pid_t parent = getpid(), pid = fork();
    if (pid < 0)
        fail("no process for the worker: %s", strerror(errno));
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
            _exit(1);
        redisFree(c->redis);
        redis_open(c, url);
        worker_run(c, n);
        _exit(fflush(stdout) != 0);
    }
    client_run(c, n);
    if (waitpid(pid, &how, 0) != pid || how != 0)
        fail("the worker failed");
}

void waits_print(struct ceiling *c)
{
    static const char *const lines[] = {
        "cmdstat_blpop:calls=",  "cmdstat_brpop:calls=",
        "cmdstat_blmpop:calls=", "cmdstat_blmove:calls=",
        "cmdstat_bzmpop:calls=", "cmdstat_bzpopmin:calls="};
    long long n = 0;
    redisAppendCommand(c->redis, "INFO commandstats");
    redisReply *r = reply_get(c);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        const char *at = strstr(r->str, lines[i]);
        n += at ? strtoll(at + strlen(lines[i]), NULL, 10) : 0;
    }
    freeReplyObject(r);
    printf("{\"waits\":%lld}\n", n);
}
