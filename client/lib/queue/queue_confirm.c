/* SPDX-License-Identifier: MIT */
/* The last step of queueing, only for tasks that ask for replicas. In a cluster
 * WAIT goes to all primaries, and the smallest number of replicas counts. */
#include <hiredis/hiredis.h>

#include "bounds.h"
#include "err.h"
#include "queue.h"

/* WAIT counts replicas that have the writes of its own connection, and this one
 * may have been made after the tasks were queued. So a write to the group goes
 * before it: a replica that has this write has all earlier ones. */
static void write_send(struct stint *s, const char *group,
                       struct client_answer *answer)
{
    char key[2 * STINT_NAME_LEN + 32];
    struct args a;
    script_written_key(&s->caller, key, sizeof(key), group);
    args_init(&a);
    args_add_str(&a, "SET");
    args_add_str(&a, key);
    args_add_str(&a, "1");
    args_add_str(&a, "PX"); /* the key expires */
    args_add_str(&a, "1000");
    script_command(&s->caller, &a, client_keep, answer);
    args_close(&a);
}

/* Returns -1 if the command got no answer or was refused. */
static int wait_failed(const struct client_answer *a, struct stint_err *err)
{
    const struct redisReply *r = a->reply;
    int refused = r != NULL && r->type == REDIS_REPLY_ERROR;
    if (r != NULL && !refused)
        return 0;
    err_set(err, STINT_UNKNOWN,
            "queued, but whether replicas have it is not "
            "known: %.110s",
            refused ? r->str : a->err.text);
    return -1;
}

int queue_confirm(struct queueing *q, struct stint_err *err)
{
    struct client_answer answer = {0}, written = {0};
    struct stint *s = q->s;
    int wanted = q->durability.replicas;
    struct args a;
    int64_t ms =
        s->timeout_ms < CALL_DEADLINE_MS ? s->timeout_ms : CALL_DEADLINE_MS;
    write_send(s, q->tasks[0]->group, &written);
    args_init(&a);
    args_add_str(&a, "WAIT");
    args_add_i64(&a, wanted);
    args_add_i64(&a, ms * 8 / 10); /* the answer must come before ms */
    script_command(&s->caller, &a, client_keep, &answer);
    s->store->ops->wait(s->store);
    args_close(&a);
    int failed = wait_failed(&written, err) || wait_failed(&answer, err);
    int64_t n = answer.reply != NULL ? answer.reply->integer : 0;
    client_reply_free(written.reply);
    client_reply_free(answer.reply);
    if (failed)
        return -1;
    if (n < wanted)
        return err_set(err, STINT_UNKNOWN,
                       "queued, but only %d of %d "
                       "replicas have confirmed it",
                       (int)n, wanted);
    return 0;
}
