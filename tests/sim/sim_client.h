/* SPDX-License-Identifier: MIT */
/* Clients of a simulated fleet. Each is a function on a fiber of its own, which
 * calls the library as a program does: the product's own code, with what it
 * does about lost answers. Many are under way at once. */
#ifndef STINT_TESTS_SIM_CLIENT_H
#define STINT_TESTS_SIM_CLIENT_H

#include "handle/client.h"
#include "sim.h"

#define BATCH_MAX 5

struct sim_client;
typedef void (*sim_client_fn)(struct sim_client *c);

struct sim_client {
    struct store base;       /* first: what the library sends calls to */
    struct stint s;          /* the handle; all share what was learnt */
    struct sim_client *next; /* of the seed */
    struct sim *sim;
    sim_client_fn fn;
    uint64_t dice; /* its own: others do not change its course */
    struct sim_task *tasks[BATCH_MAX]; /* it is about */
    int n;
    struct sim_life *life;       /* the same */
    struct sim_run *run;         /* whose function it is, or NULL */
    struct fiber *fiber;         /* NULL: not begun, or over */
    struct sim_removal *removal; /* its change of many tasks, or NULL */
    int n_asked;                 /* calls without an answer */
    int is_shut_out;             /* the batch has refused its tasks */
    int is_resting;              /* it lets time pass */
};

/* A client that begins at that time. dice: where its own begin. */
struct sim_client *sim_client_new(struct sim *s, int64_t at_ms,
                                  sim_client_fn fn, uint64_t dice);

/* What follows is for clients themselves. */
void sim_client_sleep(struct sim_client *c, int64_t least_ms, int64_t most_ms);
/* 1: nobody knows what became of a call, or Redis could not take it: a moment
 * has passed, *err is cleared, and it is to be made again. */
int sim_client_again(struct sim_client *c, struct stint_err *err);

/* sim_actions.c: the table of what clients do. A task is queued at that time;
 * the course begins. */
void sim_actions_task(struct sim *s, struct sim_task *t, int64_t at_ms);
void sim_actions_course(struct sim *s);

/* act_*.c: each is a row there, or what another leads to. */
void act_queue(struct sim_client *c);
/* Changes one setting of a limit, in one try. */
int act_limit_send(struct sim_client *c, const char *group, const char *name,
                   const char *setting, int64_t value, struct stint_err *err);
void act_declare(struct sim_client *c);
void act_edit(struct sim_client *c);
void act_replace(struct sim_client *c);
void act_rotate(struct sim_client *c);
void act_stop(struct sim_client *c);
void act_stop_run(struct sim_client *c);
void act_resume(struct sim_client *c);
void act_requeue(struct sim_client *c);
void act_disable(struct sim_client *c);
void act_delete(struct sim_client *c);
void act_run_now(struct sim_client *c);
void act_signal(struct sim_client *c);
void act_priority(struct sim_client *c);
void act_command(struct sim_client *c);
void act_close_batch(struct sim_client *c);
void act_bulk(struct sim_client *c);
void act_trim(struct sim_client *c);
void act_pause(struct sim_client *c);
void act_parts(struct sim_client *c);
void act_set_breaker(struct sim_client *c);
void act_close_breaker(struct sim_client *c);
void act_limit(struct sim_client *c);
void act_change_limit(struct sim_client *c);
void act_no_limits(struct sim_client *c);
#define NO_LIMITS_MS 1000 /* act_no_limits begins so long after end_ms */
void act_change_breaker(struct sim_client *c);
/* From the end on no group stays paused. Limits and breakers go, unless
 * sim_progress.c keeps them. */
void act_group_end(struct sim *s);

#endif
