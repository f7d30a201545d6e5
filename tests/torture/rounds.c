/* SPDX-License-Identifier: MIT */
/* Queues the rounds of a campaign. Every step can be repeated, so a client that
 * was killed does its last one again. */
#include "rounds.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "spec.h"

static int rounds_fail(const struct stint_err *err)
{
    fprintf(stderr, "torture: rounds: %s\n", err->text);
    return -1;
}

void rounds_use_key(const char *dir, enum rounds_keys keys)
{
    char path[300];
    snprintf(path, sizeof(path), "%s/keys%d", dir, (int)keys);
    setenv("STINT_KEY_FILE", path, 1);
}

static int keys_write(const char *dir, enum rounds_keys keys)
{
    static const int ids[KEYS_N][2] = {[KEYS_OLD_FIRST] = {1, 2},
                                       [KEYS_NEW_FIRST] = {2, 1},
                                       [KEYS_OLD_ONLY] = {1},
                                       [KEYS_NEW_ONLY] = {2}};
    char path[300];
    snprintf(path, sizeof(path), "%s/keys%d", dir, (int)keys);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        perror(path);
        return -1;
    }
    dprintf(fd, "unique %064d\n", 3);
    for (int i = 0; i < 2 && ids[keys][i] != 0; i++)
        dprintf(fd, "%d %064d\n", ids[keys][i], ids[keys][i]);
    return close(fd);
}

int rounds_prepare(stint *s, const char *dir)
{
    struct stint_limit_options one = STINT_LIMIT_OPTIONS_INIT;
    struct stint_limit_options pool = one, pace = one;
    struct stint_err err = {0};
    for (enum rounds_keys keys = 0; keys < KEYS_N; keys++)
        if (keys_write(dir, keys))
            return -1;
    one.running = 1;
    pool.running = POOL_RUNNING;
    pace.rate = PACE_RATE;
    pace.per_s = PACE_MS / 1000.0;
    if (stint_set_limit(s, ROUNDS_GROUP, "one", &one, &err) ||
        stint_set_limit(s, ROUNDS_GROUP, "pool", &pool, &err) ||
        stint_set_limit(s, ROUNDS_GROUP, "pace", &pace, &err) ||
        stint_set_breaker(s, ROUNDS_GROUP, 3, 86400, &err) ||
        stint_keep_events(s, ROUNDS_GROUP, 10000000, &err))
        return rounds_fail(&err);
    return 0;
}

/* Returns NULL for the task that no client queues. */
static stint_task *round_task(int n, int level)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_errors errors;
    struct stint_err err = {0};
    char id[16], batch[16], key[32], start[16], args[4096];
    int round = n / ROUND_TASKS;
    snprintf(id, sizeof(id), "%d", n);
    snprintf(batch, sizeof(batch), "%d", round);
    snprintf(key, sizeof(key),
             n % 2 ? "[\"one/%d\"]" : "[\"one/%d\",\"free/a\"]",
             round % ORDER_KEYS);
    snprintf(start, sizeof(start), "%d", 1000000000 + n);
    /* Every tenth is long enough to be compressed. */
    snprintf(args, sizeof(args), "[%d,\"" ROUNDS_SECRET "%*s\"]", n,
             n % 10 == 0 ? 3000 : 0, "");
    o.id = id;
    o.function = "echo";
    o.group_name = ROUNDS_GROUP;
    o.args = args;
    o.batch = batch;
    o.retry_delay_s = 0.05;
    o.max_crashes = 1000;
    o.result_ttl_s = 30 * 86400; /* the clock jumps */
    o.durability = level == 3 ? "3" : level == 2 ? "2" : NULL;
    switch ((enum round_kind)ROUND[n % ROUND_TASKS]) {
    case KIND_ORDERED:
        o.function = "second_try";
        o.limits = key;
        o.start_time = start; /* an order that no clock changes */
        o.retry_failed = 1;
        break;
    case KIND_POOL:
        o.limits = n % 2 ? "[\"pool\"]" : "[\"pool\",\"free/a\"]";
        break;
    case KIND_PACE: o.limits = "[\"pace\"]"; break;
    case KIND_BOTH: o.limits = "[\"pace\",\"pool\"]"; break;
    case KIND_COLLECTED: o.function = "collected"; break;
    case KIND_WORKFLOW: o.function = "workflow"; break;
    case KIND_CALLED: return NULL;
    case KIND_STEPPED: o.function = "stepped"; break;
    case KIND_FLAKY:
        o.function = "flaky";
        o.retry_failed = 8; /* soon used up, unless the breaker holds it */
        break;
    case KIND_UNIQUE:
        o.batch = NULL;
        o.unique = "key";
        o.on_duplicate = round % 3 == 0 ? "replace" : "keep";
        o.start_time = "+1s";
        break;
    case KIND_CALLBACK:
        o.batch = NULL;
        o.after_batch = batch;
        break;
    }
    stint_task *task = stint_task_new(&o, &errors, &err);
    if (task == NULL) {
        rounds_fail(&err);
        exit(70);
    }
    return task;
}

static int round_queue(stint *s, int round, int level)
{
    stint_task *tasks[ROUND_TASKS];
    struct stint_err err = {0};
    size_t done, bad, n = 0;
    for (int i = 0; i < ROUND_TASKS; i++)
        if ((tasks[n] = round_task(round * ROUND_TASKS + i, level)) != NULL)
            n++;
    int rc =
        stint_queue_tasks_again(s, tasks, n, &done, &bad, NULL, NULL, &err);
    for (size_t i = 0; i < n; i++)
        stint_task_free(tasks[i]);
    return rc < 0 ? rounds_fail(&err) : 0;
}

/* Signals the round's task of that kind, unless it has ended or is lost. */
static int round_signal(stint *s, int round, enum round_kind kind,
                        const char *name)
{
    struct stint_err err = {0};
    char id[16];
    const char *kinds = ROUND;
    snprintf(id, sizeof(id), "%d",
             round * ROUND_TASKS + (int)(strchr(kinds, (int)kind) - kinds));
    if (stint_signal_named(s, ROUNDS_GROUP, id, name, "\"" ROUNDS_SECRET "\"",
                           "once", NULL, &err) < 0 &&
        err.code != STINT_NOT_FOUND && err.code != STINT_STATE)
        return rounds_fail(&err);
    return 0;
}

/* Sends its signals, and closes its batch unless that is lost. */
static int round_close(stint *s, int round)
{
    struct stint_err err = {0};
    char batch[16];
    snprintf(batch, sizeof(batch), "%d", round);
    if (round_signal(s, round, KIND_STEPPED, NULL) ||
        round_signal(s, round, KIND_WORKFLOW, ROUNDS_SIGNAL))
        return -1;
    if (stint_change_batch(s, batch, "close", &err) < 0 &&
        err.code != STINT_NOT_FOUND)
        return rounds_fail(&err);
    return 0;
}

static int outage_on_breaker(const struct stint_breaker *b, void *arg)
{
    struct control *c = arg;
    if (b->n_held > 0)
        atomic_store(&c->is_mended, 1);
    return 0;
}

static int outage_look(stint *s, struct control *c)
{
    struct stint_err err = {0};
    int64_t failures;
    double window_s;
    if (!atomic_load(&c->is_mended) &&
        stint_breakers(s, ROUNDS_GROUP, &failures, &window_s, outage_on_breaker,
                       c, &err) < 0)
        return rounds_fail(&err);
    return 0;
}

/* Changes a limit or the breaker, within what the judge allows. "free" may be
 * anything, and a key of "one" says running=1 as its name does. */
static int round_change(stint *s, struct control *c, uint64_t *dice)
{
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    struct stint_err err = {0};
    uint64_t kind = spec_random(dice) % 8;
    int64_t n = (int64_t)(spec_random(dice) % 12);
    const char *names[] = {"free",  "free", "free/a", "free/a",
                           "one/0", "pool", "pace"};
    int is_mended = atomic_load(&c->is_mended), rc;
    o.running = kind == 4 ? 1 : kind == 5 ? 1 + n % POOL_RUNNING : n % 4;
    o.running = o.running > 0 ? o.running : STINT_LIMIT_NONE;
    o.rate = kind == 6 ? 2 + n % (PACE_RATE - 1) : -1;
    if (kind < 7)
        rc = stint_set_limit(s, ROUNDS_GROUP, names[kind],
                             kind < 5 && n >= 9 ? NULL : &o, &err);
    else if (is_mended && n >= 9)
        rc = stint_close_breaker(s, ROUNDS_GROUP, "flaky", &err);
    else /* during the outage, flaky tasks need it to keep their attempts */
        rc = stint_set_breaker(s, ROUNDS_GROUP, is_mended && n < 3 ? 0 : 3,
                               (double)(86400 - n), &err);
    if (rc < 0)
        return rounds_fail(&err);
    atomic_fetch_add(&c->n_changes, 1);
    return 0;
}

void rounds_queue(stint *s, struct control *c, const char *dir, int slot,
                  int level, double share, uint64_t dice)
{
    for (;;) {
        int step = atomic_load(&c->round_steps[slot]);
        int round = step / 2 * c->n_clients + slot % c->n_clients;
        if (round >= share * c->n_rounds)
            break;
        /* A step that is repeated has the same key, and so the same bytes. */
        rounds_use_key(dir, step / 3 % 2 ? KEYS_NEW_FIRST : KEYS_OLD_FIRST);
        if (round_change(s, c, &dice) ||
            rounds_change_tasks(s, step % 2 ? round : -1, &dice) ||
            (step % 2 == 0 ? outage_look(s, c) || round_queue(s, round, level)
                           : round_close(s, round)))
            nanosleep(&(struct timespec){0, 50000000}, NULL);
        else
            atomic_store(&c->round_steps[slot], step + 1);
    }
    unsetenv("STINT_KEY_FILE"); /* the other tasks stay plain */
}

int rounds_release(stint *s, struct control *c)
{
    struct stint_err err = {0};
    atomic_store(&c->is_mended, 1);
    for (int round = 0; round < c->n_rounds; round++)
        if (round_close(s, round))
            return -1;
    if (rounds_end_changes(s))
        return -1;
    /* Its next trial may be a minute away. */
    if (stint_close_breaker(s, ROUNDS_GROUP, "flaky", &err) < 0)
        return rounds_fail(&err);
    return 0;
}
