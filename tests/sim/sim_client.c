/* SPDX-License-Identifier: MIT */
/* How clients live: their fibers, and a store that lets them wait. All use one
 * connection, as the calls of one program do. */
#include "sim_client.h"

#include <stdlib.h>

#include "async/fiber.h"
#include "err.h"

#define FIBERS_MAX 128
#define TIMEOUT_MS 10000 /* of a call with its retries: the library's own */

/* Stacks at rest, of all seeds. */
static struct fiber *fibers[FIBERS_MAX];
static int n_fibers;

/* ---- Going on ----------------------------------------------------------- */

static void client_main(void *arg)
{
    struct sim_client *c = arg;
    c->fn(c);
}

static void client_go_on(struct sim *s, void *arg)
{
    struct sim_client *c = arg;
    c->is_resting = 0;
    if (fiber_resume(c->fiber) == 0)
        return;
    s->n_clients--;
    if (n_fibers < FIBERS_MAX)
        fibers[n_fibers++] = c->fiber;
    else
        fiber_free(c->fiber);
    c->fiber = NULL;
}

static void client_begin(struct sim *s, void *arg)
{
    struct sim_client *c = arg;
    c->fiber = n_fibers > 0 ? fibers[--n_fibers] : fiber_new();
    check(c->fiber != NULL);
    fiber_start(c->fiber, client_main, c);
    client_go_on(s, c);
}

/* ---- Its store ---------------------------------------------------------- */

struct client_ask {
    struct sim_client *c;
    store_reply_fn fn;
    void *arg;
};

/* fn may ask for more. */
static void client_on_reply(const struct redisReply *reply,
                            const struct stint_err *err, void *arg)
{
    struct client_ask ask = *(struct client_ask *)arg;
    struct sim_client *c = ask.c;
    free(arg);
    ask.fn(reply, err, ask.arg);
    if (--c->n_asked == 0)
        sim_push(c->sim, c->sim->now_ms, client_go_on, c);
}

static void client_call_store(struct store *base, int argc,
                              const char *const *argv, const size_t *argv_len,
                              store_reply_fn fn, void *arg)
{
    struct sim_client *c = (struct sim_client *)base;
    struct client_ask *ask = malloc(sizeof(*ask));
    check(ask != NULL);
    *ask = (struct client_ask){c, fn, arg};
    c->n_asked++;
    if (c->removal != NULL)
        sim_removal_sends(c->removal, argc, argv);
    store_call(sim_store_base(c->sim->client_store), argc, argv, argv_len,
               client_on_reply, ask);
}

static void client_wait(struct store *base)
{
    struct sim_client *c = (struct sim_client *)base;
    if (c->n_asked > 0)
        fiber_yield(c->fiber);
    check(c->n_asked == 0);
}

static void client_rest(struct store *base, int64_t ms)
{
    struct sim_client *c = (struct sim_client *)base;
    check(c->n_asked == 0 && !c->is_resting);
    c->is_resting = 1;
    sim_push(c->sim, c->sim->now_ms + ms, client_go_on, c);
    fiber_yield(c->fiber);
}

static const struct store_ops client_ops = {
    .call = client_call_store, .wait = client_wait, .pause = client_rest};

/* ---- For clients -------------------------------------------------------- */

void sim_client_sleep(struct sim_client *c, int64_t least_ms, int64_t most_ms)
{
    client_sleep(&c->s, dice_between(&c->dice, least_ms, most_ms));
}

int sim_client_again(struct sim_client *c, struct stint_err *err)
{
    if (err->code == STINT_OK || err->code == STINT_STATE ||
        err->code == STINT_NOT_FOUND || err->code == STINT_INVALID ||
        err->code == STINT_EXISTS)
        return 0;
    *err = (struct stint_err){0};
    sim_client_sleep(c, 20, 400);
    return 1;
}

struct sim_client *sim_client_new(struct sim *s, int64_t at_ms,
                                  sim_client_fn fn, uint64_t dice)
{
    struct sim_client *c = calloc(1, sizeof(*c));
    check(c != NULL);
    c->base.ops = &client_ops;
    c->sim = s;
    c->fn = fn;
    c->dice = dice;
    c->s.store = &c->base;
    c->s.timeout_ms = TIMEOUT_MS;
    c->s.learnt = s->learnt;
    script_caller_init(&c->s.caller, &c->base, NULL);
    c->next = s->clients;
    s->clients = c;
    s->n_clients++;
    sim_push(s, at_ms, client_begin, c);
    return c;
}

/* ---- All of them -------------------------------------------------------- */

static void client_on_state(int connected, const struct stint_err *why,
                            void *arg)
{
    (void)connected, (void)why, (void)arg;
}

void sim_client_begin(struct sim *s)
{
    s->client_store =
        sim_store_new(s, NULL, "client", CALL_DEADLINE_MS, client_on_state, s);
    s->learnt = calloc(1, sizeof(*s->learnt));
    check(s->learnt != NULL);
}

void sim_client_end(struct sim *s)
{
    while (s->parts != NULL) {
        struct sim_task *part = s->parts;
        s->parts = part->next_part;
        free(part);
    }
    while (s->clients != NULL) {
        struct sim_client *c = s->clients;
        check(c->fiber == NULL);
        s->clients = c->next;
        free(c);
    }
    learnt_close(s->learnt);
    free(s->learnt);
}
