/* SPDX-License-Identifier: MIT */
/* Lets the checker follow an action on many tasks. Each call of the action may
 * change only one task here, and is shown to the checker as a call of the verb
 * that has changed it. */
#include <stdlib.h>
#include <string.h>

#include "change/change_matching.h"
#include "err.h"
#include "sim.h"

static int is_bulk(const char *verb)
{
    return strcmp(verb, "change_tasks") == 0 ||
           strcmp(verb, "requeue_tasks") == 0;
}

/* Returns the index of an option's value among the arguments, or 0. */
static int option_at(const struct sim_call_view *c, const char *name)
{
    for (int i = 2; i < 2 + atoi(c->argv[1]); i += 2)
        if (strcmp(c->argv[i], name) == 0)
            return i + 1;
    return 0;
}

void sim_bulk_limit(const struct sim_call_view *c, const char **argv,
                    size_t *len)
{
    if (is_bulk(c->verb)) {
        argv[option_at(c, "most")] = "1";
        len[option_at(c, "most")] = 1;
    }
}

/* Returns the row of the task that the call has changed, or NULL. */
static const redisReply *row_changed(const struct sim *s,
                                     const struct sim_call_view *c)
{
    const redisReply *told = reply_at(c->reply, 4);
    size_t len;
    /* A repeated call only returns the stored reply. */
    if (option_at(c, "dry_run") ||
        (s->server->m != NULL
             ? s->server->m->script.n_writes == 0
             : reply_i64(c->reply, 0) / 1000 != sim_redis_ms(s)))
        return NULL;
    for (size_t i = 0; i < reply_n(told); i++) {
        const redisReply *row = reply_at(told, i);
        if (strcmp(reply_str(row, 0, &len), "task") == 0 &&
            *reply_str(row, TOLD_CODE, &len) == '\0')
            return row;
    }
    return NULL;
}

void sim_bulk_show(struct sim *s, struct sim_call_view *c, struct sim_bulk *b)
{
    static const char *const verbs[CHANGES] = {
        [CHANGE_STOP] = "stop_task",       [CHANGE_STOP_RUN] = "stop_run",
        [CHANGE_REQUEUE] = "requeue_task", [CHANGE_RESUME] = "resume_task",
        [CHANGE_DELETE] = "delete_task",   [CHANGE_ENABLE] = "enable_task",
        [CHANGE_DISABLE] = "disable_task", [CHANGE_PRIORITY] = "set_priority",
        [CHANGE_RUN_NOW] = "run_now"};
    if (!is_bulk(c->verb) || c->reply->type == REDIS_REPLY_ERROR)
        return;
    size_t len;
    const char *token = c->argv[option_at(c, "token")];
    const redisReply *row = row_changed(s, c);
    const struct sim_task *t =
        row != NULL ? sim_task_find(s, reply_str(row, TOLD_ID, &len)) : NULL;
    c->may_doom = 1;
    s->acted_ms = sim_redis_ms(s);
    sim_removal_hears(s, strtoll(token, NULL, 10), t);
    if (t == NULL || !t->exists)
        return;
    enum change_id id = change_find(c->argv[option_at(c, "action")])->id;
    int has_step = option_at(c, "from_step") &&
                   strcmp(reply_str(row, TOLD_ROLE, &len), "other") != 0;
    int spares = option_at(c, "kind") ||
                 (option_at(c, "status") && t->ended != NULL &&
                  strcmp(c->argv[option_at(c, "status")], "QUEUED") != 0);
    snprintf(b->reset, sizeof(b->reset), "%s%s", has_step ? "=" : "",
             has_step                ? c->argv[option_at(c, "from_step")]
             : option_at(c, "reset") ? "1"
                                     : "0");
    b->argv[0] = t->id;
    b->argv[1] = id == CHANGE_DELETE ? "unneeded" : b->reset;
    b->argv[2] = token;
    b->argv[3] = "requeued";
    b->argv[4] = "its parents";
    b->words[0] = c->reply->element[0];
    b->words[1] = row->element[TOLD_WORD];
    b->reply = (redisReply){
        .type = REDIS_REPLY_ARRAY, .elements = 2, .element = b->words};
    c->argc = id == CHANGE_REQUEUE ? 5 : id == CHANGE_DELETE && spares ? 2 : 1;
    c->verb = verbs[id];
    c->argv = b->argv;
    c->reply = &b->reply;
}

int sim_is_doomed(struct sim *s, const struct sim_task *t, int64_t mark)
{
    if (mark == 0)
        return 0;
    redisReply *r = sim_redis_ask(s, "GET {stint:%s}:hold:%lld",
                                  sim_groups[t->group], (long long)mark);
    int is = r->type == REDIS_REPLY_STRING &&
             strtoll(r->str, NULL, 10) > sim_redis_ms(s);
    sim_redis_free(s, r);
    return is;
}

int sim_may_be_doomed(const struct sim *s, const struct sim_task *t)
{
    return t->rec.doomed_ms != 0 &&
           sim_redis_ms(s) < s->acted_ms + 2 * SIM_DOOM_MS;
}
