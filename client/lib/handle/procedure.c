/* SPDX-License-Identifier: MIT */
#include "procedure.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/lua_scripts.h"

enum { REPLY_WORD = 1, REPLY_PART, REPLY_STATE, REPLY_TOLD, REPLY_ASKS };

int procedure_add(json_t *words, const char *word)
{
    return json_array_append_new(words, json_string_nocheck(word));
}

/* Adds the number of the words, which `counts` then owns, and the words. */
static void list_add(struct args *a, const json_t *words, json_t *counts)
{
    size_t i;
    json_t *word, *n = json_sprintf("%zu", json_array_size(words));
    if (json_array_append_new(counts, n) || words == NULL) {
        a->failed = 1;
        return;
    }
    args_add_str(a, json_string_value(n));
    json_array_foreach (words, i, word)
        args_add(a, json_string_value(word), json_string_length(word));
}

const struct redisReply *procedure_step(struct procedure *p,
                                        struct stint_err *err)
{
    struct args a;
    size_t i, len;
    json_t *words, *counts = json_array();
    args_init(&a);
    args_add_str(&a, p->state != NULL ? p->state : "");
    list_add(&a, p->request, counts);
    json_array_foreach (p->answers, i, words)
        list_add(&a, words, counts);
    struct redisReply *r =
        client_call(p->s, p->verb, *p->part ? p->part : NULL, &a, err);
    args_close(&a);
    json_decref(counts);
    if (r != NULL && reply_at(r, REPLY_ASKS) == NULL) {
        client_reply_free(r);
        err_set(err, STINT_PROTOCOL, "a reply that makes no sense");
        return NULL;
    }
    if (r == NULL)
        return NULL;
    client_reply_free(p->reply);
    json_array_clear(p->answers);
    p->reply = r;
    p->is_done = strcmp(reply_str(r, REPLY_WORD, &len), "DONE") == 0;
    p->state = reply_str(r, REPLY_STATE, &len);
    snprintf(p->part, sizeof(p->part), "%s", reply_str(r, REPLY_PART, &len));
    return reply_at(r, REPLY_TOLD);
}

/* Makes the call that an ask names. Unless it `waits`, the answer comes later. */
static void call_send(stint *s, const struct redisReply *ask, int waits,
                      struct client_answer *answer)
{
    struct args a;
    size_t len, id = 0;
    const char *verb = reply_str(ask, 0, &len), *part = reply_str(ask, 1, &len);
    while (id < SCRIPT_N && strcmp(lua_scripts[id].name, verb) != 0)
        id++;
    *answer = (struct client_answer){0};
    args_init(&a);
    for (size_t i = 2; i < reply_n(ask); i++) {
        const char *word = reply_str(ask, i, &len);
        args_add(&a, word, len);
    }
    if (id == SCRIPT_N)
        err_set(&answer->err, STINT_PROTOCOL, "there is no verb %.40s", verb);
    else if (waits)
        answer->reply = client_call(s, (enum script_id)id, *part ? part : NULL,
                                    &a, &answer->err);
    else
        script_call(&s->caller, (enum script_id)id, *part ? part : NULL, &a,
                    client_keep, answer);
    args_close(&a);
}

static int flat_add(json_t *words, const struct redisReply *list, size_t first)
{
    int rc = 0;
    for (size_t i = first, len; i < reply_n(list) && rc == 0; i++) {
        const char *word = reply_str(list, i, &len);
        rc =
            reply_at(list, i)->type == REDIS_REPLY_ARRAY
                ? flat_add(words, reply_at(list, i), 0)
                : json_array_append_new(words, json_stringn_nocheck(word, len));
    }
    return rc;
}

/* Returns the word with which Redis or the other clients name an error. */
static const char *code_word(enum stint_code code)
{
    switch (code) {
    case STINT_INVALID: return "INVALID";
    case STINT_NOT_FOUND: return "NOTFOUND";
    case STINT_STATE: return "STATE";
    case STINT_EXISTS: return "EXISTS";
    case STINT_TOO_BIG: return "TOOBIG";
    case STINT_AUTH: return "NOAUTH";
    case STINT_UNREACHABLE: return "UNREACHABLE";
    case STINT_UNKNOWN: return "UNKNOWN";
    default: return "ERR";
    }
}

/* Sends all calls at once, and repeats those one by one that may be retried. */
static int calls_make(struct procedure *p, const struct redisReply *asks,
                      struct stint_err *err)
{
    size_t n = reply_n(asks);
    struct client_answer *all = calloc(n, sizeof(*all));
    int rc = all == NULL;
    for (size_t i = 0; i < n && all != NULL; i++)
        call_send(p->s, reply_at(asks, i), 0, &all[i]);
    p->s->store->ops->wait(p->s->store);
    for (size_t i = 0; i < n && all != NULL; i++) {
        struct client_answer *a = &all[i];
        json_t *words = json_array_get(p->answers, i);
        if (a->reply == NULL && client_may_retry(a->err.code))
            call_send(p->s, reply_at(asks, i), 1, a);
        rc |= a->reply != NULL
                  ? procedure_add(words, "OK") || flat_add(words, a->reply, 1)
                  : a->err.code == STINT_NOMEM ||
                        procedure_add(words, code_word(a->err.code)) ||
                        procedure_add(words, a->err.text);
        client_reply_free(a->reply);
    }
    free(all);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

int procedure_answer(struct procedure *p, struct stint_err *err)
{
    size_t len;
    const struct redisReply *asks = reply_at(p->reply, REPLY_ASKS);
    int is_call = strcmp(reply_str(p->reply, REPLY_WORD, &len), "CALL") == 0;
    if (p->answers == NULL)
        p->answers = json_array();
    for (size_t i = 0; i < reply_n(asks); i++) {
        json_t *words = json_array();
        if (json_array_append_new(p->answers, words))
            return err_set(err, STINT_NOMEM, "out of memory");
        if (!is_call && p->answer != NULL &&
            p->answer(p, reply_at(asks, i), words, err))
            return -1;
    }
    return is_call && reply_n(asks) > 0 ? calls_make(p, asks, err) : 0;
}

void procedure_close(struct procedure *p)
{
    json_decref(p->request);
    json_decref(p->answers);
    client_reply_free(p->reply);
    *p = (struct procedure){0};
}
